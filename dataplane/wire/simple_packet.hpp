#pragma once
// The packet most traffic consists of, read in one go: untagged Ethernet, IPv4 or IPv6 without options, extension
// headers or fragments, TCP or UDP, whole and with a right header checksum.
//
// What is not read here is not wrong: parse() says what it is. What is read here, parse() reads alike (wire/parse_fuzz
// holds them against each other). Threading: pure functions.

#include "base/bytes.hpp"
#include "base/net.hpp"
#include "dataplane/wire/headers.hpp"
#include "dataplane/wire/parse.hpp"

namespace glocal::dataplane {

/// Its values, in host order, are read from the frame when they are asked for: a frame that was just looked at is in
/// the first cache, and what is not written down need not be. Valid while the frame stays where it is and as it is.
class simple_packet {
public:
  static constexpr packet_kind kind = packet_kind::ipv4;

  /// REQUIRES: is_simple() of the frame.
  explicit simple_packet(const std::byte* frame) noexcept : ip_{frame + ethernet_header_bytes} {}

  [[nodiscard]] std::uint32_t source() const noexcept { return load_be32(ip_ + 12); }
  [[nodiscard]] std::uint32_t destination() const noexcept { return load_be32(ip_ + 16); }
  [[nodiscard]] ip_address source_address() const noexcept { return ip_address::v4(source()); }
  [[nodiscard]] ip_address destination_address() const noexcept { return ip_address::v4(destination()); }
  /// Their first 16 bits.
  [[nodiscard]] std::uint16_t source_head() const noexcept { return load_be16(ip_ + 12); }
  [[nodiscard]] std::uint16_t destination_head() const noexcept { return load_be16(ip_ + 16); }
  [[nodiscard]] std::uint16_t source_port() const noexcept { return load_be16(ip_ + ipv4_header_bytes); }
  [[nodiscard]] std::uint16_t destination_port() const noexcept { return load_be16(ip_ + ipv4_header_bytes + 2); }
  [[nodiscard]] std::uint16_t ip_bytes() const noexcept { return load_be16(ip_ + 2); }
  /// ip_protocol::tcp or ip_protocol::udp.
  [[nodiscard]] std::uint8_t protocol() const noexcept { return load_u8(ip_ + 9); }
  [[nodiscard]] std::uint8_t traffic_class() const noexcept { return load_u8(ip_ + 1); }
  [[nodiscard]] std::uint8_t ttl() const noexcept { return load_u8(ip_ + 8); }
  /// tcp_flag; 0 unless TCP.
  [[nodiscard]] std::uint8_t tcp_flags() const noexcept {
    return protocol() == ip_protocol::tcp ? load_u8(ip_ + ipv4_header_bytes + 13) : std::uint8_t{0};
  }
  /// As it stands in the frame.
  [[nodiscard]] std::uint32_t wire_destination() const noexcept { return load_native<std::uint32_t>(ip_ + 16); }
  /// Both addresses, and both ports, as they stand in the frame.
  [[nodiscard]] const std::byte* addresses() const noexcept { return ip_ + 12; }
  [[nodiscard]] const std::byte* header() const noexcept { return ip_; }
  [[nodiscard]] const std::byte* ports() const noexcept { return ip_ + ipv4_header_bytes; }

  /// REQUIRES: ttl > 1.
  static void decrement_ttl(std::byte* frame) noexcept;

private:
  const std::byte* ip_;
};

/// The same of IPv6.
class simple_packet_v6 {
public:
  static constexpr packet_kind kind = packet_kind::ipv6;

  /// REQUIRES: is_simple_v6() of the frame.
  explicit simple_packet_v6(const std::byte* frame) noexcept : ip_{frame + ethernet_header_bytes} {}

  [[nodiscard]] ip_address source_address() const noexcept { return address_at(ip_ + 8); }
  [[nodiscard]] ip_address destination_address() const noexcept { return address_at(ip_ + 24); }
  [[nodiscard]] std::uint16_t destination_port() const noexcept { return load_be16(ports() + 2); }
  [[nodiscard]] std::uint32_t ip_bytes() const noexcept {
    return std::uint32_t{ipv6_header_bytes} + load_be16(ip_ + 4);
  }
  [[nodiscard]] std::uint8_t protocol() const noexcept { return load_u8(ip_ + 6); }
  [[nodiscard]] std::uint8_t traffic_class() const noexcept { return static_cast<std::uint8_t>(load_be16(ip_) >> 4); }
  [[nodiscard]] std::uint8_t ttl() const noexcept { return load_u8(ip_ + 7); }
  [[nodiscard]] std::uint8_t tcp_flags() const noexcept {
    return protocol() == ip_protocol::tcp ? load_u8(ports() + 13) : std::uint8_t{0};
  }
  [[nodiscard]] const std::byte* addresses() const noexcept { return ip_ + 8; }
  [[nodiscard]] const std::byte* header() const noexcept { return ip_; }
  [[nodiscard]] const std::byte* ports() const noexcept { return ip_ + ipv6_header_bytes; }

