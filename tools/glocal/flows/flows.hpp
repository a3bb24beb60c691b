#pragma once
// Flows and paths of the global state, for the commands that show them.

#include "node/launcher/cluster_state.hpp"

#include <nlohmann/json.hpp>

#include <functional>
#include <string>

namespace glocal::cli {

struct listing {
  /// As the API has them, by their tuples or ids.
  nlohmann::json records;
  /// `partial`: they were too many to keep; `unreachable`: the store could not be read to its end. Either is printed.
  int code = 0;
};
using record_filter = std::function<bool(const nlohmann::json&)>;

/// Empty when no node can say, and the reason is printed.
[[nodiscard]] nlohmann::json said_by_any(const node::cluster_state& state, const std::string& target);

/// Cost: a read of the whole table.
[[nodiscard]] listing list_paths(const node::cluster_state& state, const record_filter& is_wanted);
[[nodiscard]] listing list_paths(const node::cluster_state& state);
/// @param selection for the nodes (flow_search.hpp): it must leave all that is wanted.
[[nodiscard]] listing list_flows(const node::cluster_state& state, const std::string& selection,
                                 const record_filter& is_wanted);
[[nodiscard]] listing list_translations(const node::cluster_state& state, const std::string& selection,
                                        const record_filter& is_wanted);
/// Those with `text` in their tuples. A whole tuple is looked up, in either direction and for each tenant that has a
/// path: table flows is not read for it.
[[nodiscard]] listing find_flows(const node::cluster_state& state, const std::string& text);

} // namespace glocal::cli
