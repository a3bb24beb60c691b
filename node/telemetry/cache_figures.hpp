#pragma once
// What an edge's cache holds and how often it had what was needed, from the records of the actors that know: the cache
// itself, and the switch agent for host mappings. For status and metrics alike.

#include "runtime/actor/observatory.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace glocal::node {

struct cache_figures {
  struct of_table {
    std::uint64_t hits = 0, misses = 0, suspect = 0;
    bool is_live = false;
  };

  bool is_on_demand = false;
  /// The store node that it pulls from; else empty.
  std::string resolver;
  std::uint64_t entries = 0, bytes = 0, evictions = 0;
  /// By name.
  std::map<std::string, of_table> tables;
};

/// Nothing on a node that is no edge.
[[nodiscard]] std::optional<cache_figures> cache_figures_of(const std::vector<runtime::actor_record>& records);

} // namespace glocal::node
