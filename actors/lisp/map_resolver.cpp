#include "actors/lisp/map_resolver.hpp"

#include "actors/lisp/message_head.hpp"
#include "dataplane/lisp/simple_message.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::lisp {
namespace {

/// Longer prefixes that are sent along; a reply of so many still fits a packet.
constexpr std::size_t most_specifics = 16;
/// Of an answer that hides longer prefixes from who can't be told of them.
constexpr std::uint32_t hiding_ttl_minutes = 1;
/// What a message can count.
constexpr std::size_t most_records = 255;

bool is_reachable(const ip_address& address) {
  return !address.is_unspecified() && !address.is_multicast();
}

/// The locator a Map-Request is forwarded to.
const ip_address* best_etr(const mapping_record& record, ip_family preferred) {
  const ip_address* best = nullptr;
  std::uint8_t priority = unusable_priority;
  for (const auto& one : record.locators) {
    const auto* plain = one.rloc.get_if<ip_address>();
    if (plain == nullptr || !is_reachable(*plain) || one.priority == unusable_priority)
      continue;
    const bool better = best == nullptr || one.priority < priority ||
                        (one.priority == priority && plain->family == preferred && best->family != preferred);
    if (better)
      best = plain, priority = one.priority;
  }
  return best;
}

/// `record` without the locators that `profile` does not survive; nothing if none is left.
std::optional<mapping_record> fit(mapping_record record, const peer_profile& profile) {
  const auto fits = [&](const mapping_record& one) {
    map_reply probe;
    probe.records.push_back(one);
    return encode(probe, profile).has_value();
  };
  if (fits(record))
    return record;
  auto all = std::move(record.locators);
  record.locators.clear();
  if (!fits(record))
    return std::nullopt;
  for (auto& one : all) {
    record.locators.push_back(std::move(one));
    if (!fits(record))
      record.locators.pop_back();
  }
  if (record.locators.empty())
    return std::nullopt;
  return record;
}

void write_text(std::span<std::byte> to, std::string_view text) noexcept {
  std::memcpy(to.data(), text.data(), text.size());
}

/// Where the TTL of a record stands in it.
std::uint32_t ttl_in(std::string_view record) noexcept {
  return load_be32(reinterpret_cast<const std::byte*>(record.data()));
}

} // namespace

