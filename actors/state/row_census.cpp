#include "actors/state/row_census.hpp"

#include <bit>
#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

/// Whether the key has come or gone.
template <class Key>
bool add_to(std::map<Key, std::size_t>& tally, const Key& key, int by) {
  if (by > 0)
    return ++tally[key] == 1;
  return --tally.at(key) == 0 && tally.erase(key) > 0;
}

} // namespace

std::vector<row_census::derived_row> row_census::follow(const row_change& change) {
  if (change.value) // first, so that what stays is no change
    count(*change.value, 1);
  if (change.former_value)
    count(*change.former_value, -1);

  std::vector<derived_row> out;
  for (const auto& name : std::exchange(changed_edges_, {}))
    out.push_back(row_of_edge(name));
  for (const auto& name : std::exchange(changed_facts_, {})) {
    const auto fact = std::make_from_tuple<tenant_fact>(name);
    out.push_back({key_of(fact), facts_.contains(name) ? std::optional<row_value>{fact} : std::nullopt});
  }
  for (const auto tenant : std::exchange(changed_tenants_, {}))
    if (auto size = size_of(tenant))
      out.push_back(std::move(*size));
  return out;
}

void row_census::count(const row_value& value, int by) {
  if (const auto* mapping = std::get_if<model::eid_mapping>(&value))
    count(*mapping, by);
  else if (const auto* instance = std::get_if<model::vnf_instance>(&value))
    if (auto* edge = count_edge(instance->node, instance->rloc, by);
        edge != nullptr && add_to(edge->classes, instance->vnf_class, by))
      changed_edges_.insert(instance->node);
}

void row_census::count(const model::eid_mapping& mapping, int by) {
  const auto& [address, length] = mapping.eid;
  if (is_host_mapping(mapping)) {
    count_fact({tenant_fact::kind::zone, mapping.tenant, ip_prefix::make(address, zone_length(address.family))}, by);
    auto& hosts = tenants_[mapping.tenant].hosts;
    hosts = by > 0 ? hosts + 1 : hosts - 1;
    changed_tenants_.insert(mapping.tenant);
  }
  if (mapping.registration) {
    for (const auto& rloc : mapping.registration->rlocs)
      count_fact({tenant_fact::kind::site, mapping.tenant, ip_prefix::make(rloc, rloc.bits())}, by);
    return;
  }
  auto* edge = count_edge(mapping.node, mapping.rloc, by);
  if (edge == nullptr)
    return;
  bool has_changed = add_to(edge->lengths, length, by);
  if (mapping.locator)
    has_changed |= add_to(edge->locators, true, by);
  if (mapping.attachment.empty()) { // one roaming host makes no edge a far end
    const bool is_external = length == 0 || (mapping.locator && mapping.locator->is_external);
    has_changed |= add_to(edge->groups, known_edge::group{mapping.tenant, address.family, is_external}, by);
  }
  if (has_changed)
    changed_edges_.insert(mapping.node);
}

row_census::edge_tally* row_census::count_edge(const std::string& node, const ip_address& rloc, int by) {
  if (rloc.is_unspecified())
    return nullptr;
  auto& edge = edges_[node];
  if (add_to(edge.rlocs, rloc, by)) {
    changed_edges_.insert(node);
    if (by > 0)
      edge.known_by = rloc;
    else if (edge.known_by == rloc && !edge.rlocs.empty())
      edge.known_by = edge.rlocs.begin()->first;
  }
  return &edge;
}

void row_census::count_fact(const fact_name& fact, int by) {
  if (add_to(facts_, fact, by))
    changed_facts_.insert(fact);
}

row_census::derived_row row_census::row_of_edge(const std::string& name) {
  const auto& counted = edges_.at(name);
  known_edge edge{name, {counted.known_by}};
  if (counted.rlocs.empty()) {
    edges_.erase(name);
    return {key_of(edge), std::nullopt};
  }
  for (const auto& rloc : counted.rlocs | std::views::keys)
    if (rloc != counted.known_by)
      edge.rlocs.push_back(rloc);
  if (!counted.lengths.empty())
    edge.shortest_prefix = counted.lengths.begin()->first;
  edge.is_locator = !counted.locators.empty();
  edge.classes = counted.classes | std::views::keys | std::ranges::to<std::vector>();
  edge.groups = counted.groups | std::views::keys | std::ranges::to<std::vector>();
  auto key = key_of(edge);
  return {std::move(key), std::move(edge)};
}

/// A power of two, which stays until a quarter of it is left: each change goes to all edges of the tenant.
std::optional<row_census::derived_row> row_census::size_of(model::tenant_id tenant) {
  auto& [hosts, said] = tenants_.at(tenant);
  if (hosts <= said && 4 * hosts > said)
    return std::nullopt;
  tenant_fact fact{tenant_fact::kind::size, tenant};
  if (hosts == 0) {
    tenants_.erase(tenant);
    return derived_row{key_of(fact), std::nullopt};
  }
  fact.hosts = said = std::bit_ceil(hosts);
  return derived_row{key_of(fact), fact};
}

} // namespace glocal::actors
