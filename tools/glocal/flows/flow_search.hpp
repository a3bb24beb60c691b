#pragma once
// Finds rows in the tables `flows` and `translations`, which may have millions: the nodes select or count them.

#include "node/launcher/cluster_state.hpp"

#include <nlohmann/json.hpp>

#include <functional>
#include <string>
#include <vector>

namespace glocal::cli {

struct page_taker {
  /// Forgets the pages so far: they come again.
  std::function<void()> begin;
  /// Gets one page at a time, on any thread, while it says true.
  std::function<bool(nlohmann::json& page)> take;
};

/// Store nodes search a large table side by side, each its own slots. A small one is read page by page through any
/// node, and so is a large one unless each slot was searched exactly once.
/// @param selection a query of docs/api.md. One that is too long for a request selects all rows, as an empty one does.
/// @return an exit code; the reason is printed.
[[nodiscard]] int search_table(const node::cluster_state& state, const std::string& table, std::string selection,
                               const page_taker& pages);

/// `name=A,B,C` of a query.
[[nodiscard]] std::string query_list(const std::string& name, const std::vector<std::string>& values);

} // namespace glocal::cli