  static void decrement_ttl(std::byte* frame) noexcept {
    store_u8(frame + ethernet_header_bytes + 7, static_cast<std::uint8_t>(simple_packet_v6{frame}.ttl() - 1));
  }

private:
  [[nodiscard]] static ip_address address_at(const std::byte* at) noexcept {
    ip_address out{.family = ip_family::v6};
    std::memcpy(out.octets.data(), at, out.octets.size());
    return out;
  }

  const std::byte* ip_;
};

/// Whether it is TCP or UDP with lengths that can be. @param spare its bytes beyond the first 8, which are there.
[[nodiscard]] inline bool is_simple_l4(std::uint8_t protocol, const std::byte* l4, std::uint32_t spare) noexcept {
  if (protocol == ip_protocol::udp)
    return load_be16(l4 + 4) - std::uint32_t{udp_header_bytes} <= spare;
  constexpr std::uint32_t least_spare = tcp_header_bytes - udp_header_bytes;
  if (protocol != ip_protocol::tcp || spare < least_spare)
    return false;
  const auto header_bytes = std::uint32_t{load_u8(l4 + 12)} >> 4 << 2;
  return header_bytes >= tcp_header_bytes && header_bytes <= spare + udp_header_bytes;
}

/// Of a packet without its Ethernet header. Cost: 35 instructions.
[[nodiscard]] inline bool is_simple_ipv4(byte_view l3) noexcept {
  constexpr std::uint32_t least_bytes = ipv4_header_bytes + udp_header_bytes;
  if (l3.size() < least_bytes)
    return false;
  const auto* ip = l3.data();
  // Version and header length; then "more fragments" and the offset of this one.
  constexpr std::uint64_t without_options = 0x45, of_these = 0xff3f'0000'0000'00ff; // little-endian
  if ((load_native<std::uint64_t>(ip) & of_these) != without_options)
    return false;
  // The sum of 16-bit words in any byte order (RFC 1071 section 2), and so of wider ones: 2^16 is 1 modulo 0xffff, and
  // so is what is carried out of 64 bits.
  const auto with = [](std::uint64_t sum, std::uint64_t more) { return sum + more + (sum + more < more ? 1 : 0); };
  const auto sum = with(with(load_native<std::uint64_t>(ip), load_native<std::uint64_t>(ip + 8)),
                        load_native<std::uint32_t>(ip + 16));
  if (sum % 0xffff != 0)
    return false;
  // Bytes beyond the least there can be. Unsigned, so that a length below that is too long.
  const auto spare = load_be16(ip + 2) - least_bytes;
  return spare <= l3.size() - least_bytes && is_simple_l4(load_u8(ip + 9), ip + ipv4_header_bytes, spare);
}

[[nodiscard]] inline bool is_simple_ipv6(byte_view l3) noexcept {
  constexpr std::uint32_t least_bytes = ipv6_header_bytes + udp_header_bytes;
  if (l3.size() < least_bytes || load_u8(l3.data()) >> 4 != 6)
    return false;
  const auto spare = load_be16(l3.data() + 4) - std::uint32_t{udp_header_bytes};
  return spare <= l3.size() - least_bytes && is_simple_l4(load_u8(l3.data() + 6), l3.data() + ipv6_header_bytes, spare);
}

/// False when the frame is anything but simple IPv4.
[[nodiscard]] inline bool is_simple(byte_view frame) noexcept {
  return frame.size() >= ethernet_header_bytes && load_be16(frame.data() + 12) == ethertype::ipv4 &&
         is_simple_ipv4(frame.subspan(ethernet_header_bytes));
}

[[nodiscard]] inline bool is_simple_v6(byte_view frame) noexcept {
  return frame.size() >= ethernet_header_bytes && load_be16(frame.data() + 12) == ethertype::ipv6 &&
         is_simple_ipv6(frame.subspan(ethernet_header_bytes));
}

/// Takes one off the TTL of a frame that is_simple(). REQUIRES: ttl > 1. Source: RFC 1624, equation 3: the word of TTL
/// and protocol falls by 0x0100, so that the checksum rises by as much, in one's complement. Both are in one word here,
/// with the checksum's bytes swapped, which one's complement does not mind: there it rises by one.
inline void decrement_simple_ttl(std::byte* frame) noexcept {
  auto* at = frame + ethernet_header_bytes + 8;
  constexpr std::uint32_t one = 0x1'0000, most = 0xffff'0000;
  auto word = std::uint64_t{load_native<std::uint32_t>(at)} - 1 + one;
  if (__builtin_expect_with_probability(word >= most, 0, 0.9999)) // or GCC computes both ways
    word += one;
  const auto changed = static_cast<std::uint32_t>(word);
  std::memcpy(at, &changed, sizeof changed);
}

inline void simple_packet::decrement_ttl(std::byte* frame) noexcept {
  decrement_simple_ttl(frame);
}

} // namespace glocal::dataplane
