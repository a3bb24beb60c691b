// The pool of a carrier-grade NAT: which subscriber has which block of public ports (docs/nat.md).
//
// Subscribers' addresses are counted in the order of their prefixes, and so are the blocks of the public addresses. The
// n-th subscriber has the n-th block, so what is appended to either list moves nobody.
// Threading: a plain value. Cost of a question: linear in the prefixes. Source: RFC 7422 section 2.
#pragma once

#include "base/net.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace glocal::model {

struct port_block {
  ip_address address;
  std::uint16_t first = 0, last = 0;

  [[nodiscard]] bool contains(const ip_address& at, std::uint16_t port) const noexcept {
    return at == address && first <= port && port <= last;
  }
  bool operator==(const port_block&) const = default;
};

struct nat_pool {
  /// No block has a system port.
  static constexpr std::uint32_t first_port = 1024, all_ports = 65'536 - first_port;
  /// Each instance loads two set elements for each subscriber when it starts.
  static constexpr std::uint64_t most_subscribers = 1 << 20;
  static constexpr std::size_t most_prefixes = 64;
  static constexpr std::uint16_t least_ports = 16, default_groups = 8, most_groups = 1024;

  /// Of IPv4, and none overlaps another.
  std::vector<ip_prefix> subscribers{}, addresses{};
  /// Of a block, for each of TCP, UDP and ICMP.
  std::uint16_t ports = all_ports;
  /// Public addresses move between instances in so many groups. A power of two.
  std::uint16_t groups = default_groups;

  [[nodiscard]] std::uint64_t subscriber_count() const noexcept;
  [[nodiscard]] std::uint64_t address_count() const noexcept;
  [[nodiscard]] std::uint32_t blocks_per_address() const noexcept { return all_ports / ports; }
  [[nodiscard]] std::uint64_t block_count() const noexcept { return address_count() * blocks_per_address(); }

  /// REQUIRES: number < subscriber_count().
  [[nodiscard]] ip_address subscriber(std::uint64_t number) const noexcept;
  /// Nothing for an address that is no subscriber's.
  [[nodiscard]] std::optional<port_block> block_of(const ip_address& subscriber) const noexcept;
  /// Nothing for a port that is in no subscriber's block.
  [[nodiscard]] std::optional<ip_address> subscriber_at(const ip_address& address, std::uint16_t port) const noexcept;
  [[nodiscard]] bool has_address(const ip_address& address) const noexcept;
  [[nodiscard]] std::uint16_t group_of(const ip_address& address) const noexcept {
    return static_cast<std::uint16_t>(address.v4_value() % groups);
  }

  /// Whether the functions above may be called.
  [[nodiscard]] bool is_valid() const noexcept;
  /// The same for equal pools.
  [[nodiscard]] std::uint64_t fingerprint() const noexcept;

  bool operator==(const nat_pool&) const = default;
};

/// How many subscribers are in both pools, with different blocks. Cost: linear in the subscribers.
[[nodiscard]] std::uint64_t moved_blocks(const nat_pool& before, const nat_pool& after) noexcept;

} // namespace glocal::model
