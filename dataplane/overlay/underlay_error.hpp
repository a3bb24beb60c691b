#pragma once
// What a router of the underlay says about an overlay packet goes to the RLOC that sent it. It is the inner packet's
// source that can do something about it, and so the edge has to pass it on (RFC 2003 section 4, RFC 2473 section 8).
//
// Threading: pure functions.

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/wire/icmp_error.hpp"

#include <optional>

namespace glocal::dataplane {

struct underlay_error {
  icmp_error what = icmp_error::packet_too_big;
  /// Who says it, and where the packet was going.
  ip_address router, rloc;
  /// Of packet_too_big: bytes of outer packet that fit.
  std::uint32_t mtu = 0;
};

/// Nothing unless `frame` says "packet too big" or "out of hops" about an overlay packet.
[[nodiscard]] std::optional<underlay_error> read_underlay_error(byte_view frame, const parsed_packet& parsed) noexcept;

struct quoted_packet {
  overlay_header header;
  /// Of the headers around it.
  std::uint32_t outer_bytes = 0;
};

/// Makes of the error in `frame` the inner packet that it quotes, as decapsulate() would, and parses that; its
/// `ip_total_length` is as much as was quoted. Nothing when the quotation ends before the inner ports, as it does where
/// a router quotes the eight bytes of RFC 792; `frame` and `parsed` are of no meaning then.
/// REQUIRES: read_underlay_error(frame, parsed).
[[nodiscard]] std::optional<quoted_packet> unquote(packet& frame, parsed_packet& parsed) noexcept;

/// For an error about a packet of `family`: the router's own address, or one that stands for it in the other version of
/// IP (RFC 6052 section 2.1, RFC 7600 section 4.8).
[[nodiscard]] ip_address speaking_for(const ip_address& router, ip_family family) noexcept;

} // namespace glocal::dataplane
