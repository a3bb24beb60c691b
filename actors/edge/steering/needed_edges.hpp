#pragma once
// Which other edges the traffic of an attachment needs, and what is missing while some are silent.
//
// The edges of a group can stand in for each other. One group is the attachment's far ends in its tenant and IP
// version: the borders, or for a border all that are inside. Each class has a group too: the edges of its instances.
// A twin on the same link is in neither for being a twin, so an edge that reaches only that one is isolated.
//
// Pure value. A row costs O(log rows), missing() O(classes + silent edges for each).

#include "actors/edge/shared/edge_offers.hpp"
#include "actors/model/model.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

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

  /// By a row's key; nothing when it has gone.
  void follow_instance(const std::string& key, const std::optional<model::vnf_instance>& now);
  void follow_mapping(const std::string& key, const std::optional<model::eid_mapping>& now);

  /// An edge that is not probed is not silent.
  [[nodiscard]] missing_reach missing(const needing_attachment& at, ip_family family,
                                      const std::set<std::string>& silent) const;

private:
  /// Edges by group, each with the number of rows that name it.
  template <class Group>
  struct groups {
    std::map<Group, std::map<std::string, std::size_t>> edges;
    std::map<std::string, std::pair<Group, std::string>> rows;

    void erase(const std::string& key);
    void add(const std::string& key, const Group& group, const std::string& edge);
  };

  [[nodiscard]] bool lacks_far_ends(const needing_attachment& at, ip_family family,
                                    const std::set<std::string>& silent) const;

  const std::string node_;
  groups<std::string> of_classes_;
  /// By tenant, version, and whether the prefix is in other networks.
  groups<std::tuple<model::tenant_id, ip_family, bool>> of_prefixes_;
};

} // namespace glocal::actors
