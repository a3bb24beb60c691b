#include "actors/lisp/registrar.hpp"

#include "actors/lisp/message_head.hpp"
#include "actors/lisp/site_keys.hpp"
#include "dataplane/lisp/simple_message.hpp"

#include <algorithm>

namespace glocal::lisp {

bool registrar::is_fresh(store::lease_id lease, std::chrono::milliseconds lifetime, time_point now) const {
  /// Two renewals may be lost.
  constexpr int renewals_per_lifetime = 3;
  const auto held = leases_.find(lease);
  return held != leases_.end() && now - held->second.renewed_at < lifetime / renewals_per_lifetime;
}

bool registrar::refresh_simply(const datagram_view& in, time_point now, effects& out) {
  const auto said = read_simple_register(in.payload);
  if (!said)
    return false;
  const auto* known = database_.find(said->eid);
  if (known == nullptr || known->from.size() != 1)
    return false;
  const auto& one = known->from.front();
  const auto record = std::as_bytes(std::span{one.record});
  if (one.is_of_edge() || one.merge || !std::ranges::equal(record, said->as_known()) ||
      one.source != in.remote.address || one.registrant != bytes_of(in.remote.address) || one.key_id != said->key_id ||
      one.algorithm_id != said->algorithm_id || one.want_notify != said->want_notify ||
      one.full_sha1 != is_full_sha1(said->algorithm_id, said->auth_bytes))
    return false;
  const auto* of = sites_.site_of(said->eid);
  if (of == nullptr || of->name != *one.site || of->replay != replay_rule::none ||
      one.proxy_reply != is_proxied(*of, said->proxy_reply))
    return false;
  if (!is_fresh(one.lease, lifetime_, now) || under_way_.contains(one.lease) ||
      one.lease != lease_of(*of, one.registrant, lifetime_, false, {&said->eid, 1}))
    return false;
  const auto* key = find_key(*of, said->key_id, said->algorithm_id);
  if (key == nullptr || key->secret.verify(in.payload) != auth_verdict::good)
    return false;
  ++counters_.map_registers;
  ++counters_.refreshed;
  if (!said->want_notify)
    return true;
  // RFC 9301 section 5.7: as the Map-Register was, with the authentication data of a message of its own.
  constexpr std::size_t auth_begin = 12, data_begin = 16;
  const auto record_begin = data_begin + said->auth_bytes;
  const auto notify = out.datagrams.add({in.remote.address, control_port}, in.local, record_begin + record.size());
  write_message_head(notify, message_type::map_notify, said->nonce);
  std::copy_n(in.payload.begin() + auth_begin, data_begin - auth_begin, notify.begin() + auth_begin);
  std::ranges::copy(record, notify.begin() + static_cast<std::ptrdiff_t>(record_begin));
  (void)key->secret.sign(notify); // what could be verified can be signed
  ++counters_.map_notifies;
  return true;
}

void registrar::on_register(const map_register& message, const datagram_view& in, time_point now, effects& out) {
  ++counters_.map_registers;
  registration made;
  if (const auto why = admit(message, in, sites_, database_, made))
    return counters_.refuse(*why);
  if (pending_.is_full())
    return counters_.refuse(refusal::overloaded);
  if (const auto why = plan_writes(message, lifetime_, database_, counters_, made))
    return counters_.refuse(*why);
  if (const auto latest = under_way_.find(made.lease); latest != under_way_.end()) {
    auto& before = pending_.at(latest->second);
    // Also where the store has just this: it is about to have the other.
    before.is_superseded = before.records != made.records;
    if (before.is_superseded)
      return start_write(std::move(made), out);
    // Who is not answered at once says it again: that must not make a slow store slower. The write under way speaks for
    // both, and acknowledges the latest.
    before.nonce = made.nonce;
    return;
  }
  if (made.changes_table)
    return start_write(std::move(made), out);
  if (is_fresh(made.lease, made.lifetime, now)) {
    ++counters_.refreshed;
    return acknowledge(made, out);
  }
  const auto lease = made.lease;
  out.renewals.push_back({start(std::move(made)), lease});
}

std::uint64_t registrar::start(registration&& made) {
  const auto lease = made.lease;
  const auto token = pending_.start(std::move(made));
  if (lease != 0)
    under_way_[lease] = token;
  return token;
}

std::optional<registration> registrar::take(std::uint64_t token) {
  auto done = pending_.take(token);
  if (done && !done->is_superseded)
    under_way_.erase(done->lease);
  return done;
}

void registrar::start_write(registration&& made, effects& out) {
  store_request write;
  write.lease = made.lease;
  write.ttl = made.lifetime;
  write.operations = made.operations;
  write.token = start(std::move(made));
  out.requests.push_back(std::move(write));
}

bool registrar::written(std::uint64_t token, const write_result& result, time_point now, effects& out) {
  const auto done = take(token);
  if (!done || !result)
    return done.has_value();
  if (std::ranges::count(*result, store::op_code::no_such_lease, &store::op_result::code) > 0) {
    counters_.refuse(refusal::store_failed);
    return true;
  }
  ++counters_.written;
  if (done->lease != 0)
    leases_.insert_or_assign(done->lease, held_lease{done->lifetime, now});
  notify_merged(*done, now, out);
  acknowledge(*done, out);
  return true;
}

void registrar::renewed(std::uint64_t token, const expected<void, store::store_error>& result, time_point now,
                        effects& out) {
  auto work = take(token);
  if (!work || work->is_superseded)
    return;
  auto& done = *work;
  if (result) {
    ++counters_.renewed;
    leases_.insert_or_assign(done.lease, held_lease{done.lifetime, now});
    return acknowledge(done, out);
  }
  if (result.error() == store::store_error::no_such_lease)
    // It ran out meanwhile, and what hung on it: registered anew.
    return start_write(std::move(done), out);
  counters_.refuse(refusal::store_failed);
}

void registrar::forget_old(time_point now) {
  std::erase_if(leases_, [&](const auto& one) { return one.second.renewed_at + one.second.ttl < now; });
}

void registrar::acknowledge(const registration& done, effects& out) {
  if (!done.want_notify)
    return;
  map_notify notify;
  notify.nonce = done.nonce;
  for (const auto& record : done.records) {
    // With merging, of all that registered it (RFC 9301 section 8.2).
    std::vector<mapping_record> all{as_known(record)};
    const auto* known = database_.find({instance_of(record.eid.eid), *ip_prefix_of(record.eid)});
    if (known != nullptr && record.ttl_minutes > 0)
      for (const auto& one : known->from)
        if (one.merge && one.registrant != done.registrant)
          all.push_back(one.said());
    notify.records.push_back(merge_records(all));
  }
  auto written = encode_signed(notify, done.key->secret, done.method, *done.of->profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++counters_.map_notifies;
  out.datagrams.add({done.from, done.local, *written});
}

void registrar::notify_merged(const registration& done, time_point now, effects& out) {
  if (!done.merge)
    return;
  for (const auto& record : done.records) {
    const auto* known = database_.find({instance_of(record.eid.eid), *ip_prefix_of(record.eid)});
    if (known == nullptr)
      continue;
    std::vector<mapping_record> all;
    for (const auto& one : known->from)
      if (one.registrant != done.registrant)
        all.push_back(one.said());
    if (record.ttl_minutes > 0)
      all.push_back(as_known(record));
    for (const auto& one : known->from) {
      if (!one.merge || !one.want_notify || one.registrant == done.registrant)
        continue;
      if (notifies_.is_full())
        return counters_.refuse(refusal::overloaded);
      const auto key = std::ranges::find(done.of->keys, one.key_id, &site_key::id);
      if (key == done.of->keys.end())
        continue;
      map_notify notify;
      notify.nonce = nonces_();
      notify.records.push_back(merge_records(all));
      auto written =
          encode_signed(notify, key->secret, {one.algorithm_id, one.key_id, one.full_sha1}, *done.of->profile);
      if (!written) {
        counters_.refuse(refusal::peer_profile);
        continue;
      }
      datagram message{{one.source, control_port}, {}, std::move(*written)};
      message.local.family = one.source.family;
      notifies_.send({done.of, notify.nonce, notify.records.front().eid, {}, std::move(message)}, now, out);
    }
  }
}

} // namespace glocal::lisp
