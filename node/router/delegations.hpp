#pragma once
// Reads the DHCPv6 messages that pass the relay, for the prefixes that they delegate and release (RFC 8987). A client
// may be behind further relays; its prefix is then routed to the nearest one.
//
// Threading: one thread at a time, in any namespace. Source: RFC 8415 sections 9, 21.21 and 21.22.

#include "base/bytes.hpp"
#include "node/router/kernel_routes.hpp"

#include <deque>

namespace glocal::node {

struct delegation {
  /// The next hop is the client, or its relay.
  learnt_route route;
  /// 0: it is taken back, or released.
  std::chrono::seconds lifetime{0};
  /// A hash of its DUID.
  std::uint64_t client = 0;
};

struct dhcp6_message {
  enum class kind : std::uint8_t { other, reply, release };

  kind what = kind::other;
  std::uint32_t transaction = 0;
  std::uint64_t client = 0;
  std::vector<delegation> prefixes{};
};

/// The Reply in a frame that goes to a client, or the Release in one that comes from there.
[[nodiscard]] dhcp6_message read_dhcp6(byte_view frame, bool is_to_client);

/// A Release counts when the server has answered it.
class delegation_reader {
public:
  /// What changes by this message.
  [[nodiscard]] std::vector<delegation> read(dhcp6_message message);

private:
  std::deque<dhcp6_message> unanswered_;
};

} // namespace glocal::node
