#include "actors/store/server/lease_service.hpp"

#include "actors/store/shared/frames.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

using store::frame_kind;
using store::lease_action;
using store::store_error;

lease_service::answer lease_service::on_lease(const store::lease_request& asked,
                                              const std::set<store::slot_id>& pending) {
  if (!slots_.is_ready())
    return frame(frame_kind::lease_reply, store::node_lease_reply{unexpected{store_error::unavailable}});
  const auto id = asked.lease;
  joined_lease joined;
  joined.id = id;
  for (const auto slot : slots_.held())
    if (slots_.serves(slot))
      joined.slots.insert(slot);
  if (const auto known = leases_.find(id))
    joined.lives_until = known->expires_at;
  const auto concerned = slots_concerned(asked, pending);
  joined.ended = !book(asked);
  if (joined.ended || concerned.empty())
    return frame(frame_kind::lease_reply, lease_answer(joined));
  const auto request = shards_.new_request();
  joined.open = concerned.size();
  joined.promise = self_.make_response_promise();
  const auto promise = joined.promise;
  renewals_.emplace(request, std::move(joined));
  for (const auto slot : concerned) {
    if (asked.action == lease_action::revoke)
      shards_.to_slot(slot, store::revoke_lease_event{request, id});
    else
      shards_.to_slot(slot, store::renew_leases_event{request, {{id, asked.ttl}}});
  }
  return promise;
}

std::set<store::slot_id> lease_service::slots_concerned(const store::lease_request& asked,
                                                        const std::set<store::slot_id>& pending) const {
  if (asked.action == lease_action::inquire || asked.action == lease_action::attest)
    return {};
  const auto holders = leases_.holders(asked.lease);
  std::set<store::slot_id> out{holders.begin(), holders.end()};
  if (asked.action == lease_action::revoke && leases_.find(asked.lease)) // and those whose first row is under way
    out.insert(pending.begin(), pending.end());
  std::erase_if(out, [this](store::slot_id slot) { return slots_.holds(slot) && !slots_.answers(slot); });
  return out;
}

bool lease_service::book(const store::lease_request& asked) {
  const auto id = asked.lease;
  const bool is_revoked = witness_.is_revoked(id, asked.since);
  switch (asked.action) {
  case lease_action::grant:
    if (asked.unless_revoked && is_revoked)
      return false;
    leases_.grant(id, asked.ttl, now());
    witness_.grant(id, asked.ttl);
    break;
  case lease_action::renew: return !is_revoked && leases_.renew(id, now());
  case lease_action::revoke:
    witness_.revoke(id, leases_.find(id).value_or(store::lease_grant{}).ttl, now());
    leases_.revoke(id);
    break;
  case lease_action::inquire: break;
  case lease_action::attest: witness_.attest(id, {asked.since, asked.ttl}, now()); break;
  }
  return true;
}

store::node_lease_reply lease_service::lease_answer(const joined_lease& lease) const {
  const auto attested = witness_.attested(lease.id);
  const store::lease_term since_start{ready_at_, leases_.find(lease.id).value_or(store::lease_grant{}).ttl};
  return {lease.ended ? store::lease_reply{unexpected{store_error::no_such_lease}} : store::lease_reply{},
          {lease.slots.begin(), lease.slots.end()},
          store::lease_testimony{now(), attested.value_or(since_start), attested.has_value()}};
}

void lease_service::finish_part(store::request_id request, joined_lease& lease) {
  if (--lease.open > 0)
    return;
  lease.promise.deliver(frame(frame_kind::lease_reply, lease_answer(lease)));
  renewals_.erase(request);
}

void lease_service::on_reply(const store::reply_action& action) {
  const auto lease = renewals_.find(action.request);
  if (lease == renewals_.end())
    return;
  const auto is_unknown = [](const auto& result) { return result.code == store::op_code::no_such_lease; };
  lease->second.ended |= std::ranges::any_of(action.results, is_unknown) && now() >= lease->second.lives_until;
  finish_part(action.request, lease->second);
}

void lease_service::on_refusal(store::request_id request, store::slot_id slot) {
  if (const auto lease = renewals_.find(request); lease != renewals_.end()) {
    lease->second.slots.erase(slot);
    finish_part(request, lease->second);
  }
}

void lease_service::on_attached(store::slot_id slot, const store::lease_grant& lease) {
  leases_.attached(slot, lease);
  witness_.keep_until(lease.id, lease.expires_at); // the book may have a revoked one again
}

/// Of the book alone: that an entry's lease is over, its slot decides.
void lease_service::expire() {
  leases_.expire(now());
  witness_.forget_old(now());
}

std::optional<store::lease_grant> lease_service::usable(store::lease_id id) const {
  const auto grant = leases_.find(id);
  return grant && !witness_.is_revoked(id) ? grant : std::nullopt;
}

} // namespace glocal::actors
