#include "actors/store/client/actor_store.hpp"

#include "base/prefetch.hpp"

#include <caf/sec.hpp>
#include <caf/send.hpp>

#include <utility>

namespace glocal::actors {

namespace messages = store_messages;
using glocal::store::store_error;

namespace {

/// The client answers by the deadline; so much later it is taken for gone or stuck.
constexpr std::chrono::milliseconds grace{1000};

store_error meaning(const caf::error& fault) {
  return fault == caf::sec::request_timeout ? store_error::timeout : store_error::unavailable;
}

} // namespace

actor_store::actor_store(caf::event_based_actor& self, caf::actor client, const options& settings)
    : self_{self}, client_{std::move(client)}, options_{settings} {}

actor_store::~actor_store() {
  // Not sent by self_: it may be on its way out itself.
  for (const auto& [id, callback] : watches_)
    caf::anon_send(client_, messages::watch_close{self_.id(), id});
}

void actor_store::execute(glocal::store::batch operations, batch_callback done) {
  add_call(std::move(operations), std::move(done), nullptr);
}

void actor_store::execute_in_parts(glocal::store::batch operations, part_callback each) {
  add_call(std::move(operations), nullptr, std::move(each));
}

void actor_store::add_call(glocal::store::batch&& operations, batch_callback&& done, part_callback&& each) {
  if (unsent_.empty()) {
    due_ = self_.clock().now() + options_.deadline + grace;
    self_.send(&self_, messages::send_calls{});
    unsent_.reserve(usual_calls_);
  }
  calls_.push_back({std::move(done), std::move(each), operations.size(), due_});
  unsent_.push_back({next_call_++, std::move(operations), calls_.back().each != nullptr});
}

/// A time-out of CAF's for each call would cost more than the rest of it.
void actor_store::send_calls() {
  if (unsent_.empty())
    return;
  const auto first = unsent_.front().id, last = unsent_.back().id;
  usual_calls_ = unsent_.size();
  self_
      .request(
          client_, caf::infinite,
          messages::execute_all{caf::actor_cast<caf::actor>(&self_), std::exchange(unsent_, {}), options_.deadline})
      .then([] {},
            [this, first, last](const caf::error& fault) {
              for (auto id = first; id <= last; ++id)
                finish(id, unexpected{meaning(fault)});
            });
  if (!std::exchange(check_armed_, true))
    self_.delayed_send(&self_, grace, messages::check_calls{});
}

actor_store::open_call* actor_store::find(std::uint64_t call) noexcept {
  return call >= first_call_ && call < next_call_ ? &calls_[call - first_call_] : nullptr;
}

template <class Callback>
Callback actor_store::end_with(Callback& of_call) {
  auto out = std::exchange(of_call, nullptr);
  for (; !calls_.empty() && calls_.front().has_ended(); ++first_call_)
    calls_.pop_front();
  return out;
}

void actor_store::finish(std::uint64_t call, glocal::store::batch_reply&& reply) {
  auto* known = find(call);
  if (known == nullptr)
    return;
  if (known->done)
    end_with(known->done)(std::move(reply));
  else if (known->each)
    end_with(known->each)({}, std::move(reply));
}

void actor_store::finish_part(messages::executed_all::answer& part) {
  auto* known = find(part.call);
  if (known == nullptr || !known->each)
    return;
  if (known->open <= part.places.size())
    return end_with(known->each)(part.places, std::move(part.reply));
  known->open -= part.places.size();
  known->each(part.places, std::move(part.reply)); // more calls do not move this one
}

void actor_store::finish_all(std::span<messages::executed_all::answer> answers) {
  constexpr std::size_t ahead = 6; // 2 % more gets of 1,024 clients, 9 % of 4,096
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (i + ahead < answers.size()) {
      const auto& later = answers[i + ahead];
      if (const auto* call = find(later.call))
        prefetch_piece(call, sizeof *call);
      if (later.reply && !later.reply->empty())
        prefetch_piece(later.reply->data(), sizeof later.reply->front());
    }
    if (auto& each = answers[i]; each.places.empty())
      finish(each.call, std::move(each.reply));
    else
      finish_part(each);
  }
}

void actor_store::end_overdue() {
  check_armed_ = false;
  const auto now = self_.clock().now();
  while (!calls_.empty() && calls_.front().due <= now)
    finish(first_call_, unexpected{store_error::timeout});
  if (!calls_.empty() && !std::exchange(check_armed_, true))
    self_.delayed_send(&self_, grace, messages::check_calls{});
}

void actor_store::scan(glocal::store::table from, std::string prefix, std::size_t limit, std::string continuation,
                       page_callback done) {
  self_
      .request(client_, options_.deadline + grace,
               messages::scan{from, std::move(prefix), std::move(continuation), limit, options_.deadline})
      .then([done](messages::scanned& answer) { done(std::move(answer.reply)); },
            [done](const caf::error& fault) { done(unexpected{meaning(fault)}); });
}

glocal::store::watch_id actor_store::watch(glocal::store::table of, std::string prefix, watch_callback on_event) {
  return open({.of = of, .prefix = std::move(prefix)}, std::move(on_event));
}

glocal::store::watch_id actor_store::watch_key(glocal::store::table of, std::string key, watch_callback on_event) {
  return open({.of = of, .prefix = std::move(key), .is_key = true}, std::move(on_event));
}

glocal::store::watch_id actor_store::open(messages::watch_open request, watch_callback on_event) {
  const auto id = request.id = next_watch_++;
  watches_[id] = std::make_shared<watch_callback>(std::move(on_event));
  self_.send(client_, std::move(request));
  return id;
}

void actor_store::unwatch(glocal::store::watch_id id) {
  if (watches_.erase(id) > 0)
    self_.send(client_, messages::watch_close{self_.id(), id});
}

void actor_store::grant_lease(glocal::store::lease_id id, std::chrono::milliseconds ttl, done_callback done) {
  lease(id, ttl, glocal::store::lease_action::grant, done);
}

void actor_store::renew_lease(glocal::store::lease_id id, done_callback done) {
  lease(id, {}, glocal::store::lease_action::renew, done);
}

void actor_store::revoke_lease(glocal::store::lease_id id, done_callback done) {
  lease(id, {}, glocal::store::lease_action::revoke, done);
}

void actor_store::lease(glocal::store::lease_id id, std::chrono::milliseconds ttl, glocal::store::lease_action action,
                        const done_callback& done) {
  self_.request(client_, options_.deadline + grace, messages::lease{id, ttl, action, options_.deadline})
      .then([done](const messages::leased& answer) { done(answer.reply); },
            [done](const caf::error& fault) { done(unexpected{meaning(fault)}); });
}

caf::message_handler actor_store::handler() {
  return {
      [this](messages::executed_all& done) {
        finish_all(done.replies);
        send_calls(); // before the client hears that this is done, and begins its next round
      },
      [this](messages::send_calls) { send_calls(); },
      [this](messages::check_calls) { end_overdue(); },
      [this](const messages::watch_delivery& delivery) {
        for (const auto& event : delivery.events) {
          const auto at = watches_.find(delivery.id);
          if (at == watches_.end())
            return;
          const auto callback = at->second; // held: it may end its own watch
          (*callback)(event);
        }
      },
  };
}

} // namespace glocal::actors
