#include "actors/lisp/notify_retransmitter.hpp"

#include "actors/lisp/site_keys.hpp"

#include <algorithm>

namespace glocal::lisp {

void notify_retransmitter::send(notify one, time_point now, effects& out) {
  ++counters_.map_notifies;
  out.datagrams.add(one.message);
  ++one.tells.attempts;
  const std::pair key{one.message.remote.address, one.nonce};
  waiting_.emplace(key, sent_notify{std::move(one), now + pause_});
}

bool notify_retransmitter::acknowledge(const map_notify_ack& ack, const datagram_view& in) {
  // It has the contents of its Map-Notify (RFC 9301 section 5.7).
  const auto [first, last] = waiting_.equal_range({in.remote.address, ack.nonce});
  const auto answered = std::find_if(first, last, [&](const auto& each) {
    return ack.records.empty() || ack.records.front().eid == each.second.about;
  });
  if (answered == last)
    return false;
  if (is_signed_by(*answered->second.of, ack, in.payload)) {
    ++counters_.acknowledged;
    waiting_.erase(answered);
  } else {
    counters_.refuse(refusal::authentication_failed);
  }
  return true;
}

void notify_retransmitter::repeat(time_point now, const replacement& is_replaced, effects& out) {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    auto& one = at->second;
    if (one.again > now) {
      ++at;
    } else if (one.tells.attempts >= tries_) {
      ++counters_.given_up;
      at = waiting_.erase(at);
    } else if (++counters_.retransmissions; is_replaced(one.tells, one.nonce)) {
      at = waiting_.erase(at);
    } else {
      ++one.tells.attempts;
      one.again = now + pause_;
      out.datagrams.add(one.message);
      ++at;
    }
  }
}

} // namespace glocal::lisp
