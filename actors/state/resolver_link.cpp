#include "actors/state/resolver_link.hpp"

#include "runtime/actor/errors.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {
namespace {

/// Under way at once, with the one that the resolver keeps. Further lookups wait, and then leave together.
constexpr std::uint64_t most_requests = 4;

} // namespace

resolver_link::resolver_link(caf::event_based_actor& self, const runtime::transport& transport, std::string resolver,
                             std::uint64_t session, listener tell)
    : self_{self}, transport_{transport}, resolver_{std::move(resolver)}, session_{session}, tell_{std::move(tell)} {}

void resolver_link::subscribe(const topic& wanted) {
  if (subscriptions_.try_emplace(wanted, last_number_ + 1).second)
    unanswered_.emplace(++last_number_, wanted);
}

void resolver_link::unsubscribe(const topic& wanted) {
  const auto gone = subscriptions_.extract(wanted);
  if (!gone)
    return;
  unanswered_.erase(gone.mapped().number);
  if (gone.mapped().number <= last_sent_ && !has_failed())
    ended_.push_back(gone.mapped().number);
}

void resolver_link::send() {
  // One request at first: the resolver may refuse the session.
  if (has_failed() || requests_ - replies_ >= (replies_ == 0 ? 1 : most_requests))
    return;
  if (requests_ == 0)
    last_of_beginning_ = last_number_;
  resolver_request request{session_, requests_ + 1};
  for (auto next = unanswered_.upper_bound(last_sent_);
       next != unanswered_.end() && request.subscribe.size() < resolver_request::most_changes; ++next) {
    request.subscribe.push_back({next->first, next->second});
    last_sent_ = next->first;
  }
  for (; !ended_.empty() && request.unsubscribe.size() < resolver_request::most_changes; ended_.pop_back())
    request.unsubscribe.push_back(ended_.back());
  if (request.subscribe.empty() && request.unsubscribe.empty() && requests_ > replies_)
    return;
  ++requests_;
  runtime::request(&self_, transport_, {resolver_, std::string{resolver_name}},
                   runtime::make_message(resolver_kind::request, encode(request)), resolver_timeout)
      .then(
          [link = std::weak_ptr{alive_}](const runtime::wire_message& reply) {
            if (const auto self = link.lock())
              (*self)->take(decode_resolver_reply(reply.text()));
          },
          [link = std::weak_ptr{alive_}](const caf::error& error) {
            if (const auto self = link.lock())
              (*self)->fail(runtime::describe(error));
          });
}

void resolver_link::take(std::optional<resolver_reply> reply) {
  if (has_failed())
    return;
  if (!reply)
    return fail("its reply is malformed");
  auto items = std::exchange(reply->items, {});
  standing_ = std::move(reply);
  if (!standing_->is_loaded)
    return fail("it is still reading the tables");
  if (standing_->sequence != ++replies_)
    return fail("a reply was lost");
  for (auto& item : items)
    apply(std::move(item));
  tell_.turned();
}

void resolver_link::apply(resolver_item item) {
  std::optional<row_change> change;
  if (item.what == resolver_item::kind::erase) {
    change = rows_.erase(item.row->table, item.row->key);
  } else if (item.what == resolver_item::kind::put) {
    if (auto value = decode_row(*item.row))
      change = rows_.put(std::move(item.row), std::move(value));
  } else if (const auto wanted = unanswered_.extract(item.subscription)) {
    subscriptions_.at(wanted.mapped()).cover = item.cover;
    tell_.answered(*this, wanted.mapped());
  }
  if (change)
    tell_.changed(*this, *change);
}

void resolver_link::fail(std::string why) {
  if (has_failed())
    return;
  failure_ = std::move(why);
  tell_.turned();
}

std::optional<ip_prefix> resolver_link::answer_to(const topic& wanted) const {
  const auto known = subscriptions_.find(wanted);
  return known != subscriptions_.end() ? known->second.cover : std::nullopt;
}

bool resolver_link::can_take_over(const std::function<bool(const topic&)>& is_held) const {
  return replies_ > 0 && !has_failed() && std::ranges::none_of(unanswered_, [&](const auto& each) {
           return each.first <= last_of_beginning_ || is_held(each.second);
         });
}

} // namespace glocal::actors
