#pragma once
// Which other edges an edge pings, and of which it publishes what it measures.
//
// Not all: with each to each, 64 edges that had nothing to do kept two cores busy, and a thousand would have a million
// rows. Chains lead through the edges that have instances, so all those are measured. Of the others only the
// *landmarks* are, where most flows end: those with the shortest EID prefixes, the same for everybody. The rest is
// pinged only where there is a choice of ways, or of edges for a prefix.
//
// Instances may be at a thousand edges too. So of those only the *beacons* are published by everybody, the others by
// the edges that they are nearest to (link_prober.hpp), and the rest is estimated (actors/policy/delay_table.hpp).
//
// Pure value. An edge costs O(log edges), wanted() O(edges log edges).

#include "actors/state/state_row.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

class link_targets {
public:
  /// So many landmarks there are if there are edges for them; more only for default routes.
  static constexpr std::size_t least_landmarks = 8, most_landmarks = 32;

  enum class published { always, if_near, never };
  struct target {
    std::string node;
    ip_address rloc;
    published when = published::never;
    bool is_locator = false;
    std::vector<ip_address> further_rlocs{};
  };

  /// @param node this edge.
  explicit link_targets(std::string node) : node_{std::move(node)} {}

  /// @param now null when the edge has gone. @return false when wanted() and has_instances() are as they were.
  [[nodiscard]] bool follow(const std::string& name, const known_edge* now);
  /// The most important first: beacons, other edges with instances, landmarks, others.
  /// @param has_several_ports this edge has, into the underlay.
  [[nodiscard]] std::vector<target> wanted(bool has_several_ports) const;
  /// Of this edge.
  [[nodiscard]] bool has_instances() const;

private:
  struct standing {
    bool has_instances = false;
    /// Of its shortest prefix.
    int length = 0;
    ip_address rloc;
    bool is_locator = false;
    std::vector<ip_address> further_rlocs;

    bool operator==(const standing&) const = default;
  };

  const std::string node_;
  /// Those that have prefixes or instances.
  std::map<std::string, standing> edges_;
};

} // namespace glocal::actors
