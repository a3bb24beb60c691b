#pragma once
// The packets that go through the stages together, and what each stage has found out about them.
//
// Packet i is in exactly one of three forms: `simple[i]` (IPv4 from a host or a function), `others[i]` (IPv6 from
// there, a packet of a function that rewrites, or an overlay packet), or `arrivals[i]` (on the slow path). In the first
// two its frame is as it came in until it goes out, so that it can change to the slow path at any stage.

#include "dataplane/switch/pipeline/ingress.hpp"
#include "dataplane/wire/simple_packet.hpp"

namespace glocal::dataplane {

/// A packet of the fast path that is IPv6, or came from a function that rewrites or over the overlay.
struct fast_packet {
  const packet* frame = nullptr;
  place where;
  /// Bytes that decapsulation takes off the front; 0 for a packet of a host or a function.
  std::uint16_t outer_bytes = 0;
  /// Of an overlay packet: the bytes behind its outer headers, and its outer TTL.
  std::uint16_t inner_bytes = 0;
  std::uint8_t outer_ttl = 0;
  /// Of the inner packet.
  packet_kind kind = packet_kind::ipv4;
  /// Of the VLAN tag that a function has given it back with; 0 without one.
  std::uint8_t tag_bytes = 0;
  /// The arm of a function that rewrites that it counts as having come by (rewriter_arms.hpp).
  port_id rewriter_arm = no_port;

  /// Where the frame begins for a simple_packet or simple_packet_v6.
  [[nodiscard]] const std::byte* inner() const noexcept { return frame->data + outer_bytes + tag_bytes; }
};

struct burst {
  static_assert(max_burst_packets <= 64); // a bit each

  std::size_t count = 0;
  /// nullptr for those in another form.
  std::array<const packet*, max_burst_packets> simple;
  /// Whether all are simple, came by one port, and stand side by side.
  bool are_alike = false;
  /// Whether there are `keys`, and whether some have no entry: then there are answers. Without keys either all have an
  /// entry or none, and there are no `others`.
  bool has_keys = false, has_misses = false;
  /// A bit for each packet that is among `others`.
  std::uint64_t other_bits = 0;
  std::array<flow_table::entry, max_burst_packets> entries;
  /// What the classifier answered, whether the rule's action is its common one, and whether that is to pass.
  std::array<rule_id, max_burst_packets> matched;
  std::array<bool, max_burst_packets> is_common;
  bool common_passes = false;
  std::array<match_table::prepared, max_burst_packets> keys;
  std::array<fast_packet, max_burst_packets> others;
  std::array<arrival, max_burst_packets> arrivals;

  [[nodiscard]] bool is_other(std::size_t i) const noexcept { return (other_bits >> i & 1) != 0; }
  [[nodiscard]] bool passes(std::size_t i) const noexcept {
    return (is_common[i] && common_passes) || matched[i] == no_rule;
  }
  [[nodiscard]] classifier_answer answer_of(std::size_t i) const noexcept {
    return has_misses ? classifier_answer{matched[i], passes(i)} : classifier_answer{};
  }
};

/// Returns what `use` does, when it is called with the packet as a simple_packet or a simple_packet_v6.
auto with_ip_of(const fast_packet& in, const auto& use) noexcept {
  return in.kind == packet_kind::ipv4 ? use(simple_packet{in.inner()}) : use(simple_packet_v6{in.inner()});
}

/// @param ip a simple_packet or simple_packet_v6.
template <class Ip>
[[nodiscard]] five_tuple tuple_of(Ip ip) noexcept {
  five_tuple out;
  if constexpr (Ip::kind == packet_kind::ipv4) {
    // In place: to copy an address that was just built of parts waits until all earlier writes are in the cache.
    store_be32(reinterpret_cast<std::byte*>(out.source.octets.data()), ip.source());
    store_be32(reinterpret_cast<std::byte*>(out.destination.octets.data()), ip.destination());
  } else {
    out.source = ip.source_address();
    out.destination = ip.destination_address();
  }
  out.protocol = ip.protocol();
  out.source_port = load_be16(ip.ports());
  out.destination_port = ip.destination_port();
  return out;
}

} // namespace glocal::dataplane
