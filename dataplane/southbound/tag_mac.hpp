#pragma once
// A path's tag (path_hop::vlan) as a MAC address, for a function whose kernel routes: it then needs no 802.1Q. The
// function has a macvlan for each tag on each arm, and that device's next hop is the edge's address for the tag.
// The tags above max_path_vlan share the macvlans of tag 0, and the function tells them by the frame's source.
//
// All arms use the same addresses, as each is a link of its own. Threading: pure functions.

#include "base/bytes.hpp"
#include "dataplane/southbound/path_program.hpp"

namespace glocal::dataplane {

enum class arm_end : std::uint8_t { function, edge };

/// Locally administered. REQUIRES: tag <= max_nat_tag.
[[nodiscard]] inline mac_address mac_of_tag(arm_end end, std::uint16_t tag) noexcept {
  if (end == arm_end::function && tag > max_path_vlan)
    tag = 0;
  // In the two words that it is read as: to read what was just written in smaller parts stalls the processor.
  mac_address out;
  auto* octets = reinterpret_cast<std::byte*>(out.octets.data());
  store_be32(octets, 0x0267'7000U | tag >> 8);
  store_be16(octets + 4, static_cast<std::uint16_t>(static_cast<unsigned>(end) << 8 | (tag & 0xffU)));
  return out;
}

/// Of a frame that the edge sends to the function with this tag, or none. @param own the address of its arm.
[[nodiscard]] inline mac_address source_for_tag(std::uint16_t tag, const mac_address& own) noexcept {
  return tag > max_path_vlan ? mac_of_tag(arm_end::edge, tag) : own;
}

/// 0 when the address stands for no tag at that end.
[[nodiscard]] inline std::uint16_t tag_of_mac(arm_end end, const mac_address& address) noexcept {
  const auto tag = static_cast<std::uint16_t>(address.octets[3] << 8 | address.octets[5]);
  return tag <= max_nat_tag && address == mac_of_tag(end, tag) ? tag : std::uint16_t{0};
}

} // namespace glocal::dataplane
