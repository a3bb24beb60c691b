#include "actors/lisp/chain_resolver.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

/// Flows end, and who is to be told of a change is known to one node alone.
constexpr std::uint32_t chain_ttl_minutes = 1;

locator locator_of(address where) {
  locator out;
  out.priority = 1;
  out.weight = 100;
  out.reachable = true;
  out.rloc = std::move(where);
  return out;
}

} // namespace

void chain_resolver::on_request(const map_request& message, const map_request::record& about, const asker& who,
                                const datagram_view& in, time_point now, effects& out) {
  question asked;
  asked.nonce = message.nonce;
  asked.eid = about.eid;
  asked.to = who;
  asked.own = host_prefix(message.source_eid);
  // Who asks in such words understands them, unless it is known not to.
  const auto* of = asked.own ? sites_.site_of(*asked.own) : nullptr;
  asked.to.profile = of == nullptr ? &full_profile() : of->profile;
  if (const auto* name = without_instance(about.eid.eid).get_if<distinguished_name>()) {
    std::vector<locator> there;
    if (const auto* rloc = chains_.find(name->text))
      there.push_back(locator_of(*rloc));
    if (const auto who_asked = asker_of(asked, now))
      chains_.note_instance(name->text, *who_asked);
    return answer(asked, std::move(there), out);
  }
  const auto flow = flow_of(about.eid);
  if (!flow)
    return counters_.refuse(refusal::unsupported);
  const auto tenant = instance_of(about.eid.eid);
  if (!limits_.allow_request(in.remote.address, {tenant, ip_prefix::make(flow->destination, flow->destination.bits())},
                             now))
    return counters_.refuse(refusal::rate_limited);
  if (pending_.is_half_full())
    return counters_.refuse(refusal::overloaded);
  const auto key = asked.flow = project(projection_, *flow);
  out.requests.push_back(
      {pending_.start(std::move(asked)), 0, {}, {store::get_op{store::table::flows, model::keys::flow(tenant, key)}}});
}

bool chain_resolver::written(std::uint64_t token, const write_result& result, time_point now, effects& out) {
  auto asked = pending_.take(token);
  if (!asked || !result)
    return asked.has_value();
  if (asked->decided)
    on_path(*asked, *asked->decided, result->front().found, now, out);
  else
    on_flow(std::move(*asked), result->front().found, out);
  return true;
}

void chain_resolver::on_flow(question&& asked, const std::optional<store::entry>& found, effects& out) {
  asked.decided = found ? model::decode<model::flow_record>(found->value) : std::nullopt;
  if (!asked.decided)
    return answer(asked, locators_behind(asked, {}), out);
  const auto path = asked.decided->path;
  out.requests.push_back(
      {pending_.start(std::move(asked)), 0, {}, {store::get_op{store::table::paths, model::keys::path(path)}}});
}

void chain_resolver::on_path(const question& asked, const model::flow_record& flow,
                             const std::optional<store::entry>& found, time_point now, effects& out) {
  const auto path = found ? model::decode<model::service_path>(found->value) : std::nullopt;
  std::vector<address> hops;
  std::size_t crossed = 0;
  const auto who = asker_of(asked, now);
  if (who)
    chains_.note_path(flow.path, *who);
  if (path)
    for (const auto& instance : path->instances) {
      if (!model::is_instance(instance))
        continue;
      ++crossed;
      if (who)
        chains_.note_instance(instance, *who);
      if (const auto* rloc = chains_.find(instance))
        hops.push_back(*rloc);
    }
  // Without one of its functions it is another chain: who asks again soon is told the next one.
  if (!path || hops.size() != crossed)
    return answer(asked, {}, out);
  if (flow.forward != asked.flow)
    std::ranges::reverse(hops);
  answer(asked, locators_behind(asked, hops), out);
}

std::vector<locator> chain_resolver::locators_behind(const question& asked, const std::vector<address>& hops) const {
  const auto& destination = asked.flow.destination;
  auto out = answers_.answer_for({instance_of(asked.eid.eid), ip_prefix::make(destination, destination.bits())})
                 .record.locators;
  if (hops.empty())
    return out;
  // Beyond the last function it is the edge's business where no mapping says more.
  if (out.empty())
    out.push_back(locator_of(no_address{}));
  for (auto& one : out) {
    explicit_locator_path path;
    for (const auto& hop : hops)
      path.hops.push_back({.strict = true, .rloc = hop});
    if (!one.rloc.is_none())
      path.hops.push_back({.rloc = one.rloc});
    one.rloc = std::move(path);
  }
  return out;
}

void chain_resolver::answer(const question& asked, std::vector<locator> locators, effects& out) {
  map_reply reply;
  reply.nonce = asked.nonce;
  auto& record = reply.records.emplace_back();
  record.ttl_minutes = chain_ttl_minutes;
  record.eid = asked.eid;
  record.locators = std::move(locators);
  if (record.locators.empty())
    record.action = map_action::send_map_request;
  const auto written = encode(reply, *asked.to.profile);
  if (!written)
    return counters_.refuse(refusal::peer_profile);
  ++(record.locators.empty() ? counters_.negative_replies : counters_.map_replies);
  out.datagrams.add({asked.to.to, asked.to.local, *written});
}

std::optional<chain_asker> chain_resolver::asker_of(const question& asked, time_point now) {
  if (!asked.own)
    return std::nullopt;
  return chain_asker{{asked.to.to.address, asked.to.local, *asked.own},
                     asked.to.profile,
                     asked.eid.eid,
                     now + std::chrono::minutes{chain_ttl_minutes}};
}

void chain_resolver::instances_changed(const store::watch_event& event, time_point now, effects& out) {
  tell(chains_.instances_changed(event), now, out);
}

void chain_resolver::paths_changed(const store::watch_event& event, time_point now, effects& out) {
  tell(chains_.paths_changed(event), now, out);
}

void chain_resolver::tell(const std::vector<chain_asker>& askers, time_point now, effects& out) {
  for (const auto& one : askers)
    if (one.until > now)
      smrs_.send(one.who, one.asked, *one.profile, out);
}

} // namespace glocal::lisp
