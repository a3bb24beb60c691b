#pragma once
// The age and the counts of listed flows. They are not in the store, but in the switches that meter the flows.

#include "node/launcher/cluster_state.hpp"

#include <nlohmann/json.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace glocal::cli {

/// What edges have counted. An edge that does not answer is left out.
class usage_book {
public:
  /// Cost: for more than a few flows, each edge reads its whole table.
  void read(const node::cluster_state& state, const nlohmann::json& flows);
  /// As many flows of each edge as it lists (docs/api.md).
  void read_all(const node::cluster_state& state);
  /// Gives the flow the member "usage", if an edge has counted it, and "bypass", if its packets skip instances.
  void add_to(nlohmann::json& flow) const;

private:
  struct usage {
    double age_s = 0;
    std::array<std::uint64_t, 4> counts{};
    /// By direction.
    std::array<std::set<std::string>, 2> skipped{};
  };

  /// Takes those that do not answer out of `edges`.
  void ask(const node::cluster_state& state, std::vector<std::string>& edges, const std::string& query,
           std::chrono::seconds timeout);
  void add(const nlohmann::json& counted);

  std::unordered_map<std::string, usage> by_flow_;
};

/// What tells a listed flow from all others.
[[nodiscard]] std::string tenant_and_tuple(const nlohmann::json& flow);

inline const std::vector<std::string> usage_columns{"AGE", "PACKETS", "BYTES", "REPLY PACKETS", "REPLY BYTES"};
/// One for each of these.
[[nodiscard]] std::vector<std::string> usage_cells(const nlohmann::json& flow);
/// "fw-1, cgnat-1", "fw-1 (replies only)" or "-": the instances that have granted bypass, and are skipped now.
[[nodiscard]] std::string bypass_text(const nlohmann::json& flow);

} // namespace glocal::cli
