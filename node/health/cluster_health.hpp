#pragma once
// The one judgement of a cluster's health, for `glocal status`, the console and the metrics: whether subscribers are
// served, from what the nodes say now. Reports are not trusted.
//
// Pure. Cost: the size of the reports; and for each attachment that does not serve, all attachments.

#include "node/config/config.hpp"
#include "node/health/fault_tolerance.hpp"

#include <nlohmann/json.hpp>

#include <array>

namespace glocal::node {

/// The worse comes later.
enum class health_level : std::uint8_t {
  healthy,
  /// All subscribers are served, but a redundancy is lost, or something is not as it was configured.
  degraded,
  unknown,
  /// Some subscribers are not served.
  failing
};
inline constexpr std::array<std::string_view, 4> health_level_names{"healthy", "degraded", "unknown", "failing"};

[[nodiscard]] inline std::string_view to_string(health_level level) {
  return health_level_names.at(static_cast<std::size_t>(level));
}

struct health_concern {
  health_level level = health_level::degraded;
  /// What it is about: "node", "instance", "service", "store" or "cluster"; and that one's name.
  std::string about, name;
  std::string title, detail{};
};

/// What one node has answered.
struct node_report {
  /// Of GET /api/v1/status and /api/v1/store/status; null: no answer.
  nlohmann::json status{}, store{};
  /// Why there is no status.
  std::string error{};
};
using node_reports = std::map<std::string, node_report>;

struct node_condition {
  health_level level = health_level::healthy;
  std::string word = "ready";
};

struct cluster_health {
  health_level level = health_level::healthy;
  /// The worst first.
  std::vector<health_concern> concerns;
  std::map<std::string, node_condition> nodes;
  store_health store;
  fault_tolerance tolerance;

  /// One sentence for people.
  [[nodiscard]] std::string summary() const;
};

/// @param reports of all nodes of the cluster. @param config may be empty: less can then be told.
[[nodiscard]] cluster_health judge_health(const cluster_config& config, const node_reports& reports);

/// {"state", "summary", "concerns": [{"state", "about", "name", "title", "detail"}], "nodes": {NAME: {"state",
/// "word"}}}
[[nodiscard]] nlohmann::json to_json(const cluster_health& health);

} // namespace glocal::node
