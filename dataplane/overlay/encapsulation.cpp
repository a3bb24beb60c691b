#include "dataplane/overlay/encapsulation.hpp"

#include "dataplane/overlay/lisp_header.hpp"
#include "dataplane/wire/checksum.hpp"

#include <algorithm>
#include <bit>

namespace glocal::dataplane {
namespace {

/// RFC 6335 section 6: the dynamic ports, which nobody listens on.
constexpr std::uint16_t first_entropy_port = 49152, entropy_mask = 0x3fff;

constexpr std::size_t outer_ip = ethernet_header_bytes;

/// Completes the copied outer IP header: length, and what is taken over from the inner packet (RFC 9300 section 5.3).
void finish_outer_ip(std::byte* ip, const tunnel& through, std::size_t ip_bytes, const inner_packet& inner) noexcept {
  if (through.local.is_v4()) {
    store_u8(ip + 1, inner.traffic_class);
    store_be16(ip + 2, static_cast<std::uint16_t>(ip_bytes));
    store_u8(ip + 8, static_cast<std::uint8_t>(inner.ttl));
    if (through.offloads_checksum)
      return;
    // Not from the header: to read back what was just written in other widths waits until its line has come.
    const std::uint64_t sum = through.outer_sum + std::uint64_t{inner.ttl} * 256 + inner.traffic_class + ip_bytes;
    store_be16(ip + 10, checksum_fold(sum));
  } else {
    store_be32(ip, 0x60000000u | std::uint32_t{inner.traffic_class} << 20);
    store_be16(ip + 4, static_cast<std::uint16_t>(ip_bytes - ipv6_header_bytes));
    store_u8(ip + 7, static_cast<std::uint8_t>(inner.ttl));
  }
}

/// Of what stands side by side in a packet: addresses, both ports, and the protocol.
std::uint32_t hash_of_flow(std::uint64_t addresses, std::uint32_t ports, std::uint8_t protocol) noexcept {
  // Odd constants with as many ones as zeros, so that each bit reaches the upper half.
  constexpr std::uint64_t of_addresses = 0x9e37'79b9'7f4a'7c15, of_the_rest = 0xc2b2'ae3d'27d4'eb4f;
  auto mixed = addresses * of_addresses ^ (ports | std::uint64_t{protocol} << 32) * of_the_rest;
  mixed = (mixed ^ mixed >> 32) * of_addresses;
  return static_cast<std::uint32_t>(mixed >> 32);
}

/// Both IPv6 addresses in one word.
std::uint64_t folded(const std::array<std::uint64_t, 2>& source,
                     const std::array<std::uint64_t, 2>& destination) noexcept {
  return (source[0] ^ std::rotl(source[1], 16)) + std::rotl(destination[0] ^ destination[1], 32);
}

struct inner_ip {
  std::uint8_t ttl, ecn;
};

/// What decapsulation must compare of an inner header not parsed yet.
expected<inner_ip, drop_reason> peek(byte_view ip, packet_kind kind) noexcept {
  const bool is_v4 = kind == packet_kind::ipv4;
  if (ip.size() < (is_v4 ? ipv4_header_bytes : ipv6_header_bytes))
    return unexpected{drop_reason::truncated_ip};
  if (load_u8(ip.data()) >> 4 != (is_v4 ? 4 : 6))
    return unexpected{drop_reason::bad_ip_version};
  if (is_v4)
    return inner_ip{load_u8(ip.data() + 8), static_cast<std::uint8_t>(load_u8(ip.data() + 1) & 3)};
  return inner_ip{load_u8(ip.data() + 7), static_cast<std::uint8_t>(load_u8(ip.data() + 1) >> 4 & 3)};
}

/// RFC 6040 section 4.2, figure 4: the ECN field the decapsulated packet gets; nothing when it must be dropped.
std::optional<std::uint8_t> merged_ecn(std::uint8_t inner, std::uint8_t outer) noexcept {
  if (outer == ecn::ce)
    return inner == ecn::not_ect ? std::optional<std::uint8_t>{} : ecn::ce;
  if (outer == ecn::ect1 && inner == ecn::ect0)
    return ecn::ect1;
  return inner;
}

} // namespace

void tunnel::set_next_hop(const mac_address& next_hop, const mac_address& own) noexcept {
  set_ethernet_addresses(outer.data(), next_hop, own);
}

tunnel make_tunnel(const encapsulation& format, const ip_address& local, const ip_address& remote,
                   const mac_address& next_hop, const mac_address& own_mac, port_id out_port,
                   std::uint16_t mtu) noexcept {
  tunnel out;
  out.format = &format;
  out.local = local;
  out.remote = remote;
  out.out_port = out_port;
  out.mtu = mtu;
  out.has_udp_checksum = !local.is_v4() && &format != &lisp();
  auto* at = out.outer.data();
  write_ethernet(at, next_hop, own_mac, local.is_v4() ? ethertype::ipv4 : ethertype::ipv6);
  at += ethernet_header_bytes;
  auto* ip = at;
  at += write_ip(at, {local, remote, ip_protocol::udp});
  if (local.is_v4()) {
    for (const auto varying : {1, 2, 3, 8, 10, 11}) // traffic class, length, TTL, checksum
      ip[varying] = {};
    out.outer_sum = static_cast<std::uint16_t>(~internet_checksum({ip, ipv4_header_bytes}));
  }
  write_udp(at, 0, format.port(), 0, 0);
  at += udp_header_bytes;
  out.outer_bytes = static_cast<std::uint8_t>(at - out.outer.data());
  return out;
}

std::size_t room_for_inner(const tunnel& through, const overlay_header& header) noexcept {
  const auto shim_bytes = through.format->header_bytes(header);
  const auto added = through.outer_bytes + shim_bytes - outer_ip;
  return shim_bytes == 0 || added > through.mtu ? 0 : through.mtu - added;
}

inner_packet inner_packet::of(const parsed_packet& parsed) noexcept {
  const auto& tuple = parsed.tuple;
  const auto source = tuple.source.words(), destination = tuple.destination.words();
  const auto addresses =
      parsed.kind == packet_kind::ipv4 ? source[0] | destination[0] << 32 : folded(source, destination);
  const std::uint32_t ports =
      __builtin_bswap16(tuple.source_port) | std::uint32_t{__builtin_bswap16(tuple.destination_port)} << 16;
  return {parsed.l3_offset,
          parsed.kind,
          static_cast<std::uint8_t>(parsed.dscp << 2 | parsed.ecn),
          parsed.ttl,
          parsed.ip_total_length,
          hash_of_flow(addresses, ports, tuple.protocol)};
}

inner_packet inner_packet::of(simple_packet_v6 ip) noexcept {
  const auto addresses = folded(ip.source_address().words(), ip.destination_address().words());
  return {ethernet_header_bytes, packet_kind::ipv6,
          ip.traffic_class(),    ip.ttl(),
          ip.ip_bytes(),         hash_of_flow(addresses, load_native<std::uint32_t>(ip.ports()), ip.protocol())};
}

inner_packet inner_packet::of(simple_packet ip) noexcept {
  return {
      ethernet_header_bytes,
      packet_kind::ipv4,
      ip.traffic_class(),
      ip.ttl(),
      ip.ip_bytes(),
      hash_of_flow(load_native<std::uint64_t>(ip.addresses()), load_native<std::uint32_t>(ip.ports()), ip.protocol())};
}

drop_verdict encapsulate(packet& frame, const tunnel& through, const overlay_header& header,
                         const inner_packet& inner) noexcept {
  const auto shim_bytes = through.format->header_bytes(header);
  if (shim_bytes == 0)
    return drop_reason::encapsulation_no_nsh;
  const std::size_t added = through.outer_bytes + shim_bytes;
  const std::size_t ip_bytes = added - outer_ip + inner.ip_total_length;
  if (ip_bytes > through.mtu)
    return drop_reason::mtu_exceeded;
  if (added > std::size_t{frame.headroom} + inner.l3_offset)
    return drop_reason::no_headroom;

  // What Ethernet padded stays behind: the frame only gets shorter here, so there is room.
  (void)frame.set_length(inner.l3_offset + inner.ip_total_length);
  frame.trim_front(inner.l3_offset);
  auto* at = frame.prepend(added);
  // A copy of constant size is a few moves; of variable size, a slow string instruction.
  if (through.local.is_v4())
    std::memcpy(at, through.outer.data(), tunnel::v4_outer_bytes);
  else
    std::memcpy(at, through.outer.data(), tunnel::v6_outer_bytes);
  finish_outer_ip(at + outer_ip, through, ip_bytes, inner);
  auto* udp = at + through.outer_bytes - udp_header_bytes;
  store_be16(udp, static_cast<std::uint16_t>(first_entropy_port | (inner.flow_hash & entropy_mask)));
  store_be16(udp + 4, static_cast<std::uint16_t>(frame.length - static_cast<std::size_t>(udp - at)));
  through.format->write(at + through.outer_bytes, header, inner.kind);
  if (through.has_udp_checksum) {
    const auto sum = l4_checksum({udp, at + frame.length}, through.local, through.remote, ip_protocol::udp);
    store_be16(udp + 6, sum == 0 ? 0xffff : sum); // RFC 768: 0 is "none"
  }
  return {};
}

bool is_overlay(const parsed_packet& outer) noexcept {
  return outer.is_ip() && !outer.is_icmp_error && outer.tuple.protocol == ip_protocol::udp &&
         is_overlay_port(outer.tuple.destination_port);
}

expected<encapsulation::contents, drop_reason> read_overlay_header(const std::byte* ip, packet_kind outer,
                                                                   byte_view datagram) noexcept {
  const auto payload = datagram.subspan(udp_header_bytes);
  if (payload.empty())
    return unexpected{drop_reason::bad_lisp_header};
  if ((load_u8(payload.data()) & lisp_flag::gpe) == 0 && load_be16(datagram.data() + 2) == vxlan_gpe_port)
    return unexpected{drop_reason::bad_gpe_protocol}; // without the P bit it would carry Ethernet
  if ((load_u8(payload.data()) & lisp_flag::gpe) == 0)
    return lisp().read(payload);
  // Of plain LISP and over IPv4 it need not be verified, and 0 has to be accepted (RFC 9300 section 5.3).
  if (outer == packet_kind::ipv6 && load_be16(datagram.data() + 6) != 0) {
    const auto pseudo_header = checksum_add({ip + 8, 32}, ip_protocol::udp + datagram.size());
    if (checksum_fold(checksum_add(datagram, pseudo_header)) != 0)
      return unexpected{drop_reason::bad_udp_checksum};
  }
  return lisp_gpe_nsh().read(payload);
}

drop_verdict decapsulate(packet& frame, const parsed_packet& outer, overlay_header& header) noexcept {
  const auto payload = frame.view().subspan(outer.payload_offset, outer.payload_length);
  const auto read = read_overlay_header(frame.data + outer.l3_offset, outer.kind,
                                        frame.view().subspan(outer.l4_offset, udp_header_bytes + payload.size()));
  if (!read)
    return read.error();
  const auto inner = peek(payload.subspan(read->header_bytes), read->inner);
  if (!inner)
    return inner.error();
  const auto ecn = merged_ecn(inner->ecn, outer.ecn);
  if (!ecn)
    return drop_reason::congestion_not_ecn;

  header = read->header;
  strip_outer_headers(frame, std::size_t{outer.payload_offset} + read->header_bytes,
                      payload.size() - read->header_bytes, read->inner);
  set_ethernet_addresses(frame.data, {}, {});
  auto* ip = frame.data + ethernet_header_bytes;
  if (outer.ttl < inner->ttl)
    set_ttl(ip, read->inner, outer.ttl);
  if (*ecn != inner->ecn)
    set_ecn(ip, read->inner, *ecn);
  return {};
}

} // namespace glocal::dataplane
