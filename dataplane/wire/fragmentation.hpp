#pragma once
// An IPv4 packet that is too long for its way, and does not forbid it, goes on in pieces (RFC 791 section 3.2, RFC 1812
// section 5.2.6): its source expects no "fragmentation needed", and would send the same again.
//
// Threading: pure functions.

#include "dataplane/wire/packet.hpp"
#include "dataplane/wire/parse.hpp"

namespace glocal::dataplane {

[[nodiscard]] inline bool may_be_split(const parsed_packet& parsed, std::size_t mtu) noexcept {
  constexpr std::size_t least_mtu = 68; // RFC 791
  return parsed.kind == packet_kind::ipv4 && !parsed.dont_fragment && mtu >= least_mtu;
}

/// Leaves in `frame` a fragment of at most `mtu` bytes, and makes another of what follows in the empty buffer `rest`.
/// Both descriptions keep the packet's tuple; they have the fragments' lengths and places, and no TCP flags.
/// REQUIRES: may_be_split(parsed, mtu), `parsed` is of `frame` and longer than `mtu`.
/// @return no_buffer, and no change, when `rest` is too small.
[[nodiscard]] drop_verdict split_ipv4(packet& frame, parsed_packet& parsed, std::size_t mtu, packet& rest,
                                      parsed_packet& rest_parsed) noexcept;

} // namespace glocal::dataplane
