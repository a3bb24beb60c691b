// Which pools a carrier-grade NAT has had when, and so who had a public port (RFC 7422 section 3).
//
// The catalogue keeps only a class's last versions, so each pool gets a row of its own, for good. A former pool is in
// force until all instances have the next, and a block of it until the last connection on it has ended.
// Threading: pure functions.
#pragma once

#include "actors/model/nat_rows.hpp"
#include "actors/subscribers/holder_history.hpp"

#include <map>

namespace glocal::actors {

struct pool_period {
  /// Nothing: the class was no NAT, or was removed.
  std::optional<model::nat_pool> pool{};
  model::tenant_id tenant = 0;
  /// Of the class.
  std::uint32_t version = 0;
  /// `until` is 0 while an instance may have the pool.
  unix_ms since = 0, until = 0;
  /// By subscriber, until when it had connections on its block of this pool; 0: it still has.
  std::map<ip_address, unix_ms> lingering{};
  /// The same for all subscribers, when there were too many to name.
  std::optional<unix_ms> all_lingering{};

  [[nodiscard]] bool is_same_pool(const pool_period& other) const {
    return pool == other.pool && (!pool || tenant == other.tenant);
  }
  /// Its end is known, and nobody lingers.
  [[nodiscard]] bool is_over() const;
  bool operator==(const pool_period&) const = default;
};

/// The earliest first.
using pool_history = std::vector<pool_period>;

[[nodiscard]] std::string row_of(const pool_period& period);
[[nodiscard]] std::optional<pool_period> pool_period_in(std::string_view row);

/// Appends the class's later versions, and the one in force.
/// @param versions those that the catalogue keeps, the earliest first. Their times are whole seconds.
void add_versions(pool_history& to, const pool_history& versions, unix_ms now);
/// Notes what the class's instances say of former pools.
void follow_heartbeats(pool_history& history, const std::vector<model::nat_heartbeat>& heartbeats, unix_ms now);

/// Both ends are in it, and may be the same.
struct time_span {
  unix_ms from = 0, to = 0;

  bool operator==(const time_span&) const = default;
};

struct port_user {
  ip_address inner;
  model::tenant_id tenant = 0;
  model::port_block block;
  /// The block had moved by then, and still had connections.
  bool is_lingering = false;
  /// The part of the span that was asked for in which it had the block.
  time_span during{};

  bool operator==(const port_user&) const = default;
};

/// All addresses that may have had the port in that span, or without one any port of the public address.
/// Cost: linear in the history, times the blocks of an address if there is no port.
[[nodiscard]] std::vector<port_user> users_of_port(const pool_history& history, const ip_address& address,
                                                   std::optional<std::uint16_t> port, time_span when);

/// Of the history of one address: all who were its holder in that span, the earliest first. If it had none, the last
/// one before; and then also a session or lease that began just after, as its report may have been late. Cost: linear
/// in the history, times the claims that last at once.
[[nodiscard]] std::vector<held_address> holders_during(const std::vector<held_address>& history, time_span when);

} // namespace glocal::actors
