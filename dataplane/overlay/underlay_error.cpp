#include "dataplane/overlay/underlay_error.hpp"

#include "dataplane/wire/checksum.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::dataplane {

std::optional<underlay_error> read_underlay_error(byte_view frame, const parsed_packet& parsed) noexcept {
  // Its tuple is that of the quoted packet, reversed.
  if (!parsed.is_icmp_error || parsed.is_fragment || parsed.tuple.protocol != ip_protocol::udp ||
      !is_overlay_port(parsed.tuple.source_port))
    return std::nullopt;
  const auto *ip = frame.data() + parsed.l3_offset, *message = frame.data() + parsed.l4_offset;
  const bool is_v4 = parsed.kind == packet_kind::ipv4;
  const auto what = icmp_error_of(parsed);
  if (!what)
    return std::nullopt;
  underlay_error out{*what, {}, parsed.tuple.source, is_v4 ? load_be16(message + 6) : load_be32(message + 4)};
  out.router.family = out.rloc.family;
  std::memcpy(out.router.octets.data(), ip + (is_v4 ? 12 : 8), is_v4 ? 4 : 16);
  return out;
}

std::optional<quoted_packet> unquote(packet& frame, parsed_packet& parsed) noexcept {
  // The packet is made whole with zeros, so that it is read by the code that reads all others.
  const bool is_v4 = parsed.kind == packet_kind::ipv4;
  const std::size_t quoted = parsed.payload_length;
  frame.trim_front(parsed.payload_offset - ethernet_header_bytes);
  write_ethernet(frame.data, {}, {}, parsed.ethertype);
  auto* ip = frame.data + ethernet_header_bytes;
  const std::size_t whole = is_v4 ? load_be16(ip + 2) : ipv6_header_bytes + load_be16(ip + 4);
  if (!frame.set_length(ethernet_header_bytes + whole))
    return std::nullopt;
  const auto missing = whole - std::min(whole, quoted);
  std::fill_n(ip + whole - missing, missing, std::byte{});
  if (is_v4) { // some routers quote it with the TTL that they made
    store_be16(ip + 10, 0);
    store_be16(ip + 10, internet_checksum({ip, ipv4_header_bytes}));
  }
  quoted_packet out;
  if (parse(frame.view(), parsed) || !is_overlay(parsed))
    return std::nullopt;
  store_be16(frame.data + parsed.l4_offset + 6, 0); // the UDP checksum is of bytes that were not quoted
  if (decapsulate(frame, parsed, out.header) || parse(frame.view(), parsed))
    return std::nullopt;
  constexpr std::size_t least_of_l4 = 8;
  if (parsed.ip_total_length < missing + parsed.l4_offset - parsed.l3_offset + least_of_l4)
    return std::nullopt;
  out.outer_bytes = static_cast<std::uint32_t>(whole - parsed.ip_total_length);
  parsed.ip_total_length -= static_cast<std::uint32_t>(missing);
  return out;
}

ip_address speaking_for(const ip_address& router, ip_family family) noexcept {
  if (router.family == family)
    return router;
  if (family == ip_family::v4)
    return ip_address::v4(0xc000'0008); // 192.0.0.8
  ip_address out;
  out.family = ip_family::v6;
  out.octets = {0, 0x64, 0xff, 0x9b}; // 64:ff9b::/96
  std::copy_n(router.octets.begin(), 4, out.octets.begin() + 12);
  return out;
}

} // namespace glocal::dataplane