bool map_resolver::answer_simply(const datagram_view& in, time_point now, effects& out) {
  const auto asked = read_simple_request(in.payload, in.local.family);
  if (!asked)
    return false;
  const auto found = database_.longest(asked->wanted);
  // What is inside would be hidden by the answer as it stands ready.
  if (!found || found->has_inner || !found->eid->is_plain() || !found->eid->is_proxied())
    return false;
  ++counters_.map_requests;
  if (!limits_.allow_request(in.remote.address, asked->wanted, now)) {
    counters_.refuse(refusal::rate_limited);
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
  write_message_head(reply, message_type::map_reply, asked->nonce);
  write_text(reply.subspan(reply_head_bytes), record);
  if (asked->source)
    smrs_.note({asked->wanted.instance_id, found->prefix}, {asked->itr_rloc, local, *asked->source},
               now + std::chrono::minutes{ttl_in(record)});
  ++counters_.map_replies;
  return true;
}

void map_resolver::on_request(const map_request& message, const datagram_view& in, const encapsulated_message* outer,
                              time_point now, effects& out) {
  ++counters_.map_requests;
  if (message.smr)
    // We keep no map-cache that could be stale.
    return counters_.refuse(refusal::unsolicited);
  if (message.probe)
    return answer_probe(message, in, out);
  const auto who = who_asks(message, in, outer);
  // Without an ITR-RLOC nothing is answered, but a subscription may end (RFC 9437 section 5).
  const bool ends = ends_subscription(message);
  if (!who && !ends)
    return counters_.refuse(refusal::no_itr_rloc);
  map_reply reply;
  reply.nonce = message.nonce;
  bool negative = false;
  for (const auto& record : message.records) {
    const auto wanted = wanted_prefix(record.eid);
    if (!wanted) {
      if (who)
        chains_.on_request(message, record, *who, in, now, out);
      continue;
    }
    if (!limits_.allow_request(in.remote.address, *wanted, now)) {
      counters_.refuse(refusal::rate_limited);
      continue;
    }
    const asker sender{in.remote, in.local};
    if (record.notify && message.identity &&
        handshake_.subscribe(message, *message.identity, *wanted, who ? *who : sender, now, out))
      continue;
    if (!who)
      continue;
    auto found = answers_.answer_for(*wanted);
    if (found.forward_to != nullptr) {
      forward(message, record, *found.forward_to, in, outer, out);
      continue;
    }
    auto fitting = fit(std::move(found.record), *who->profile);
    if (!fitting) {
      counters_.refuse(refusal::peer_profile);
      continue;
    }
    negative |= fitting->locators.empty();
    if (const auto own = host_prefix(message.source_eid)) {
      const requester asked{who->to.address, who->local, *own};
      smrs_.note({wanted->instance_id, found.about}, asked, now + std::chrono::minutes{fitting->ttl_minutes});
    }
    // Who asks for a prefix, as after an SMR, would not see what is inside it (RFC 9301 section 5.5). Who reads one
    // record alone is to believe it for a short time.
    const auto inside = database_.inside(*wanted, most_specifics);
    if (!inside.empty() && !who->profile->many_records)
      fitting->ttl_minutes = std::min(fitting->ttl_minutes, hiding_ttl_minutes);
    reply.records.push_back(std::move(*fitting));
    if (who->profile->many_records)
      for (const auto& [inner, mapped, has_inner] : inside)
        if (auto more = fit(mapped->record(), *who->profile); more && reply.records.size() < most_records)
          reply.records.push_back(std::move(*more));
  }
  if (reply.records.empty())
    return;
  auto written = encode(reply, *who->profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++(negative ? counters_.negative_replies : counters_.map_replies);
  out.datagrams.add({who->to, who->local, *written});
}

std::optional<asker> map_resolver::who_asks(const map_request& message, const datagram_view& in,
                                            const encapsulated_message* outer) const {
  const ip_address* to = nullptr;
  for (const auto& rloc : message.itr_rlocs)
    if (const auto* plain = rloc.get_if<ip_address>(); plain != nullptr && is_reachable(*plain))
      // One of the family the request came by is known to work from here.
      if (to == nullptr || (plain->family == in.local.family && to->family != in.local.family))
        to = plain;
  if (to == nullptr)
    return std::nullopt;
  asker out;
  out.to = {*to, outer == nullptr ? in.remote.port : outer->source_port};
  if (to->family == in.local.family)
    out.local = in.local;
  else
    out.local.family = to->family;
  if (const auto own = host_prefix(message.source_eid))
    out.profile = &sites_.profile_of(*own);
  return out;
}

void map_resolver::answer_probe(const map_request& message, const datagram_view& in, effects& out) {
  map_reply reply;
  reply.probe = true;
  reply.nonce = message.nonce;
  const auto wanted = wanted_prefix(message.records.front().eid);
  if (!wanted)
    return counters_.refuse(refusal::unsupported);
  const auto own = host_prefix(message.source_eid);
  const auto& profile = own ? sites_.profile_of(*own) : plain_profile();
  auto fitting = fit(answers_.answer_for(*wanted).record, profile);
  if (!fitting)
    return counters_.refuse(refusal::peer_profile);
  for (auto& one : fitting->locators)
    if (const auto* plain = one.rloc.get_if<ip_address>(); plain != nullptr && *plain == in.local)
      one.probed = true;
  reply.records.push_back(std::move(*fitting));
  auto written = encode(reply, profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++counters_.probe_replies;
  // To where it came from: that this way works is what the probe asks (RFC 9301 section 7.1).
  out.datagrams.add({in.remote, in.local, *written});
}

void map_resolver::forward(const map_request& message, const map_request::record& about, const mapped_eid& to,
                           const datagram_view& in, const encapsulated_message* outer, effects& out) {
  const auto known = to.record();
  const auto* etr = best_etr(known, in.local.family);
  if (etr == nullptr)
    return counters_.refuse(refusal::no_etr);
  const auto& profile = sites_.profile_of({instance_of(known.eid.eid), *ip_prefix_of(known.eid)});
  auto request = message;
  request.records = {about};
  // What is said of subscriptions and the ITR's own mapping is between it and us.
  request.records.front().notify = false;
  request.identity.reset();
  request.own_mapping.reset();
  auto inner = encode(request, profile);
  if (!inner)
    return counters_.refuse(refusal::peer_profile);
  encapsulated_message carrier;
  carrier.to_etr = profile.pubsub; // a bit of IANA's that RFC 9301 does not have: older ones take it for reserved
  if (outer != nullptr) {
    carrier.source = outer->source;
    carrier.destination = outer->destination;
    carrier.source_port = outer->source_port;
    carrier.hop_limit = outer->hop_limit;
  } else {
    carrier.source = in.remote.address;
    carrier.source_port = in.remote.port;
    carrier.destination = wanted_prefix(about.eid)->prefix.address;
    if (carrier.destination.family != carrier.source.family)
      carrier.destination = *etr;
    if (carrier.destination.family != carrier.source.family)
      return counters_.refuse(refusal::no_etr);
  }
  carrier.message = std::move(*inner);
  auto written = encode(carrier, profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++counters_.forwarded;
  ip_address local;
  local.family = etr->family;
  out.datagrams.add({{*etr, control_port}, etr->family == in.local.family ? in.local : local, *written});
}

} // namespace glocal::lisp
