#include "dataplane/wire/icmp_error.hpp"

#include "dataplane/wire/build.hpp"
#include "dataplane/wire/checksum.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

constexpr std::size_t v4_error_bytes = 576, v6_error_bytes = 1280;

/// RFC 792 and RFC 4443 section 3.
constexpr std::uint16_t v4_fragmentation_needed = 0x0304, v4_time_exceeded = 0x0b00, v6_packet_too_big = 0x0200,
                        v6_time_exceeded = 0x0300;

std::uint16_t type_and_code(icmp_error what, bool is_v4) noexcept {
  switch (what) {
  case icmp_error::packet_too_big: return is_v4 ? v4_fragmentation_needed : v6_packet_too_big;
  case icmp_error::time_exceeded: return is_v4 ? v4_time_exceeded : v6_time_exceeded;
  case icmp_error::no_route: return is_v4 ? 0x0300 : 0x0100;
  case icmp_error::no_host: return is_v4 ? 0x0301 : 0x0103;
  case icmp_error::prohibited: return is_v4 ? 0x030d : 0x0101;
  case icmp_error::no_port: break;
  }
  return is_v4 ? 0x0303 : 0x0104;
}

} // namespace

std::optional<icmp_error> icmp_error_of(const parsed_packet& parsed) noexcept {
  const bool is_v4 = parsed.kind == packet_kind::ipv4;
  const auto said = parsed.icmp_type << 8 | parsed.icmp_code;
  if (said == (is_v4 ? v4_fragmentation_needed : v6_packet_too_big))
    return icmp_error::packet_too_big;
  if (said == (is_v4 ? v4_time_exceeded : v6_time_exceeded))
    return icmp_error::time_exceeded;
  return std::nullopt;
}

bool may_be_reported(const parsed_packet& about) noexcept {
  return about.is_ip() && about.fragment_offset == 0 && !about.is_icmp_error && (!about.is_icmp() || about.is_echo()) &&
         !about.tuple.destination.is_multicast() && !is_martian_source(about.tuple.source);
}

drop_verdict write_icmp_error(packet& frame, const parsed_packet& about, icmp_error what, std::uint16_t mtu,
                              const ip_address& from) noexcept {
  const bool is_v4 = about.kind == packet_kind::ipv4;
  const auto ip_bytes = is_v4 ? ipv4_header_bytes : ipv6_header_bytes;
  const auto most = (is_v4 ? v4_error_bytes : v6_error_bytes) - ip_bytes - icmp_header_bytes;
  const auto quoted = std::min<std::size_t>(about.ip_total_length, most);
  (void)frame.set_length(about.l3_offset + quoted); // only shorter
  frame.trim_front(about.l3_offset);
  auto* at = frame.prepend(ethernet_header_bytes + ip_bytes + icmp_header_bytes);
  if (at == nullptr)
    return drop_reason::no_headroom;
  write_ethernet(at, {}, {}, is_v4 ? ethertype::ipv4 : ethertype::ipv6);
  at += ethernet_header_bytes;
  const auto message_bytes = icmp_header_bytes + quoted;
  const auto protocol = is_v4 ? ip_protocol::icmp : ip_protocol::icmp6;
  at += write_ip(at, {.source = from,
                      .destination = about.tuple.source,
                      .protocol = protocol,
                      .payload_length = static_cast<std::uint16_t>(message_bytes)});
  const bool is_too_big = what == icmp_error::packet_too_big;
  store_be16(at, type_and_code(what, is_v4));
  store_be16(at + 2, 0);
  store_be32(at + 4, is_too_big ? mtu : 0u); // IPv4 has the MTU in the low half (RFC 1191)
  const byte_view message{at, message_bytes};
  store_be16(at + 2,
             is_v4 ? internet_checksum(message) : l4_checksum(message, from, about.tuple.source, ip_protocol::icmp6));
  return {};
}

} // namespace glocal::dataplane
