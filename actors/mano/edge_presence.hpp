#pragma once
// The edges of the cluster file, and since when each node that a MANO can't reach has been away. Threading: one owner.

#include "actors/mano/known_instance.hpp"
#include "actors/mano/placement.hpp"

#include <algorithm>
#include <map>
#include <vector>

namespace glocal::mano {

class edge_presence {
public:
  /// @param edges outlives this. @param timeout after which a node that is away is given up.
  edge_presence(const std::vector<host_node>& edges, std::chrono::milliseconds timeout, time_source now)
      : edges_{edges}, timeout_{timeout}, now_{std::move(now)} {}

  void note_up(const std::string& node) { away_since_.erase(node); }
  /// The first time counts.
  void note_away(const std::string& node) { away_since_.try_emplace(node, now_()); }

  [[nodiscard]] const std::vector<host_node>& all() const noexcept { return edges_; }
  /// Null if it is not in the cluster file.
  [[nodiscard]] const host_node* find(const std::string& node) const {
    const auto found = std::ranges::find(edges_, node, &host_node::name);
    return found == edges_.end() ? nullptr : &*found;
  }
  [[nodiscard]] bool is_away(const std::string& node) const { return away_since_.contains(node); }
  [[nodiscard]] bool is_away_for(const std::string& node, std::chrono::milliseconds span) const {
    const auto since = away_since_.find(node);
    return since != away_since_.end() && now_() - since->second >= span;
  }
  /// It has been away for the timeout: its instances count no more.
  [[nodiscard]] bool is_given_up(const std::string& node) const { return is_away_for(node, timeout_); }
  /// It is not in the cluster file, and not just newer than this node's copy of that.
  [[nodiscard]] bool is_removed(const std::string& node) const {
    return !edges_.empty() && is_given_up(node) && find(node) == nullptr;
  }

private:
  const std::vector<host_node>& edges_;
  std::chrono::milliseconds timeout_;
  time_source now_;
  std::map<std::string, time_point> away_since_;
};

} // namespace glocal::mano
