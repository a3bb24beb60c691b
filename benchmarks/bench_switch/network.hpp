#pragma once
// The network around the edge under test, and the step of a packet's way that one case measures.
//
//   sources 10.0.0.0/9 ── ingress edge ══ transit edge ══ egress edge ── destinations 10.128.0.0/9
//                                          └ function ┘
//
// The edge under test plays one of the three. The others are addresses on an IPv4 underlay. The switch, the frames, the
// check of its output and Open vSwitch's rules are all derived from what is stated here.

#include "base/net.hpp"
#include "dataplane/southbound/path_program.hpp"

#include <array>
#include <cstddef>
#include <string_view>

namespace glocal::bench {

enum class step : std::uint8_t {
  /// Traffic of no service between two attachments, and from an attachment into the overlay.
  local,
  pass,
  /// A service's flows: from a host into NSH, out of NSH to a function, from it into NSH, and out of NSH to a host.
  ingress,
  to_function,
  from_function,
  egress,
  /// As to_function and from_function, where that is a NAT: the MAC addresses at its arms are the paths' tags.
  to_nat,
  from_nat
};

/// What `--role` calls it, and where its packets come from and go.
[[nodiscard]] std::string_view role_of(step what) noexcept;
[[nodiscard]] std::string_view way_of(step what) noexcept;

/// One measurement.
struct case_of {
  std::size_t rules = 0, flows = 0;
  /// Prefix lengths and ports of the rules vary; else all are destination /24s.
  bool mixed = true;
  /// The underlay and the attachments are VLANs of a trunk, and the hosts are spread over so many attachments. A power
  /// of two, or 0.
  std::size_t vlans = 0;
  /// The port is behind, and the table has room for 65,536 flows however many there are.
  bool is_overloaded = false;
  step leg = step::local;
  /// Of the hosts' packets.
  ip_family family = ip_family::v4;

  [[nodiscard]] bool is_chained() const noexcept { return leg != step::local && leg != step::pass; }
  [[nodiscard]] bool enters_function() const noexcept { return leg == step::to_function || leg == step::to_nat; }
  [[nodiscard]] bool leaves_function() const noexcept { return leg == step::from_function || leg == step::from_nat; }
  [[nodiscard]] bool is_at_nat() const noexcept { return leg == step::to_nat || leg == step::from_nat; }
  [[nodiscard]] bool comes_from_overlay() const noexcept { return enters_function() || leg == step::egress; }
  [[nodiscard]] bool goes_to_overlay() const noexcept { return !comes_from_overlay() && leg != step::local; }
};

/// Host-order IPv4 networks of the hosts, and the bits that vary within each.
inline constexpr std::uint32_t source_network = 0x0a00'0000, destination_network = 0x0a80'0000, host_bits = 0x007f'ffff;

/// An IPv4 address or prefix as it is, or its IPv6 twin: a.b.c.d is 2001:db8:aabb:ccdd::1.
[[nodiscard]] ip_address in_family(std::uint32_t address, ip_family family) noexcept;
[[nodiscard]] ip_prefix in_family(const ip_prefix& prefix, ip_family family) noexcept;

/// The edge's ports. `far_port` is the underlay, or for step::local the attachment of the destinations.
inline constexpr dataplane::port_id far_port = 0, in_arm = 1, out_arm = 2, first_attachment = 3;
/// 0 without a trunk, and for the arms of the function, which are devices of their own.
[[nodiscard]] std::uint16_t vlan_of(const case_of& what, dataplane::port_id port) noexcept;
[[nodiscard]] std::size_t attachments_of(const case_of& what) noexcept;
/// The hosts behind the `index`-th attachment: destinations at an egress edge, else sources.
[[nodiscard]] ip_prefix hosts_of(const case_of& what, std::size_t index) noexcept;
/// Where a flow's packets enter the edge, and where they must leave it.
[[nodiscard]] dataplane::port_id port_in(const case_of& what, const five_tuple& flow) noexcept;
[[nodiscard]] dataplane::port_id port_out(const case_of& what, const five_tuple& flow) noexcept;

/// 192.0.2.1, the RLOC of the edge under test, and 192.0.2.254, its router.
inline constexpr std::uint64_t overlay_secret = 0x5ec2'e701'2345'6789;
inline constexpr std::uint32_t own_rloc = 0xc000'0201, underlay_router = 0xc000'02fe;
/// Flows are spread over several paths and edges, so that the packets of a burst are not all treated alike.
inline constexpr std::size_t path_count = 16, neighbour_edges = 4;

struct chain_path {
  std::uint32_t spi = 0;
  /// The edges before and behind the one under test.
  ip_address previous, next;
  /// At a NAT.
  std::uint16_t tag = 0;
};
/// REQUIRES: index < path_count.
[[nodiscard]] chain_path path_at(std::size_t index) noexcept;
[[nodiscard]] inline std::size_t path_index_of(const five_tuple& flow) noexcept {
  return flow.source_port % path_count;
}
/// Traffic of no service goes to the next edge of the first path.
[[nodiscard]] ip_address next_edge_of(const case_of& what, const five_tuple& flow) noexcept;
/// The NSH service index that the step's packets have in the overlay. One function is behind them, except at ingress;
/// one that comes back from the function here has two behind it.
[[nodiscard]] std::uint8_t service_index_of(step what) noexcept;

} // namespace glocal::bench
