// The short way of Map-Requests and refreshes as almost all are: bytes that stand ready are compared and copied. The
// long way, by values (map_server_request.cpp, map_server_register.cpp), gives the same answers and counts the same.

#include "actors/lisp/map_server.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

/// Type, flags and record count, then the nonce: Map-Replies and Map-Notifies begin alike (RFC 9301 sections 5.4, 5.7).
void write_head(std::span<std::byte> to, message_type type, std::uint64_t nonce) noexcept {
  store_be32(to.data(), static_cast<std::uint32_t>(type) << 28 | 1u);
  store_be64(to.data() + 4, nonce);
}

void write_text(std::span<std::byte> to, std::string_view text) noexcept {
  std::memcpy(to.data(), text.data(), text.size());
}

/// Where the TTL of a record stands in it.
std::uint32_t ttl_in(std::string_view record) noexcept {
  return load_be32(reinterpret_cast<const std::byte*>(record.data()));
}

} // namespace

bool map_server::may_ask(const ip_address& who, const instance_prefix& about, time_point now) {
  return settings_.limits.per_eid == 0 ||
         eid_limit_.allow(hash_bytes(who.octets.data(), who.octets.size(), hash_of(about)), now);
}

bool map_server::answer_simply(const datagram_view& in, time_point now, effects& out) {
  const auto asked = read_simple_request(in.payload, in.local.family);
  if (!asked)
    return false;
  const auto found = database_.longest(asked->wanted);
  // What is inside would be hidden by the answer as it stands ready.
  if (!found || found->has_inner || !found->eid->is_plain() || !found->eid->is_proxied())
    return false;
  ++counters_.map_requests;
  if (!may_ask(in.remote.address, asked->wanted, now)) {
    refuse(refusal::rate_limited);
    return true;
  }
  auto local = in.local;
  if (asked->itr_rloc.family != in.local.family) {
    local = {};
    local.family = asked->itr_rloc.family;
  }
  const auto record = found->eid->wire();
  const auto reply = out.datagrams.add({asked->itr_rloc, asked->source_port.value_or(in.remote.port)}, local,
                                       reply_head_bytes + record.size());
  write_head(reply, message_type::map_reply, asked->nonce);
  write_text(reply.subspan(reply_head_bytes), record);
  if (asked->source)
    requesters_.note({asked->wanted.instance_id, found->prefix}, {asked->itr_rloc, local, *asked->source},
                     now + std::chrono::minutes{ttl_in(record)});
  ++counters_.map_replies;
  return true;
}

bool map_server::refresh_simply(const datagram_view& in, time_point now, effects& out) {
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
  const auto* of = site_of(said->eid);
  if (of == nullptr || of->name != *one.site || of->replay != replay_rule::none ||
      one.proxy_reply != is_proxied(*of, said->proxy_reply))
    return false;
  const auto held = leases_.find(one.lease);
  const auto lifetime = settings_.registration_lifetime;
  if (held == leases_.end() || now - held->second.renewed_at >= lifetime / renewals_per_lifetime ||
      under_way_.contains(one.lease) || one.lease != lease_of(*of, one.registrant, lifetime, false, {&said->eid, 1}))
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
  write_head(notify, message_type::map_notify, said->nonce);
  std::copy_n(in.payload.begin() + auth_begin, data_begin - auth_begin, notify.begin() + auth_begin);
  std::ranges::copy(record, notify.begin() + static_cast<std::ptrdiff_t>(record_begin));
  (void)key->secret.sign(notify); // what could be verified can be signed
  ++counters_.map_notifies;
  return true;
}

} // namespace glocal::lisp
