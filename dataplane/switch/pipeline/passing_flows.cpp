#include "dataplane/switch/pipeline/passing_flows.hpp"

#include <utility>

namespace glocal::dataplane {
namespace {

/// A flow of no service has no cookie of the agent's. There it keeps, in one half for each direction, the mark of the
/// rule that it was let past, or 0.
std::uint64_t half_of(direction way) noexcept {
  return std::uint64_t{0xffff'ffff} << (way == direction::forward ? 0 : 32);
}

/// The same in both halves, and not 0.
std::uint64_t mark_of(const rule_outcome& rule) noexcept {
  const auto mark = ((rule.cookie + rule.action + 1) * 0x9e37'79b9'7f4a'7c15u) >> 32 | 1;
  return mark << 32 | mark;
}

} // namespace

void passing_flows::install(arrival& in, const eid_route* route, const std::optional<rule_outcome>& despite) noexcept {
  const auto index = flow_by_eid(in, route);
  if (index == none)
    return;
  auto& identity = flows_.about(index);
  const auto way = identity.forward == context_.flow_of(in.parsed) ? direction::forward : direction::reverse;
  in.is_reply = way == direction::reverse;
  lifetimes_.touch(index, in.parsed.ip_total_length, in.parsed.tcp_flags, way);
  const auto exemptions = (identity.cookie & ~half_of(way)) | (despite ? mark_of(*despite) & half_of(way) : 0);
  if (std::exchange(identity.cookie, exemptions) != exemptions)
    flows_.save(index);
  // A flow that was asked about may pass whatever its later packets are.
  const bool was_asked = despite && despite->action == static_cast<std::uint32_t>(rule_action::decide);
  if (!was_asked && tables_.is_judged_by_packet(in))
    return;
  (void)flows_.add_entry(index, in.where, {way, 0});
  if (in.frame.is_traced()) [[unlikely]]
    context_.trace.installed(in.frame, entry_kind::by_eid);
}

/// The flow of a packet of no service, found or made. `none` when its connection is on a path, or there is no room.
std::uint32_t passing_flows::flow_by_eid(const arrival& in, const eid_route* route) noexcept {
  const auto tenant = in.where.tenant();
  const auto tuple = context_.flow_of(in.parsed);
  if (const auto known = flows_.find_connection(tenant, tuple); known != none) {
    auto& flow = flows_[known];
    const auto& forward = flows_.about(known).forward;
    if (flow.what == flow::kind::by_eid) {
      const bool has_old_rules = flow.rules_generation != tables_.rules_generation();
      if (flow.ends == ends_of(tables_.routes_of(tenant, forward)) &&
          !(has_old_rules && may_begin_connection(tuple.protocol, in.parsed.tcp_flags))) {
        if (has_old_rules) // the other direction is to be checked again as well
          flows_.clear_entries(known);
        flow.rules_generation = tables_.rules_generation();
        return known;
      }
      flows_.remove(known);
    } else if (flow.what == flow::kind::on_path && in.where.is_plain_overlay() && forward == tuple &&
               rewrites(tables_.paths()[flow.path_slot].program)) {
      // The initiator's edge lets it pass now. Replies to its own address would go into a function that rewrites, and
      // end there. On other paths they still arrive, and a packet that is merely late must not get them past their
      // chain. Also of a flow that began here: its initiator has roamed away.
      lifetimes_.end_flow(known, removal::commanded);
    } else
      return none;
  }
  const auto index = lifetimes_.make_flow(flow::kind::by_eid, tenant, tuple);
  if (index == none)
    return none;
  flows_[index].rules_generation = tables_.rules_generation();
  tables_.set_routes(flows_[index], flows_.about(index),
                     chosen_for(tuple, {route, tables_.eids().lookup(tenant, tuple.source)}));
  flows_.about(index).idle_ns = to_ns(context_.config.idle_timeout);
  flows_.schedule(index);
  if (!flows_.name_connection(index)) {
    flows_.remove(index);
    return none;
  }
  flows_.save(index);
  return index;
}

bool passing_flows::was_exempted(const arrival& in, const rule_outcome& rule) const noexcept {
  const auto index = lifetimes_.connection_of(in);
  if (index == none || flows_[index].what != flow::kind::by_eid)
    return false;
  const auto& identity = flows_.about(index);
  const auto way = identity.forward == context_.flow_of(in.parsed) ? direction::forward : direction::reverse;
  return ((identity.cookie ^ mark_of(rule)) & half_of(way)) == 0;
}

bool passing_flows::has_passed(const arrival& in, const rule_outcome& rule) const noexcept {
  const auto index = lifetimes_.connection_of(in);
  return index != none && flows_[index].what == flow::kind::by_eid &&
         (flows_[index].rules_generation == tables_.rules_generation() ||
          (!may_begin_connection(in.parsed.tuple.protocol, in.parsed.tcp_flags) && was_exempted(in, rule)));
}

} // namespace glocal::dataplane
