#include "dataplane/offload/openflow/layout.hpp"

#include "dataplane/overlay/encapsulation.hpp"

namespace glocal::dataplane::openflow {
namespace {

/// Above OpenFlow's default, and unlikely to be another controller's.
constexpr std::uint16_t priority_of_miss = 47'000, priority_of_hit = priority_of_miss + 1,
                        priority_of_gate = priority_of_miss + 2, priority_of_guard = priority_of_miss + 3;
/// Entries that an edge leaves behind for good do not stay.
constexpr std::uint16_t flow_idle_timeout_s = 60;

constexpr unsigned mark_shift = 48, ingress_shift = 24;
constexpr std::uint64_t mark_mask = UINT64_MAX << mark_shift, step_mask = mark_mask | max_metadata_number,
                        ingress_mask = mark_mask | std::uint64_t{max_metadata_number} << ingress_shift;

constexpr std::uint32_t probe_peer = 0, probe_arrival = first_arrival - 1, peer_mask = 0xffff'0000;
constexpr mac_address gateway_mac{{0x02, 'g', 'l', 'o', 'c', 'l'}};
constexpr std::uint32_t nsh_packet = 0x0001'894f;
const overlay_header probe_header{
    .spi = 1, .si = 1, .has_nsh = true, .instance_id = 1, .secret = 0x0102'0304'0506'0708};

std::uint64_t metadata_of(const layout& in, std::uint32_t ingress, std::uint32_t step = 0) noexcept {
  return std::uint64_t{in.mark} << mark_shift | std::uint64_t{ingress} << ingress_shift | step;
}

std::uint8_t step_table(const layout& in) noexcept {
  return static_cast<std::uint8_t>(in.flow_table + 1);
}

std::uint16_t ethertype_of(bool is_v6) noexcept {
  return is_v6 ? ethertype::ipv6 : ethertype::ipv4;
}

/// Its upper half; the lower one is for TTL and traffic class.
std::uint32_t address_of(std::uint32_t peer, bool is_inbound) noexcept {
  return tunnel_network | (is_inbound ? 1U << 27 : 0) | peer << 16;
}

actions& store_ttl_and_class(actions& in, field address) {
  return in.copy(fields::ip_ttl, 0, address, 8, 8)
      .copy(fields::ip_dscp, 0, address, 2, 6)
      .copy(fields::ip_ecn, 0, address, 0, 2);
}

/// Matches what the tunnel port sends to a peer's address, and gives it its TTL and traffic class.
table_entry from_tunnel_port(std::uint32_t address) {
  table_entry out{.priority = priority_of_hit};
  out.when.is(fields::in_port, local_port)
      .is(fields::eth_type, ethertype::ipv4)
      .is(fields::ip_proto, ip_protocol::udp)
      .is(fields::ipv4_dst, address, peer_mask);
  out.applied.copy(fields::ipv4_dst, 8, fields::ip_ttl, 0, 8)
      .copy(fields::ipv4_dst, 2, fields::ip_dscp, 0, 6)
      .copy(fields::ipv4_dst, 0, fields::ip_ecn, 0, 2);
  return out;
}

actions& replace_ethernet_by(actions& in, const tunnel_shim& shim) {
  in.pop_header().push_nsh().set(fields::nsh_ttl, shim.ttl).set(fields::nsh_spi, shim.spi).set(fields::nsh_si, shim.si);
  for (std::size_t i = 0; i < shim.context.size(); ++i)
    in.set(fields::nsh_context(i), shim.context[i]);
  return in;
}

void send_back_into_tunnel(actions& in) {
  in.copy(fields::tunnel_src, 0, fields::tunnel_dst, 0, 32).output(ingress_port);
}

/// A port without a VLAN of its own keeps whatever tags its frames have.
void match_vlan(match& in, const wired_port& port) {
  if (port.vlan != 0)
    in.is(fields::vlan_vid, vlan_present | port.vlan);
}

/// The same, but for tagged frames of such a port.
match frames_of(const wired_port& port) {
  return match{}.is(fields::in_port, port.number).is(fields::vlan_vid, port.vlan != 0 ? vlan_present | port.vlan : 0);
}

match overlay_packets_of(const wired_port& port) {
  return frames_of(port)
      .is(fields::eth_type, ethertype::ipv4)
      .is(fields::ip_proto, ip_protocol::udp)
      .is(fields::udp_dst, vxlan_gpe_port);
}

tunnel_peer peer_in(const offload_outer_headers& outer) noexcept {
  return {.source = load_be32(&outer[12]),
          .destination = load_be32(&outer[16]),
          .udp_port = load_be16(&outer[ipv4_header_bytes + 2])};
}

tunnel_shim shim_in(const std::byte* gpe) noexcept {
  constexpr std::uint8_t next_is_v6 = 2;
  const auto* nsh = gpe + 8;
  tunnel_shim out{load_be32(gpe + 4) >> 8, load_be32(nsh + 4) >> 8, load_u8(nsh + 7),
                  static_cast<std::uint8_t>(load_be16(nsh) >> 6 & 0x3f), load_u8(nsh + 3) == next_is_v6};
  for (std::size_t i = 0; i < out.context.size(); ++i)
    out.context[i] = load_be32(nsh + 8 + 4 * i);
  return out;
}

} // namespace

tunnel_peer peer_of(const offload_match& from_tunnel) noexcept {
  auto out = peer_in(*from_tunnel.outer);
  out.is_inbound = true;
  out.port = from_tunnel.port;
  out.destination_mac = from_tunnel.station;
  return out;
}

tunnel_peer peer_of(const offload_action& into_tunnel) noexcept {
  auto out = peer_in(*into_tunnel.outer);
  out.port = into_tunnel.port;
  out.destination_mac = into_tunnel.destination;
  out.source_mac = into_tunnel.source;
  return out;
}

tunnel_shim shim_of(const offload_outer_headers& outer) noexcept {
  return shim_in(&outer[ipv4_header_bytes + udp_header_bytes]);
}

table_entry layout::to_software(const wired_port& port) const {
  table_entry out{.priority = port.vlan != 0 ? priority_of_hit : priority_of_miss};
  match_vlan(out.when.is(fields::in_port, port.number), port);
  if (port.vlan != 0)
    out.applied.set(fields::vlan_vid, vlan_present | tag_of(port.id));
  else
    out.applied.push_vlan(tag_of(port.id));
  out.applied.output(software);
  return out;
}

table_entry layout::from_software(const wired_port& port) const {
  table_entry out{.priority = priority_of_hit};
  out.when.is(fields::in_port, software).is(fields::vlan_vid, vlan_present | tag_of(port.id));
  if (port.vlan != 0)
    out.applied.set(fields::vlan_vid, vlan_present | port.vlan);
  else
    out.applied.pop_vlan();
  out.applied.output(port.number);
  return out;
}

table_entry layout::gate(const wired_port& port, std::uint16_t lease_s) const {
  return {.priority = priority_of_gate,
          .when = frames_of(port),
          .metadata = metadata_of(*this, tag_of(port.id)),
          .next_table = flow_table,
          .hard_timeout = lease_s};
}

table_entry layout::miss(const wired_port& port) const {
  table_entry out{.table = step_table(*this), .priority = priority_of_miss, .applied = to_software(port).applied};
  match_vlan(out.when.is(fields::metadata, metadata_of(*this, tag_of(port.id)), ingress_mask), port);
  return out;
}

table_entry layout::flow_miss() const {
  return {.table = flow_table,
          .priority = priority_of_miss,
          .when = match{}.is(fields::metadata, metadata_of(*this, 0), mark_mask),
          .next_table = step_table(*this)};
}

std::vector<std::pair<layout::guarded, table_entry>> layout::guards() const {
  std::vector<std::pair<guarded, table_entry>> out;
  for (const bool is_v6 : {false, true}) {
    const auto add = [&](guarded what) -> match& {
      auto& entry = out.emplace_back(what, flow_miss()).second;
      entry.priority = priority_of_guard;
      return entry.when.is(fields::eth_type, ethertype_of(is_v6));
    };
    for (const auto flag : {tcp_flag::syn, tcp_flag::fin, tcp_flag::rst})
      add(guarded::tcp_flags).is(fields::ip_proto, ip_protocol::tcp).is(fields::tcp_flags, flag, flag);
    add(guarded::fragments).is(fields::ip_frag, 1, 1);
    for (const unsigned ttl : {0U, 1U})
      add(guarded::ttl).is(fields::ip_ttl, ttl);
  }
  return out;
}

table_entry layout::flow(const offload_match& match, std::uint32_t ingress, std::uint32_t step,
                         const std::optional<mac_address>& destination) const {
  const auto& tuple = match.tuple;
  const bool is_v6 = !tuple.source.is_v4(), is_tcp = tuple.protocol == ip_protocol::tcp;
  table_entry out{.table = flow_table,
                  .priority = priority_of_hit,
                  .metadata = metadata_of(*this, ingress, step),
                  .next_table = step_table(*this),
                  .idle_timeout = flow_idle_timeout_s};
  out.when.is(fields::metadata, metadata_of(*this, ingress));
  if (!match.outer)
    out.when.is(fields::eth_dst, match.station);
  out.when.is(fields::eth_type, ethertype_of(is_v6))
      .is(fields::ip_proto, tuple.protocol)
      .is(is_v6 ? fields::ipv6_src : fields::ipv4_src, tuple.source)
      .is(is_v6 ? fields::ipv6_dst : fields::ipv4_dst, tuple.destination)
      .is(is_tcp ? fields::tcp_src : fields::udp_src, tuple.source_port)
      .is(is_tcp ? fields::tcp_dst : fields::udp_dst, tuple.destination_port);
  if (destination) // not applied: without a step the frame has to reach the software switch as it came
    out.written.set(fields::eth_dst, *destination);
  return out;
}

std::optional<table_entry> layout::step(std::uint32_t number, const step_ingress& from,
                                        const step_action& action) const {
  const auto in = ports.find(from.port), to = ports.find(action.port);
  if (to == ports.end() || (from.port != no_port && in == ports.end()))
    return std::nullopt;
  table_entry out{.table = step_table(*this), .priority = priority_of_hit};
  out.when.is(fields::metadata, metadata_of(*this, 0, number), step_mask)
      .is(fields::eth_type, ethertype_of(from.is_v6));
  auto& applied = out.applied;
  if (from.port == no_port) { // the outer TTL began as the inner one, so it is the lower
    applied.copy(fields::tunnel_src, 8, fields::ip_ttl, 0, 8);
  } else if (in->second.vlan != 0) {
    match_vlan(out.when, in->second);
    applied.pop_vlan();
  }
  if (action.decrements_ttl)
    applied.decrement_ttl();
  if (action.peer != 0) {
    applied.set(fields::tunnel_dst, address_of(action.peer, false)).set(fields::tunnel_id, action.shim.vni);
    replace_ethernet_by(store_ttl_and_class(applied, fields::tunnel_dst), action.shim).output(tunnel);
    return out;
  }
  applied.set(fields::eth_src, action.source);
  if (action.destination)
    applied.set(fields::eth_dst, *action.destination);
  if (to->second.vlan != 0)
    applied.push_vlan(to->second.vlan);
  const bool turns_back = from.port != no_port && in->second.number == to->second.number;
  out.written.output(turns_back ? ingress_port : to->second.number);
  return out;
}

std::vector<table_entry> layout::tunnel_basics() const {
  table_entry unknown_shim{.priority = priority_of_miss, .when = match{}.is(fields::in_port, tunnel)};
  send_back_into_tunnel(unknown_shim.applied);

  constexpr std::uint16_t request = 1, reply = 2;
  table_entry gateway{.priority = priority_of_hit};
  gateway.when.is(fields::in_port, local_port)
      .is(fields::eth_type, ethertype::arp)
      .is(fields::arp_op, request)
      .is(fields::arp_tpa, tunnel_gateway);
  gateway.applied.set(fields::eth_src, gateway_mac)
      .set(fields::eth_dst, local_mac)
      .set(fields::arp_op, reply)
      .set(fields::arp_sha, gateway_mac)
      .set(fields::arp_spa, tunnel_gateway)
      .set(fields::arp_tha, local_mac)
      .set(fields::arp_tpa, tunnel_address)
      .output(ingress_port);

  std::vector out{unknown_shim, gateway};
  for (const auto& [id, port] : ports) // a congestion mark has to be taken over, or the packet dropped
    if (port.is_underlay)
      out.push_back({.priority = priority_of_guard,
                     .when = overlay_packets_of(port).is(fields::ip_ecn, ecn::ce),
                     .applied = to_software(port).applied});
  return out;
}

table_entry layout::behind_tunnel(std::uint32_t number, const tunnel_peer& peer, const wired_port& port) const {
  auto out = from_tunnel_port(address_of(number, peer.is_inbound));
  out.applied.set(fields::ipv4_src, peer.source)
      .set(fields::ipv4_dst, peer.destination)
      .set(fields::udp_dst, peer.udp_port)
      .set(fields::eth_dst, peer.destination_mac)
      .set(fields::eth_src, peer.is_inbound ? gateway_mac : peer.source_mac);
  if (peer.is_inbound || port.vlan != 0)
    out.applied.push_vlan(peer.is_inbound ? tag_of(port.id) : port.vlan);
  out.applied.output(peer.is_inbound ? software : port.number);
  return out;
}

table_entry layout::tunnel_gate(std::uint32_t number, const tunnel_peer& peer, const wired_port& port,
                                std::uint16_t lease_s) const {
  table_entry out{.priority = priority_of_gate, .when = overlay_packets_of(port), .hard_timeout = lease_s};
  out.when.is(fields::eth_dst, peer.destination_mac)
      .is(fields::ipv4_src, peer.source)
      .is(fields::ipv4_dst, peer.destination);
  if (port.vlan != 0)
    out.applied.pop_vlan();
  store_ttl_and_class(out.applied.set(fields::ipv4_src, address_of(number, true)), fields::ipv4_src)
      .set(fields::ipv4_dst, tunnel_address)
      .set(fields::eth_dst, local_mac)
      .output(local_port);
  return out;
}

std::array<table_entry, 2> layout::arrival(std::uint32_t number, std::uint32_t peer, const tunnel_shim& shim) const {
  table_entry in{.priority = priority_of_hit, .metadata = metadata_of(*this, number), .next_table = flow_table};
  in.when.is(fields::packet_type, nsh_packet)
      .is(fields::in_port, tunnel)
      .is(fields::tunnel_id, shim.vni)
      .is(fields::tunnel_src, address_of(peer, true), peer_mask)
      .is(fields::nsh_flags, 0)
      .is(fields::nsh_ttl, shim.ttl)
      .is(fields::nsh_md_type, 1)
      .is(fields::nsh_next_protocol, shim.carries_v6 ? 2 : 1)
      .is(fields::nsh_spi, shim.spi)
      .is(fields::nsh_si, shim.si);
  for (std::size_t i = 0; i < shim.context.size(); ++i) // the cluster secret, and no trace id
    in.when.is(fields::nsh_context(i), shim.context[i]);
  in.applied.pop_header().push_ethernet();

  table_entry back{.table = step_table(*this), .priority = priority_of_miss};
  back.when.is(fields::metadata, metadata_of(*this, number), ingress_mask)
      .is(fields::eth_type, ethertype_of(shim.carries_v6));
  send_back_into_tunnel(replace_ethernet_by(back.applied, shim));
  return {std::move(back), std::move(in)};
}

bytes layout::probe(std::uint64_t nonce) const {
  constexpr std::uint16_t inner_payload = udp_header_bytes + sizeof nonce,
                          outer_payload =
                              offload_outer_bytes_v4 + inner_payload; // the two IP headers are of one length
  const auto from = ip_address::v4(address_of(probe_peer, true) | 64U << 8), to = ip_address::v4(tunnel_address);
  bytes out(ethernet_header_bytes + ipv4_header_bytes + outer_payload);
  auto* at = out.data();
  write_ethernet(at, local_mac, gateway_mac, ethertype::ipv4);
  at += ethernet_header_bytes;
  at +=
      write_ip(at, {.source = from, .destination = to, .protocol = ip_protocol::udp, .payload_length = outer_payload});
  write_udp(at, vxlan_gpe_port, vxlan_gpe_port, outer_payload, 0);
  vxlan_gpe_nsh().write(at += udp_header_bytes, probe_header, packet_kind::ipv4);
  at += encapsulation::max_header_bytes;
  at +=
      write_ip(at, {.source = from, .destination = to, .protocol = ip_protocol::udp, .payload_length = inner_payload});
  write_udp(at, 1, 1, inner_payload, 0);
  store_be64(at + udp_header_bytes, nonce);
  return out;
}

std::vector<table_entry> layout::probe_entries() const {
  std::array<std::byte, encapsulation::max_header_bytes> shim{};
  vxlan_gpe_nsh().write(shim.data(), probe_header, packet_kind::ipv4);
  auto home = from_tunnel_port(address_of(probe_peer, true));
  home.applied.output(controller_port);
  const auto [back, in] = arrival(probe_arrival, probe_peer, shim_in(shim.data()));
  return {home, back, in};
}

} // namespace glocal::dataplane::openflow
