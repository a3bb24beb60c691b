#include "actors/lisp/map_server.hpp"

#include "actors/model/keys.hpp"

#include <set>

namespace glocal::lisp {
namespace {

/// Between two looks for leases nobody renews any more.
constexpr std::chrono::seconds sweep_pause{30};

std::set<std::string, std::less<>> strict_sites(const std::vector<site>& sites) {
  std::set<std::string, std::less<>> out;
  for (const auto& one : sites)
    if (one.replay == replay_rule::increasing)
      out.insert(one.name);
  return out;
}

} // namespace

map_server::map_server(map_server_settings settings)
    : settings_{std::move(settings)}, database_{settings_.edge_ttl_minutes, strict_sites(settings_.sites)} {}

void map_server::receive(const datagram_view& in, time_point now, effects& out) {
  if (in.payload.size() > max_datagram_bytes)
    return counters_.refuse(refusal::oversized);
  if (!limits_.allow_message(in.remote.address, now))
    return counters_.refuse(refusal::rate_limited);
  if (ready() && (resolver_.answer_simply(in, now, out) || registrar_.refresh_simply(in, now, out)))
    return;
  const auto message = decode(in.payload);
  if (!message)
    return counters_.refuse(message.error().fault == decode_fault::unsupported ? refusal::unsupported
                                                                               : refusal::malformed);
  if (!ready())
    return counters_.refuse(refusal::not_ready);
  if (const auto* request = std::get_if<map_request>(&*message))
    return resolver_.on_request(*request, in, nullptr, now, out);
  if (const auto* registered = std::get_if<map_register>(&*message))
    return registrar_.on_register(*registered, in, now, out);
  if (const auto* ack = std::get_if<map_notify_ack>(&*message))
    return on_notify_ack(*ack, in, out);
  const auto* outer = std::get_if<encapsulated_message>(&*message);
  if (outer == nullptr)
    // Map-Replies and Map-Notifies answer nothing of ours; Info-Requests want NAT traversal.
    return counters_.refuse(std::holds_alternative<info_message>(*message) ? refusal::unsupported
                                                                           : refusal::unsolicited);
  const auto inner = decode(outer->message);
  if (!inner)
    return counters_.refuse(inner.error().fault == decode_fault::unsupported ? refusal::unsupported
                                                                             : refusal::malformed);
  if (const auto* request = std::get_if<map_request>(&*inner))
    return resolver_.on_request(*request, in, outer, now, out);
  counters_.refuse(refusal::unsupported);
}

void map_server::on_notify_ack(const map_notify_ack& message, const datagram_view& in, effects& out) {
  ++counters_.map_notify_acks;
  if (!notifies_.acknowledge(message, in))
    handshake_.on_notify_ack(message, in, out);
}

void map_server::mappings_changed(const store::watch_event& event, time_point now, effects& out) {
  using kind = store::watch_event::kind;
  std::optional<instance_prefix> changed;
  switch (event.what) {
  case kind::put: changed = database_.put(event.entry); break;
  case kind::erase: changed = database_.erase(event.entry.key); break;
  case kind::live: mappings_live_ = true; break;
  case kind::suspect:
  case kind::resync:
  case kind::progress:
  case kind::compacted: break;
  }
  if (!changed || !mappings_live_)
    return;
  smrs_.mapping_changed(*changed, now, out);
  handshake_.mapping_changed(*changed);
  publisher_.mapping_changed(*changed, out);
}

void map_server::subscriptions_changed(const store::watch_event& event, time_point, effects& out) {
  using kind = store::watch_event::kind;
  if (event.what == kind::live)
    subscriptions_live_ = true;
  if (event.what != kind::put && event.what != kind::erase)
    return;
  const auto& key = event.entry.key;
  if (key.starts_with(model::keys::all_lisp_servers))
    return takeover_.server_changed(key.substr(model::keys::all_lisp_servers.size()), event.what == kind::put);
  switch (subscriptions_.apply(event)) {
  case subscription_table::outcome::stored: return handshake_.advance(key, out);
  case subscription_table::outcome::no_room: return counters_.refuse(refusal::overloaded);
  case subscription_table::outcome::not_stored: return;
  }
}

void map_server::instances_changed(const store::watch_event& event, time_point now, effects& out) {
  chains_.instances_changed(event, now, out);
}

void map_server::paths_changed(const store::watch_event& event, time_point now, effects& out) {
  chains_.paths_changed(event, now, out);
}

void map_server::written(std::uint64_t token, const write_result& result, time_point now, effects& out) {
  const bool was_pending = registrar_.written(token, result, now, out) || publisher_.written(token, result, now, out) ||
                           chains_.written(token, result, now, out) || handshake_.written(token, result, out) ||
                           takeover_.written(token, result, out);
  if (was_pending && !result)
    counters_.refuse(refusal::store_failed);
}

void map_server::renewed(std::uint64_t token, const expected<void, store::store_error>& result, time_point now,
                         effects& out) {
  registrar_.renewed(token, result, now, out);
}

void map_server::tick(time_point now, effects& out) {
  smrs_.tick(now, out);
  const auto publish_anew = [this](const published_change& unheard, std::uint64_t nonce) {
    return publisher_.publish_anew(unheard, nonce);
  };
  notifies_.repeat(now, publish_anew, out);
  handshake_.repeat(now, out);
  if (ready()) {
    handshake_.advance_all(out);
    publisher_.tick(out);
    takeover_.tick(now, out);
  }
  if (now >= next_sweep_) {
    next_sweep_ = now + sweep_pause;
    chains_.forget_old(now);
    registrar_.forget_old(now);
  }
}

} // namespace glocal::lisp
