#pragma once
// Derives the list of edges and each tenant's facts from all mappings and instances. They are few and seldom change, so
// an edge can hold them where it can't hold the rows.
//
// Pure value. A change costs O(log of what is counted), and O(an edge's classes) more when that edge's item changes.

#include "actors/state/state_row.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace glocal::actors {

class row_census {
public:
  struct derived_row {
    std::string key;
    /// Nothing: it has gone.
    std::optional<row_value> value;
  };

  /// The derived rows that may be others now.
  [[nodiscard]] std::vector<derived_row> follow(const row_change& change);

private:
  /// How many rows say each thing.
  template <class Key>
  using tally = std::map<Key, std::size_t>;

  struct edge_tally {
    tally<ip_address> rlocs;
    /// The latest that a row has brought, while one names it.
    ip_address known_by;
    tally<std::uint8_t> lengths;
    tally<bool> locators;
    tally<std::string> classes;
    tally<known_edge::group> groups;
  };
  struct tenant_tally {
    std::uint64_t hosts = 0, said = 0;
  };
  using fact_name = std::tuple<tenant_fact::kind, model::tenant_id, ip_prefix>;

  /// @param by 1 or -1.
  void count(const row_value& value, int by);
  void count(const model::eid_mapping& mapping, int by);
  /// Null for a row without an RLOC.
  [[nodiscard]] edge_tally* count_edge(const std::string& node, const ip_address& rloc, int by);
  void count_fact(const fact_name& fact, int by);
  [[nodiscard]] derived_row row_of_edge(const std::string& name);
  [[nodiscard]] std::optional<derived_row> size_of(model::tenant_id tenant);

  std::map<std::string, edge_tally> edges_;
  tally<fact_name> facts_;
  std::map<model::tenant_id, tenant_tally> tenants_;
  /// By the change that is being followed.
  std::set<std::string> changed_edges_;
  std::set<fact_name> changed_facts_;
  std::set<model::tenant_id> changed_tenants_;
};

} // namespace glocal::actors
