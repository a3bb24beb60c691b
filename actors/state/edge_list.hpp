#pragma once
// The one list of edges: those of the cluster file, and those that rows of the store name. Whom an edge trusts, whom it
// probes and how it encapsulates all come from it.
//
// Pure value.

#include "actors/state/state_row.hpp"

#include <map>
#include <string>
#include <vector>

namespace glocal::actors {

class edge_list {
public:
  explicit edge_list(const std::vector<known_edge>& of_file);

  /// What subscribers are to hear of this change of a known_edge.
  [[nodiscard]] state_event follow(const row_change& change);
  /// As puts.
  [[nodiscard]] std::vector<state_event> all() const;
  [[nodiscard]] std::size_t size() const noexcept { return listed_.size(); }

private:
  /// By name.
  std::map<std::string, shared_value> of_file_, listed_;
};

} // namespace glocal::actors
