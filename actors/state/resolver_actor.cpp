#include "actors/state/resolver_actor.hpp"

#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"
#include "runtime/actor/errors.hpp"

#include <utility>

namespace glocal::actors {
namespace {

/// A quarter of a second on a link of 2 Mbit/s.
constexpr std::size_t reply_bytes = std::size_t{64} << 10;
/// The tables are dropped when no edge has needed them for so long.
constexpr std::chrono::minutes unload_after{10};

runtime::wire_message message_of(const resolver_reply& reply) {
  return runtime::make_message(resolver_kind::reply, encode(reply));
}

} // namespace

resolver_actor::resolver_actor(caf::actor_config& config, caf::actor store_client)
    : runtime::observed_actor{config, "resolver", std::string{resolver_name}}, store_{*this, std::move(store_client)} {}

caf::behavior resolver_actor::make_behavior() {
  return caf::message_handler{
      [this](runtime::wire_request_atom, const std::string& from,
             const runtime::wire_message& message) -> caf::result<runtime::wire_message> {
        const auto request =
            message.kind == resolver_kind::request ? decode_resolver_request(message.text()) : std::nullopt;
        if (!request)
          return make_error(runtime::transport_errc::malformed);
        return take(from, *request);
      },
      [this](caf::flush_atom) { flush(); },
      [this](runtime::tick_atom) { tick(); },
  }
      .or_else(store_.handler());
}

void resolver_actor::on_exit() {
  while (!connections_.empty())
    end(std::string{connections_.begin()->first});
  sessions_.reset();
  mirror_.reset();
}

void resolver_actor::load() {
  needed_at_ = clock().now();
  if (mirror_)
    return;
  spdlog::info("edges pull their state on demand, so this node indexes all mappings, paths and instances");
  mirror_ = std::make_unique<table_mirror>(
      store_, table_mirror::listener{[this](const row_change& change) { follow(change); }, [] {}});
  sessions_ = std::make_unique<resolver_sessions>(mirror_->rows());
  delayed_send(this, resolver_heartbeat, runtime::tick_atom_v);
}

resolver_reply resolver_actor::standing() const {
  if (!mirror_)
    return {};
  return {.is_loaded = mirror_->is_live(), .is_current = mirror_->is_current(), .tables = mirror_->rows().size()};
}

caf::result<runtime::wire_message> resolver_actor::take(const std::string& edge, const resolver_request& request) {
  if (request.loads || request.session != 0)
    load();
  if (request.session == 0 || !mirror_->is_live())
    return message_of(standing());

  if (request.sequence == 1) {
    end(edge);
    connections_.emplace(edge, request.session);
  }
  const auto known = connections_.find(edge);
  if (known == connections_.end() || known->second.session != request.session ||
      known->second.sequence + 1 != request.sequence)
    return make_error(runtime::transport_errc::refused, "the session has ended");
  auto& to = known->second;
  reply(edge, to);
  if (!sessions_->apply(edge, request)) {
    end(edge);
    return make_error(runtime::transport_errc::refused, "the session has too many subscriptions");
  }
  subscribed_ += request.subscribe.size();
  auto promise = make_response_promise();
  to = {request.session, request.sequence, promise, clock().now()};
  if (sessions_->waiting(edge) > 0 || request.sequence == 1)
    reply(edge, to);
  return promise;
}

void resolver_actor::follow(const row_change& change) {
  if (connections_.empty())
    return;
  const bool had_news = !with_news_.empty();
  with_news_.merge(sessions_->follow(change));
  if (!had_news && !with_news_.empty()) // behind the rest of the store's events: they make one reply
    send(this, caf::flush_atom::value);
}

void resolver_actor::flush() {
  for (const auto& edge : std::exchange(with_news_, {}))
    if (const auto to = connections_.find(edge); to == connections_.end())
      continue;
    else if (sessions_->waiting(edge) > resolver_sessions::most_waiting_items)
      end(edge);
    else
      reply(edge, to->second);
}

/// Nothing happens unless a request is kept.
void resolver_actor::reply(const std::string& edge, connection& to) {
  auto promise = std::exchange(to.kept, std::nullopt);
  if (!promise)
    return;
  auto out = standing();
  out.sequence = to.sequence;
  out.items = sessions_->take(edge, reply_bytes);
  items_sent_ += out.items.size();
  promise->deliver(message_of(out));
}

void resolver_actor::end(const std::string& edge) {
  if (auto gone = connections_.extract(edge); gone && gone.mapped().kept)
    gone.mapped().kept->deliver(make_error(runtime::transport_errc::refused, "the session has ended"));
  sessions_->end(edge);
}

void resolver_actor::tick() {
  const auto now = clock().now();
  std::vector<std::string> silent;
  for (auto& [edge, to] : connections_)
    if (to.kept)
      reply(edge, to);
    else if (now - to.heard > 2 * resolver_timeout)
      silent.push_back(edge);
  for (const auto& edge : silent)
    end(edge);
  if (!connections_.empty() || now - needed_at_ < unload_after)
    return delayed_send(this, resolver_heartbeat, runtime::tick_atom_v);
  sessions_.reset();
  mirror_.reset();
}

runtime::state_entries resolver_actor::state_summary() const {
  const auto now = standing();
  return {{"loaded", now.is_loaded},      {"current", now.is_current},
          {"rows", now.tables.rows},      {"edges", connections_.size()},
          {"subscriptions", subscribed_}, {"topics", sessions_ ? sessions_->topics() : 0},
          {"items_sent", items_sent_}};
}

} // namespace glocal::actors
