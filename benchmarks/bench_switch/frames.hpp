#pragma once
// The frames that enter the edge in one case, and the check of those that leave it.

#include "base/bytes.hpp"
#include "benchmarks/bench_switch/network.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace glocal::bench {

/// What carries NSH between edges: our LISP-GPE, or VXLAN-GPE for Open vSwitch, which has no working LISP.
enum class tunnel_format : std::uint8_t { glocal, vxlan_gpe };
inline constexpr std::uint16_t vxlan_gpe_port = 4790;

/// One UDP frame for each flow, addressed to `dataplane::testing::edge_mac`, or by a NAT to its path's tag.
/// @param frame_bytes of the host's frame with its checksum, without tag and tunnel. IPv6 needs at least 66.
[[nodiscard]] std::vector<bytes> frames_of(const case_of& what, const std::vector<five_tuple>& flows,
                                           std::size_t frame_bytes, tunnel_format format = tunnel_format::glocal);

/// Without its VLAN tag, which the port adds.
struct sent_frame {
  dataplane::port_id port = dataplane::no_port;
  bytes data;
};

/// Compares what the switch made of frames_of() with what it should have: one frame for each flow, in any order, with
/// the right port, MAC addresses, RLOCs, path and service index, and the host's packet unchanged but for its TTL.
/// @return the first difference, in words; nothing when there is none.
[[nodiscard]] std::optional<std::string> find_fault(const case_of& what, std::vector<five_tuple> flows,
                                                    std::size_t frame_bytes, std::span<const sent_frame> sent);

} // namespace glocal::bench
