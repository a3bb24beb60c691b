#pragma once
// How many more store nodes may fail before new flows are refused, from what the nodes say now. Reports are not
// trusted.

#include "node/health/store_health.hpp"

namespace glocal::node {

struct fault_tolerance {
  /// False only where the store is known to refuse reads or writes.
  bool can_serve = true;
  /// Of any store nodes, one after the other. None: it can't be told from here.
  std::optional<std::uint64_t> failures;
  /// One line for people.
  std::string summary;
};

/// @param statuses by node, of GET /api/v1/status; only of those that answered.
[[nodiscard]] fault_tolerance judge_tolerance(const store_health& store,
                                              const std::map<std::string, nlohmann::json>& statuses);

/// Whether a node misses the heartbeats of this entry of its `peers`.
[[nodiscard]] bool is_suspected(const nlohmann::json& peer);

} // namespace glocal::node
