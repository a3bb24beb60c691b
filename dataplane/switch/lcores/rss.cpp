#include "dataplane/switch/lcores/rss.hpp"

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/wire/headers.hpp"

#include <array>
#include <cstring>

namespace glocal::dataplane {
namespace {

struct address_pair {
  ip_address source, destination;
  std::uint8_t protocol = 0;
  /// What follows the IP header. IPv6 extension headers are not walked: who sends them meets on the addresses too.
  byte_view payload;
  bool is_fragment = false;
};

/// False when `ip` is too short to have addresses.
bool read_addresses(byte_view ip, address_pair& out) noexcept {
  if (ip.size() < ipv4_header_bytes)
    return false;
  const auto* at = ip.data();
  if (load_u8(at) >> 4 == 4) {
    out.source = ip_address::v4(load_be32(at + 12));
    out.destination = ip_address::v4(load_be32(at + 16));
    out.protocol = load_u8(at + 9);
    out.is_fragment = (load_be16(at + 6) & 0x1fff) != 0;
    out.payload = ip.subspan(std::min(ip.size(), std::size_t{load_u8(at) & 0x0fu} * 4));
    return true;
  }
  if (load_u8(at) >> 4 != 6 || ip.size() < ipv6_header_bytes)
    return false;
  out.source.family = out.destination.family = ip_family::v6;
  std::memcpy(out.source.octets.data(), at + 8, 16);
  std::memcpy(out.destination.octets.data(), at + 24, 16);
  out.protocol = load_u8(at + 6);
  out.payload = ip.subspan(ipv6_header_bytes);
  return true;
}

/// The packet an ICMP error quotes, empty when it is none.
byte_view quoted(const address_pair& of) noexcept {
  if (of.is_fragment || of.payload.size() < icmp_header_bytes)
    return {};
  const auto type = load_u8(of.payload.data());
  const bool is_error =
      of.protocol == ip_protocol::icmp
          ? type == icmp_type::unreachable || type == icmp_type::time_exceeded || type == icmp_type::parameter_problem
          : of.protocol == ip_protocol::icmp6 && type >= icmp_type::v6_first_error && type <= icmp_type::v6_last_error;
  return is_error ? of.payload.subspan(icmp_header_bytes) : byte_view{};
}

/// The inner packet of an overlay one, empty when it is none or can't be read.
byte_view carried(const address_pair& of) noexcept {
  if (of.protocol != ip_protocol::udp || of.is_fragment || of.payload.size() <= udp_header_bytes ||
      !is_overlay_port(load_be16(of.payload.data() + 2)))
    return {};
  const auto message = of.payload.subspan(udp_header_bytes);
  constexpr std::uint8_t gpe = 0x04; // RFC 9305 section 3: the P bit
  const auto read = ((load_u8(message.data()) & gpe) != 0 ? lisp_gpe_nsh() : lisp()).read(message);
  return read ? message.subspan(read->header_bytes) : byte_view{};
}

} // namespace

std::size_t lcore_spread::owner_of(const ip_address& one, const ip_address& other) const noexcept {
  std::array<std::uint64_t, 2> a, b;
  std::memcpy(a.data(), one.octets.data(), sizeof a);
  std::memcpy(b.data(), other.octets.data(), sizeof b);
  // Sum and difference do not tell the order, and pairs of one difference apart by their sum.
  auto mixed = seed_;
  for (std::size_t i = 0; i < a.size(); ++i) {
    const auto product =
        static_cast<unsigned __int128>((a[i] ^ b[i]) + mixed) * ((a[i] + b[i]) ^ 0x9e37'79b9'7f4a'7c15u);
    mixed ^= static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
  }
  mixed *= 0xbf58'476d'1ce4'e5b9u;
  return static_cast<std::size_t>((mixed >> 32) * lcores_ >> 32);
}

std::size_t lcore_spread::owner_of(byte_view frame, port_kind by) const noexcept {
  if (lcores_ == 1 || frame.size() < ethernet_header_bytes + vlan_tag_bytes)
    return 0;
  std::size_t l3 = ethernet_header_bytes;
  auto type = load_be16(frame.data() + 12);
  if (type == ethertype::vlan) {
    type = load_be16(frame.data() + 16);
    l3 += vlan_tag_bytes;
  }
  const auto ip = frame.subspan(l3);
  if (type == ethertype::arp)
    return ip.size() < arp_message_bytes ? 0 : everyone;
  address_pair of;
  if ((type != ethertype::ipv4 && type != ethertype::ipv6) || !read_addresses(ip, of))
    return 0;
  if (of.protocol == ip_protocol::icmp6 && !of.payload.empty() &&
      (load_u8(of.payload.data()) == icmp_type::neighbour_solicitation ||
       load_u8(of.payload.data()) == icmp_type::neighbour_advertisement))
    return everyone;
  // The first lcore answers ARP and ND, so it has to know who the gateway is.
  if (of.destination.is_multicast() && (of.protocol == vrrp_protocol || of.protocol == ip_protocol::icmp6))
    return 0;
  address_pair inner;
  const bool is_underlay = by == port_kind::underlay;
  const bool is_carried = is_underlay && read_addresses(carried(of), inner);
  if (is_carried)
    of = inner;
  if (read_addresses(quoted(of), inner)) {
    of = inner;
    if (is_underlay && !is_carried && read_addresses(carried(of), inner)) // the underlay's word about an overlay packet
      of = inner;
  }
  return owner_of(of.source, of.destination);
}

rss_stage::rss_stage(const lcore_spread& spread, std::function<void(std::size_t)> wake)
    : spread_{spread}, wake_{std::move(wake)}, rings_(spread.lcores() * spread.lcores()), turns_(spread.lcores()) {
  for (std::size_t i = 0; i < rings_.size(); ++i)
    if (i / spread.lcores() != i % spread.lcores())
      rings_[i] = std::make_unique<spsc_ring<packet>>(ring_frames);
}

void rss_stage::hand_over(std::size_t from, std::size_t to, const packet& frame, tx_sink& buffers,
                          counters& counted) noexcept {
  if (ring(from, to).push(packet{frame}))
    return;
  counted.drops[static_cast<std::size_t>(drop_reason::rss_ring_full)].add();
  buffers.release(frame);
}

std::size_t rss_stage::sort(std::size_t here, std::span<packet> burst, const port_table& ports, tx_sink& buffers,
                            counters& counted) noexcept {
  const auto lcores = spread_.lcores();
  if (lcores == 1)
    return burst.size();
  std::size_t own = 0;
  std::array<bool, max_lcores> has_news{};
  for (const auto& frame : burst) {
    const auto owner = spread_.owner_of(frame.view(), ports.find(frame.in_port));
    if (owner == lcore_spread::everyone) {
      for (std::size_t to = 0; to < lcores; ++to)
        if (packet copy; to != here && buffers.allocate(copy)) {
          if (!copy.set_length(frame.length)) {
            buffers.release(copy);
            break;
          }
          std::memcpy(copy.data, frame.data, frame.length);
          copy.in_port = frame.in_port;
          hand_over(here, to, copy, buffers, counted);
          has_news[to] = true;
        }
      burst[own++] = frame;
    } else if (owner == here)
      burst[own++] = frame;
    else {
      hand_over(here, owner, frame, buffers, counted);
      has_news[owner] = true;
    }
  }
  for (std::size_t to = 0; to < lcores; ++to)
    if (has_news[to] && ring(here, to).disarm())
      wake_(to);
  return own;
}

std::size_t rss_stage::take(std::size_t here, std::span<packet> out) noexcept {
  std::size_t count = 0;
  auto& from = turns_[here].from;
  for (auto left = spread_.lcores(); left > 0 && count < out.size(); --left) {
    while (from != here && count < out.size() && ring(from, here).pop(out[count]))
      ++count;
    if (++from == spread_.lcores())
      from = 0;
  }
  return count;
}

void rss_stage::arm(std::size_t here) noexcept {
  for (std::size_t from = 0; from < spread_.lcores(); ++from)
    if (from != here)
      ring(from, here).arm();
}

bool rss_stage::is_empty(std::size_t here) const noexcept {
  for (std::size_t from = 0; from < spread_.lcores(); ++from)
    if (from != here && !ring(from, here).empty())
      return false;
  return true;
}

} // namespace glocal::dataplane
