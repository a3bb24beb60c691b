#pragma once
// What the kernel's connection tracking says of its entries, and how that is read from ctnetlink's messages
// (linux/netfilter/nfnetlink_conntrack.h). A function may send such messages too, so nothing in them is trusted.
//
// Threading: any thread.

#include "actors/model/session.hpp"
#include "base/net.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace glocal::node {

struct conntrack_entry {
  /// Of the first packet as it came, and of the replies as they will come. An echo has its identifier as both ports.
  five_tuple original, reply;
  /// Tells it from an earlier entry with the same tuples.
  std::uint32_t id = 0;
  /// In which `reply` is unique.
  std::uint16_t reply_zone = 0;
  std::uint16_t original_zone = 0;
  std::uint32_t mark = 0;
  /// An event of a change has these only if they are what has changed.
  std::chrono::seconds timeout{0};
  std::optional<model::tcp_state> state{};
  /// It has had a packet in the direction of replies.
  bool is_answered = false;
  /// Since 1970. Only a dump says it, and only where the namespace's `nf_conntrack_timestamp` is on; else 0.
  std::chrono::nanoseconds made{0};

  /// When it began, if this is the first that is heard of it.
  [[nodiscard]] std::chrono::steady_clock::time_point began(std::chrono::steady_clock::time_point now) const;

  bool operator==(const conntrack_entry&) const = default;
};

struct conntrack_event {
  conntrack_entry entry;
  /// With neither it has changed, or is part of a dump.
  bool has_ended = false;
  bool has_begun = false;
};

/// Nothing unless it is a whole message about an entry of IPv4 or IPv6; of ICMP only echoes count.
/// @param message with its netlink header, and aligned as that.
[[nodiscard]] std::optional<conntrack_event> read_conntrack_event(std::span<const std::byte> message);

/// The same for the answer to a question about one entry, which has all of it.
[[nodiscard]] std::optional<model::connection> read_connection(std::span<const std::byte> message);

} // namespace glocal::node
