// What the instances of a carrier-grade NAT keep in the global state, and under which keys (docs/formats.md).
#pragma once

#include "actors/model/codec.hpp"

#include <spdlog/fmt/fmt.h>

namespace glocal::model {

/// An IPv4 address with a port, or with the identifier of an ICMP query.
struct nat_socket {
  ip_address address;
  std::uint16_t port = 0;
  std::uint8_t protocol = 0;

  auto operator<=>(const nat_socket&) const = default;
};

/// A subscriber's socket and its public one (RFC 4787 section 4.1).
struct nat_mapping {
  nat_socket inner, outer;

  auto operator<=>(const nat_mapping&) const = default;
};

/// A mapping that an operator has made.
struct nat_forward {
  nat_socket inner, outer;
  /// It is in force only while this name holds the inner address; empty: while none does. A row of 0.3.0 has nothing
  /// here until a store node has filled it in.
  std::optional<std::string> holder{};

  bool operator==(const nat_forward&) const = default;
};

/// An instance that may own groups of public addresses.
struct nat_member {
  /// Numbers are those of the schema.
  enum class demand : std::uint8_t { none, last_resort, fair_share };

  std::string instance, node;
  /// Tells its function from others that have had its name.
  std::uint64_t function = 0;
  /// Names its heartbeat's row. Once that has gone, it never comes back.
  std::uint64_t serial = 0;
  demand wants = demand::fair_share;

  bool operator==(const nat_member&) const = default;
};

/// One row for each class. It changes only by compare-and-set, so no group has two owners.
struct nat_owners {
  std::vector<nat_member> members{};
  /// By group, the name of a member; or empty.
  std::vector<std::string> groups{};

  bool operator==(const nat_owners&) const = default;
};

/// A member writes it again twice a second.
struct nat_heartbeat {
  /// Keeps the row below 64 KB.
  static constexpr std::size_t most_lingering = 1000;

  /// The fingerprint of the pool that its function has, and since when, in milliseconds since 1970.
  std::uint64_t pool = 0;
  std::int64_t pool_since = 0;
  /// A mapping for each subscriber that still has connections on ports outside its block.
  std::vector<nat_mapping> lingering{};
  bool has_more_lingering = false;
  /// Makes each write a change.
  std::uint64_t count = 0;

  bool operator==(const nat_heartbeat&) const = default;
};

[[nodiscard]] std::string encode(const nat_pool& value);
[[nodiscard]] std::string encode(const nat_mapping& value);
[[nodiscard]] std::string encode(const nat_forward& value);
[[nodiscard]] std::string encode(const nat_owners& value);
[[nodiscard]] std::string encode(const nat_heartbeat& value);

namespace nat_keys {

/// Table `placement`, before the class's name.
inline constexpr std::string_view all_owners = "nat-owners/";
/// Table `sets`, each before the class's name and a slash.
inline constexpr std::string_view all_heartbeats = "nat-alive/", all_forwards = "nat-forward/",
                                  all_history = "nat-history/";
/// Table `sessions`. No instance has such a name.
inline constexpr std::string_view all_mappings = "~nat/";

[[nodiscard]] inline std::string owners(std::string_view vnf_class) {
  return fmt::format("{}{}", all_owners, vnf_class);
}
[[nodiscard]] inline std::string heartbeats_of(std::string_view vnf_class) {
  return fmt::format("{}{}/", all_heartbeats, vnf_class);
}
[[nodiscard]] inline std::string heartbeat(std::string_view vnf_class, const nat_member& of) {
  return fmt::format("{}{}/{:016x}", heartbeats_of(vnf_class), of.instance, of.serial);
}
[[nodiscard]] inline std::string forwards_of(std::string_view vnf_class) {
  return fmt::format("{}{}/", all_forwards, vnf_class);
}
[[nodiscard]] inline std::string mappings_of(std::string_view vnf_class, std::uint16_t group) {
  return fmt::format("{}{}/{}/", all_mappings, vnf_class, group);
}
/// Follows either of the last two.
[[nodiscard]] inline std::string socket(const nat_socket& outer) {
  return fmt::format("{}:{}/{}", to_string(outer.address), outer.port, outer.protocol);
}

} // namespace nat_keys

} // namespace glocal::model
