#include "actors/lisp/smr_sender.hpp"

namespace glocal::lisp {

void smr_sender::mapping_changed(const instance_prefix& changed, time_point now, effects& out) {
  std::vector<requester_book::smr> due;
  requesters_.changed(changed, now, due);
  send_all(due, out);
}

void smr_sender::tick(time_point now, effects& out) {
  std::vector<requester_book::smr> due;
  requesters_.due(now, due);
  send_all(due, out);
}

void smr_sender::send_all(const std::vector<requester_book::smr>& due, effects& out) {
  for (const auto& [to, changed] : due)
    send(to, in_instance(changed.instance_id, changed.prefix.address), sites_.profile_of(to.own), out);
}

void smr_sender::send(const requester& to, const address& changed, const peer_profile& profile, effects& out) {
  // OOR looks for the record in its own prefixes: what it registered is better than the address it asked from.
  const auto registered = database_.longest(to.own);
  const auto mine = registered ? registered->prefix : to.own.prefix;
  map_request message;
  message.smr = true;
  message.nonce = nonces_();
  message.source_eid = changed;
  message.itr_rlocs.push_back(to.local.is_unspecified() ? to.rloc : to.local);
  message.records.push_back({false, make_eid(mine, to.own.instance_id)});
  auto written = encode(message, profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++counters_.smrs;
  out.datagrams.add({{to.rloc, control_port}, to.local, *written});
}

} // namespace glocal::lisp
