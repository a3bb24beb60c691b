#pragma once
// Which other edges the traffic of an attachment needs, and what is missing while some are silent.
//
// The edges of a group can stand in for each other. One group is the attachment's far ends in its tenant and IP
// version: the borders, or for a border all that are inside. Each class has a group too: the edges of its instances.
// A twin on the same link is in neither for being a twin, so an edge that reaches only that one is isolated.
//
// Pure value. An edge costs O(its groups), missing() O(classes + silent edges for each).

#include "actors/edge/shared/edge_offers.hpp"
#include "actors/state/state_row.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

/// A shared attachment.
struct needing_attachment {
  std::string name;
  model::tenant_id tenant = 0;
  bool is_border = false;
  /// Other edges that may take its traffic.
  std::set<std::string> twins{};
};

class needed_edges {
public:
  /// @param node this edge.
  explicit needed_edges(std::string node) : node_{std::move(node)} {}

  /// @param now null when the edge has gone.
  void follow(const std::string& name, const known_edge* now);

  /// An edge that is not probed is not silent.
  [[nodiscard]] missing_reach missing(const needing_attachment& at, ip_family family,
                                      const std::set<std::string>& silent) const;

private:
  template <class Group>
  struct groups {
    std::map<Group, std::set<std::string>> edges;
    /// The same by edge.
    std::map<std::string, std::vector<Group>> of_edges;

    void set(const std::string& edge, std::vector<Group> now);
  };

  [[nodiscard]] bool lacks_far_ends(const needing_attachment& at, ip_family family,
                                    const std::set<std::string>& silent) const;

  const std::string node_;
  groups<std::string> of_classes_;
  groups<known_edge::group> of_prefixes_;
};

} // namespace glocal::actors
