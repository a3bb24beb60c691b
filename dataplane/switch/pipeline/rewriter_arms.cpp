#include "dataplane/switch/pipeline/rewriter_arms.hpp"

#include "dataplane/wire/build.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane {
namespace {

/// 1 MB. A proxy connects within milliseconds of its client's last packet, so few entries have to last.
constexpr std::size_t most_recent_paths = std::size_t{64} * 1024;

/// 2^32 ns, about 4 s. A NAT keeps an unused mapping for at least 30 s, so a tuple that came out in this tick or the
/// one before is still the same connection's.
constexpr unsigned translation_tick_shift = 32;

} // namespace

rewriter_arms::rewriter_arms(switch_context& context, const forwarding_tables& tables, flow_cache& flows)
    : context_{context}, tables_{tables}, flows_{flows},
      recent_{std::min(context.config.flows, most_recent_paths), context.config.hash_key} {}

rewriter_arms::tagged_exit rewriter_arms::exit_of(const port_config& arm, const std::byte* frame,
                                                  const five_tuple* tuple, bool is_icmp_error) const noexcept {
  if (const auto tag = tag_in_mac(arm, frame); tag != 0)
    return {&arm, tag};
  if (!is_addressed_to(frame, arm.mac) || tuple == nullptr)
    return {};
  return exit_by(crossing_of_untagged(arm, *tuple, is_icmp_error));
}

rewriter_arms::tagged_exit rewriter_arms::exit_by(crossing found) const noexcept {
  const auto [hop, way] = found;
  if (hop == nullptr)
    return {};
  return {tables_.ports().find(way == direction::forward ? hop->out_arm : hop->in_arm), hop->vlan};
}

// NOLINTBEGIN(bugprone-return-const-ref-from-parameter): ports live in the port table
const port_config& rewriter_arms::recognise(const port_config& arm, arrival& in) const noexcept {
  auto& parsed = in.parsed;
  if (!parsed.is_ip() || parsed.vlan != 0)
    return arm;
  auto exit = exit_of(arm, in.frame.data, parsed.is_fragment ? nullptr : &parsed.tuple, parsed.is_icmp_error);
  if (exit.arm == nullptr && !parsed.is_fragment && is_addressed_to(in.frame.data, arm.mac))
    exit = exit_by(crossing_among_tenants(arm, parsed.tuple));
  const auto [by, tag] = exit;
  if (by == nullptr)
    return arm;
  set_ethernet_addresses(in.frame.data, by->mac, source_mac(in.frame.data));
  in.frame.in_port = by->id;
  parsed.vlan = tag;
  return *by;
}
// NOLINTEND(bugprone-return-const-ref-from-parameter)

void rewriter_arms::correct_hairpin(arrival& in) const noexcept {
  const auto* arm = tables_.ports().find(in.frame.in_port);
  if (arm == nullptr || arm->kind != port_kind::vnf_in || !arm->rewrites ||
      !tables_.is_public(in.where.tenant(), in.parsed.tuple.source))
    return;
  const auto [hop, way] = crossing_of_connection(*arm, in.where.tenant(), in.parsed.tuple);
  if (const auto known = hop != nullptr && way == direction::reverse ? tables_.place_at(*arm, hop->vlan) : in.where;
      known.is_path())
    in.where = known;
}

rewriter_arms::crossing rewriter_arms::crossing_of_untagged(const port_config& arm, const five_tuple& tuple,
                                                            bool is_icmp_error) const noexcept {
  const auto tenant = tables_.sole_tenant_at(arm.id);
  if (!tenant)
    return {};
  if (const auto known = crossing_of_connection(arm, *tenant, tuple); known.hop != nullptr)
    return known;
  if (is_icmp_error || tuple.protocol != ip_protocol::tcp)
    return {};
  const auto path = recent_.find(arm.id, tuple);
  return {tagged_hop_at(path != 0 ? tables_.paths().find(path) : none, arm.id)};
}

rewriter_arms::crossing rewriter_arms::crossing_of_connection(const port_config& arm, std::uint32_t tenant,
                                                              const five_tuple& tuple) const noexcept {
  const auto& table = flows_.table();
  const auto known = table.find_connection(tenant, tuple);
  if (known == none || table[known].what != flow::kind::on_path || !flows_.has_its_path(known))
    return {};
  return {tagged_hop_at(table[known].path_slot, arm.id),
          table.about(known).forward == tuple ? direction::forward : direction::reverse};
}

/// Only for the slow path: an offloaded entry would not notice that a second tenant has begun the same connection.
rewriter_arms::crossing rewriter_arms::crossing_among_tenants(const port_config& arm,
                                                              const five_tuple& tuple) const noexcept {
  crossing out;
  for (std::uint16_t tag = 1; tag <= max_path_vlan; ++tag) {
    const auto where = tables_.place_at(arm, tag);
    const auto found = where.is_path() ? crossing_of_connection(arm, where.tenant(), tuple) : crossing{};
    if (found.hop == nullptr)
      continue;
    if (out.hop != nullptr && out.hop != found.hop)
      return {};
    out = found;
  }
  return out;
}

const path_hop* rewriter_arms::tagged_hop_at(std::uint32_t slot, port_id arm) const noexcept {
  if (slot == none || tables_.paths()[slot].what != path_table::state::known)
    return nullptr;
  for (const auto& hop : tables_.paths()[slot].program.hops)
    if (hop.vlan != 0 && (hop.in_arm == arm || hop.out_arm == arm))
      return &hop;
  return nullptr;
}

bool rewriter_arms::note_role(port_id came_by, std::uint32_t flow, const forwarding_query& query, std::uint8_t protocol,
                              std::uint8_t tcp_flags) noexcept {
  auto& identity = flows_.table().about(flow);
  if (came_by != no_port && identity.role != tuple_role::original) {
    tell_of_translation(came_by, identity, protocol, tcp_flags);
    flows_.table().review_load(flow);
  }
  const auto* hop = query.hop();
  if (hop == nullptr || hop->vlan == 0)
    return false;
  if (identity.role == tuple_role::unseen)
    identity.role = tuple_role::original;
  return protocol == ip_protocol::tcp;
}

void rewriter_arms::note_client(const forwarding_query& query, const five_tuple& tuple) noexcept {
  for (const auto arm : {query.hop()->in_arm, query.hop()->out_arm})
    recent_.note(arm, tuple, query.path->id);
}

/// Where there is no room to tell, the flow's next packet tries again.
void rewriter_arms::tell_of_translation(port_id arm, flow_identity& identity, std::uint8_t protocol,
                                        std::uint8_t tcp_flags) noexcept {
  const auto tick = static_cast<std::uint8_t>(context_.now_ns >> translation_tick_shift);
  const auto silence = static_cast<std::uint8_t>(tick - std::exchange(identity.left_at_tick, tick));
  const bool may_be_another =
      may_begin_connection(protocol, tcp_flags) && (protocol == ip_protocol::tcp || silence > 1);
  if (identity.role == tuple_role::translated && !may_be_another)
    return;
  const bool is_told = context_.agent.has_room_to_spare() &&
                       context_.agent.emit(flow_translated{identity.tenant, identity.forward, identity.path, arm});
  identity.role = is_told ? tuple_role::translated : tuple_role::retranslated;
}

} // namespace glocal::dataplane
