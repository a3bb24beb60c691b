// The mappings of one running instance of a carrier-grade NAT: the border between the session keeper and the function's
// nftables.
//
// Threading: as the instance's session_table, and in one order with its calls.
#pragma once

#include "actors/edge/shared/ended_addresses.hpp"
#include "actors/model/nat_rows.hpp"

#include <chrono>
#include <functional>
#include <set>

namespace glocal::actors {

/// What RFC 8158 has collectors told of a subscriber's block.
struct block_event {
  /// Numbers are those of natEvent.
  enum class kind : std::uint8_t { exhausted = 12, first_use = 16, unused = 17 };

  kind what = kind::first_use;
  ip_address subscriber;
  model::port_block block;
  /// Of `exhausted`.
  std::uint8_t protocol = 0;

  bool operator==(const block_event&) const = default;
};

struct nat_news {
  /// In their order: a mapping that is worth storing is there (true), or has gone.
  std::vector<std::pair<model::nat_mapping, bool>> mappings{};
  std::vector<block_event> events{};
  /// As in model::nat_heartbeat, if it may have changed; with one mapping more if there are more.
  std::optional<std::vector<model::nat_mapping>> lingering{};
  /// As their subscribers send them: connections that the function has forgotten, as their public address has left the
  /// pool; and new ones that it has dropped, as it does not give out the ports of their group.
  std::vector<five_tuple> stranded{}, unowned{};

  [[nodiscard]] bool empty() const noexcept {
    return mappings.empty() && events.empty() && !lingering && stranded.empty() && unowned.empty();
  }
};

struct forward_lists {
  std::vector<model::nat_mapping> open{};
  /// Nothing comes in by their ports, and no socket gets them.
  std::vector<model::nat_mapping> barred{};
};

class nat_table {
public:
  virtual ~nat_table() = default;

  /// In place of the former listener.
  virtual void listen(std::function<void(nat_news)> listener) = 0;
  /// Connections keep their ports, unless the address has gone. @param done gets why the kernel has refused it, or
  /// nothing.
  virtual void set_pool(model::nat_pool pool, std::function<void(std::string)> done) = 0;
  /// Replaces the former ones. Those outside their subscribers' blocks are ignored.
  virtual void set_forwards(forward_lists forwards) = 0;
  /// Keeps these mappings for as long as one of UDP lasts. Then all mappings of the group are reported.
  virtual void adopt(std::uint16_t group, std::vector<model::nat_mapping> mappings) = 0;
  /// The function gives out ports of these groups and of no others, while it has a lease under this serial. Only a
  /// further group waits for earlier calls. @param done may be null. By then the listener has heard of all mappings
  /// that were made before.
  virtual void allocate(std::set<std::uint16_t> groups, std::uint64_t serial, std::function<void()> done) = 0;
  /// Replaces the lease, and waits for no other call. At `until` the kernel stops giving out ports by itself.
  virtual void renew(std::uint64_t serial, std::chrono::steady_clock::time_point until) = 0;
  /// How many groups the kernel gives out ports of now.
  [[nodiscard]] virtual std::size_t groups_served() const = 0;
};

} // namespace glocal::actors
