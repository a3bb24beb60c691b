// Flows and VNF instances as EIDs: a flow leads to the instances it crosses, an instance's name to where it is.
//
// A flow that was decided has an explicit locator path (ELP, RFC 8060 section 4.6) for each locator of its destination:
// its instances' places, in the order in which the direction asked for crosses them, and the destination's. One that
// nobody has decided has its destination's locators.

#include "actors/lisp/map_server.hpp"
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

void map_server::on_special_request(const map_request& message, const map_request::record& about, const asker& who,
                                    const datagram_view& in, time_point now, effects& out) {
  chain_question asked;
  asked.nonce = message.nonce;
  asked.eid = about.eid;
  asked.to = who;
  asked.own = host_prefix(message.source_eid);
  // Who asks in such words understands them, unless it is known not to.
  const auto* of = asked.own ? site_of(*asked.own) : nullptr;
  asked.to.profile = of == nullptr ? &full_profile() : of->profile;
  if (const auto* name = without_instance(about.eid.eid).get_if<distinguished_name>()) {
    std::vector<locator> there;
    if (const auto* rloc = chains_.find(name->text))
      there.push_back(locator_of(*rloc));
    if (const auto who_asked = asker_of(asked, now))
      chains_.note_instance(name->text, *who_asked);
    return answer_special(asked, std::move(there), out);
  }
  const auto flow = flow_of(about.eid);
  if (!flow)
    return refuse(refusal::unsupported);
  const auto tenant = instance_of(about.eid.eid);
  if (!may_ask(in.remote.address, {tenant, ip_prefix::make(flow->destination, flow->destination.bits())}, now))
    return refuse(refusal::rate_limited);
  if (pending_.size() >= max_pending_for_anybody)
    return refuse(refusal::overloaded);
  const auto key = asked.flow = project(settings_.projection, *flow);
  out.requests.push_back(
      {start(std::move(asked)), 0, {}, {store::get_op{store::table::flows, model::keys::flow(tenant, key)}}});
}

/// First the flow's record comes, then its path's.
void map_server::on_written(chain_question& work, const write_result& result, time_point now, effects& out) {
  if (!result)
    return;
  const auto& found = result->front().found;
  if (!work.decided) {
    work.decided = found ? model::decode<model::flow_record>(found->value) : std::nullopt;
    if (!work.decided)
      return answer_special(work, locators_behind(work, {}), out);
    const auto path = work.decided->path;
    out.requests.push_back(
        {start(std::move(work)), 0, {}, {store::get_op{store::table::paths, model::keys::path(path)}}});
    return;
  }
  const auto path = found ? model::decode<model::service_path>(found->value) : std::nullopt;
  std::vector<address> hops;
  std::size_t crossed = 0;
  const auto who = asker_of(work, now);
  if (who)
    chains_.note_path(work.decided->path, *who);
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
    return answer_special(work, {}, out);
  if (work.decided->forward != work.flow)
    std::ranges::reverse(hops);
  answer_special(work, locators_behind(work, hops), out);
}

std::vector<locator> map_server::locators_behind(const chain_question& asked, const std::vector<address>& hops) const {
  const auto& destination = asked.flow.destination;
  auto out = answer_for({instance_of(asked.eid.eid), ip_prefix::make(destination, destination.bits())}).record.locators;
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

void map_server::answer_special(const chain_question& asked, std::vector<locator> locators, effects& out) {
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
    return refuse(refusal::peer_profile);
  ++(record.locators.empty() ? counters_.negative_replies : counters_.map_replies);
  out.datagrams.add({asked.to.to, asked.to.local, *written});
}

std::optional<chain_asker> map_server::asker_of(const chain_question& asked, time_point now) {
  if (!asked.own)
    return std::nullopt;
  return chain_asker{{asked.to.to.address, asked.to.local, *asked.own},
                     asked.to.profile,
                     asked.eid.eid,
                     now + std::chrono::minutes{chain_ttl_minutes}};
}

void map_server::instances_changed(const store::watch_event& event, time_point now, effects& out) {
  tell_chain_askers(chains_.instances_changed(event), now, out);
}

void map_server::paths_changed(const store::watch_event& event, time_point now, effects& out) {
  tell_chain_askers(chains_.paths_changed(event), now, out);
}

void map_server::tell_chain_askers(const std::vector<chain_asker>& askers, time_point now, effects& out) {
  for (const auto& one : askers)
    if (one.until > now)
      send_smr(one.who, one.asked, *one.profile, out);
}

} // namespace glocal::lisp
