#pragma once
// Something faster than the lcore that takes over the exact-match stage for established flows: the hardware switch of
// the paper's Figure 4. It is a cache of the lcore's decisions. It gets finished actions, never rules.
//
// An entry is for whole TCP and UDP packets without IP options, extension headers or fragments, with a right header
// checksum, a TTL above 1 and no other outer ECN field than the inner one, that fit the action's MTU. TCP has to have
// ACK and none of SYN, FIN and RST. An offload hands all others to the lcore, as far as it can match them
// (docs/openflow.md). Losing it costs only speed.
//
// Invariants: when a call that stops or revokes returns, no later packet follows those entries; a switch at the other
// end of a session takes a round trip more. No entry outlives the last renew().
// Threading: all lcores of an edge call it at once, each about its own entries. No call blocks or allocates.

#include "base/net.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "dataplane/wire/headers.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace glocal::dataplane {

/// What stands between the Ethernet header and the inner packet: IP, UDP, LISP-GPE and NSH.
inline constexpr std::size_t offload_outer_bytes_v4 = ipv4_header_bytes + udp_header_bytes + 8 + 24,
                             offload_outer_bytes_v6 = offload_outer_bytes_v4 - ipv4_header_bytes + ipv6_header_bytes;
/// Those of IPv4 are followed by zeros. The UDP checksum of IPv6 is 0.
using offload_outer_headers = std::array<std::byte, offload_outer_bytes_v6>;

/// 0 if there are none.
[[nodiscard]] inline std::uint8_t bytes_of(const std::optional<offload_outer_headers>& outer) noexcept {
  if (!outer)
    return 0;
  return std::to_integer<int>(outer->front()) >> 4 == 6 ? offload_outer_bytes_v6 : offload_outer_bytes_v4;
}

struct offload_match {
  port_id port = no_port;
  /// The frame's destination.
  mac_address station;
  /// Of an overlay packet, and taken off. Both addresses are compared, and all of LISP-GPE and NSH: so a packet from
  /// another RLOC, with another secret or with a trace id does not match.
  std::optional<offload_outer_headers> outer;
  /// Of the inner packet.
  five_tuple tuple;
  /// A path's tag at an arm, as an 802.1Q tag behind the port's own; it is taken off. 0: there is none.
  std::uint16_t path_vlan = 0;

  bool operator==(const offload_match&) const = default;
};

struct offload_action {
  port_id port = no_port;
  mac_address destination, source;
  /// The longest inner IP packet, in bytes.
  std::uint16_t mtu = 0;
  bool decrements_ttl = false;
  /// Put before the packet, with its lengths, traffic class and TTL, and a new checksum.
  std::optional<offload_outer_headers> outer;
  /// Of a step towards a function, a number for its direction and position. The entries of a path that have the same
  /// number, and whose packets come the same way, differ in nothing but the outer UDP source port.
  std::optional<std::uint16_t> hop{};
  /// As of the match, and put on.
  std::uint16_t path_vlan = 0;
  /// Indices of the meters that its packets have to pass (subscriber_meter.h), by direction; 0: none.
  std::array<std::uint32_t, 2> meters{};
  /// The packet gets these addresses and ports. REQUIRES: offload_traits::takes_rewriters.
  std::optional<five_tuple> translated{};
  /// The entry ends by itself then, CLOCK_MONOTONIC; 0: never. REQUIRES: 0 unless the offload is immediate.
  std::uint64_t until_ns = 0;

  bool operator==(const offload_action&) const = default;
};

struct offload_entry {
  offload_match match;
  /// REQUIRES: not both this and the match have outer headers.
  offload_action action;
  /// The id of the flow's path; nothing for traffic of no service.
  std::optional<std::uint32_t> path;

  bool operator==(const offload_entry&) const = default;
};

/// As they would be on a wire: a frame that is yet to be segmented counts as its segments.
struct offload_counts {
  std::uint64_t packets = 0, ip_bytes = 0;
  /// Packets that a meter has dropped. They are not among the others.
  std::uint64_t policed = 0;
};

/// What one kind of offload can do, and another can't.
struct offload_traits {
  /// To add or stop an entry is a write to memory, and read() is never late. So a connection is worth its entries from
  /// its SYN on, and a change may stop them one by one.
  bool is_immediate = false;
  /// Entries may name the arms of functions that rewrite, and translate in their place.
  bool takes_rewriters = false;
  /// Outer headers may be IPv6. The edge then sends no UDP checksum there: the segments of a whole frame would all get
  /// the same one.
  bool takes_ipv6_underlay = false;
  /// Actions may name meters. Otherwise the lcore keeps what a plan limits, and counts the rest by read().
  bool takes_meters = false;
};

class offload {
public:
  /// Below capacity().
  using handle = std::uint32_t;

  virtual ~offload() = default;

  [[nodiscard]] virtual offload_traits traits() const noexcept { return {}; }
  [[nodiscard]] virtual std::size_t capacity() const noexcept = 0;
  /// Whether entries may name this port.
  [[nodiscard]] virtual bool serves(port_id port) const noexcept = 0;

  /// Adds the entry, or changes the one with its match, which keeps its handle and counts. Nothing when there is no
  /// room. REQUIRES: it serves both ports.
  [[nodiscard]] virtual std::optional<handle> put(const offload_entry& entry) noexcept = 0;
  /// It forwards no more, unless it is put() again. @return whether read() has all its packets; if not, ask again.
  [[nodiscard]] virtual bool stop(handle entry) noexcept = 0;
  /// Changes offload_action::until_ns.
  virtual void extend(handle /*entry*/, std::uint64_t /*until_ns*/) noexcept {}
  /// Frees the handle. REQUIRES: stop() has returned true.
  virtual void release(handle entry) noexcept = 0;
  /// Since it was added.
  [[nodiscard]] virtual offload_counts read(handle entry) const noexcept = 0;

  /// Stops all entries of a path, also inherited ones, until each is put() again. It may stop others. Cost: one write.
  virtual void revoke(std::optional<std::uint32_t> path) noexcept = 0;
  /// Whether revoke() alone has stopped the entry, and redirect() would start it again. An offload says so if to add an
  /// entry costs it much more than to change an action.
  [[nodiscard]] virtual bool awaits_action(handle /*entry*/) const noexcept { return false; }
  /// As put() with the entry's match and path. REQUIRES: awaits_action(), and it serves the action's port.
  [[nodiscard]] virtual bool redirect(handle /*entry*/, const offload_action& /*action*/) noexcept { return false; }
  /// As revoke(), for all entries but inherited ones.
  virtual void revoke_all() noexcept = 0;
  /// Entries hold until then, CLOCK_MONOTONIC, whatever becomes of this process.
  virtual void renew(std::uint64_t until_ns) noexcept = 0;
  /// The entries that the edge's former process has left hold until then at most.
  virtual void end_inherited(std::uint64_t at_ns) noexcept = 0;
};

} // namespace glocal::dataplane
