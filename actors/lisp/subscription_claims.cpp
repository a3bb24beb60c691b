#include "actors/lisp/subscription_claims.hpp"

#include "actors/lisp/site_keys.hpp"

#include <algorithm>

namespace glocal::lisp {

subscription_claims::claims::iterator subscription_claims::forget(claims::iterator one) {
  by_receiver_.erase(one->second.indexed);
  return by_age_.erase(one);
}

std::optional<refusal> subscription_claims::add(subscription_claim claim, datagram notify, time_point now) {
  const std::pair receiver{claim.what.rloc, claim.what.nonce};
  std::size_t alike = 0;
  for (auto [at, last] = by_receiver_.equal_range(receiver); at != last; ++at, ++alike)
    if (const auto& other = by_age_.at(at->second).claim;
        other.key == claim.key && other.ends == claim.ends && other.of == claim.of)
      return refusal::replayed;
  if (alike >= max_alike)
    return refusal::overloaded;
  if (by_age_.size() >= max_claims)
    forget(by_age_.begin());
  claim.changes_before = change_count_;
  const auto number = next_number_++;
  by_age_.emplace(number,
                  waiting{std::move(claim), std::move(notify), by_receiver_.emplace(receiver, number), now + pause_});
  return std::nullopt;
}

expected<subscription_claim, refusal> subscription_claims::prove(const map_notify_ack& ack, const datagram_view& in) {
  const site* not_of = nullptr;
  for (auto [at, last] = by_receiver_.equal_range({in.remote.address, ack.nonce}); at != last; ++at) {
    const auto one = by_age_.find(at->second);
    auto& claim = one->second.claim;
    // It has the contents of its Map-Notify (RFC 9301 section 5.7), where a TTL of 0 confirms an end.
    const bool answers = ack.records.empty() || (ack.records.front().eid == claim.about &&
                                                 (!claim.ends || ack.records.front().ttl_minutes == 0));
    if (!answers || claim.of == not_of)
      continue;
    if (!is_signed_by(*claim.of, ack, in.payload)) {
      not_of = claim.of;
      continue;
    }
    auto proven = std::move(claim);
    forget(one);
    return proven;
  }
  return unexpected{not_of == nullptr ? refusal::unsolicited : refusal::authentication_failed};
}

void subscription_claims::repeat(time_point now, datagram_batch& out, map_server_counters& counters) {
  for (auto at = by_age_.begin(); at != by_age_.end();) {
    auto& one = at->second;
    if (one.again > now) {
      ++at;
    } else if (one.sent >= tries_) {
      ++counters.given_up;
      at = forget(at);
    } else {
      ++counters.retransmissions;
      ++one.sent;
      one.again = now + pause_;
      out.add(one.notify);
      ++at;
    }
  }
}

void subscription_claims::note_change(const instance_prefix& changed) {
  ++change_count_;
  changes_.push_back(changed);
  if (changes_.size() > max_changes)
    changes_.pop_front();
}

std::vector<ip_prefix> subscription_claims::missed_by(const subscription_claim& claim) const {
  const auto& eid = claim.what.eid;
  const auto since = change_count_ - claim.changes_before;
  const auto known = static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(since, changes_.size()));
  std::vector<ip_prefix> out;
  if (since > changes_.size())
    out.push_back(eid);
  for (auto at = changes_.end() - known; at != changes_.end(); ++at)
    if (at->instance_id == claim.what.tenant && at->prefix.overlaps(eid))
      out.push_back(eid.contains(at->prefix) ? at->prefix : eid);
  return out;
}

} // namespace glocal::lisp
