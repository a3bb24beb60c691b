#include "actors/edge/steering/needed_edges.hpp"

#include <algorithm>

namespace glocal::actors {

template <class Group>
void needed_edges::groups<Group>::erase(const std::string& key) {
  const auto row = rows.extract(key);
  if (!row)
    return;
  const auto& [group, edge] = row.mapped();
  auto& members = edges.at(group);
  if (--members.at(edge) == 0)
    members.erase(edge);
  if (members.empty())
    edges.erase(group);
}

template <class Group>
void needed_edges::groups<Group>::add(const std::string& key, const Group& group, const std::string& edge) {
  rows.try_emplace(key, group, edge);
  ++edges[group][edge];
}

void needed_edges::follow_instance(const std::string& key, const std::optional<model::vnf_instance>& now) {
  of_classes_.erase(key);
  if (now && !now->node.empty())
    of_classes_.add(key, now->vnf_class, now->node);
}

void needed_edges::follow_mapping(const std::string& key, const std::optional<model::eid_mapping>& now) {
  of_prefixes_.erase(key);
  if (!now || now->node.empty() || !now->attachment.empty()) // a site, or one roaming host
    return;
  const bool is_external = now->eid.length == 0 || (now->locator && now->locator->is_external);
  of_prefixes_.add(key, {now->tenant, now->eid.address.family, is_external}, now->node);
}

bool needed_edges::lacks_far_ends(const needing_attachment& at, ip_family family,
                                  const std::set<std::string>& silent) const {
  const auto is_silent = [&](const auto& each) { return silent.contains(each.first); };
  if (const auto far = of_prefixes_.edges.find({at.tenant, family, !at.is_border}); far != of_prefixes_.edges.end())
    return std::ranges::all_of(far->second, is_silent);
  // A network without a border: the far ends are all other hosts.
  const auto inside = of_prefixes_.edges.find({at.tenant, family, false});
  return inside != of_prefixes_.edges.end() &&
         std::ranges::all_of(inside->second,
                             [&](const auto& each) {
                               return each.first == node_ || at.twins.contains(each.first) || is_silent(each);
                             }) &&
         std::ranges::any_of(inside->second,
                             [&](const auto& each) { return is_silent(each) && !at.twins.contains(each.first); });
}

missing_reach needed_edges::missing(const needing_attachment& at, ip_family family,
                                    const std::set<std::string>& silent) const {
  if (silent.empty())
    return {};
  const bool lacks_ends = lacks_far_ends(at, family, silent);
  missing_reach out{.groups = lacks_ends ? 1U : 0U, .is_isolated = lacks_ends};
  for (const auto& [name, edges] : of_classes_.edges) {
    const auto is_silent = [&](const auto& each) { return silent.contains(each.first); };
    out.groups += std::ranges::all_of(edges, is_silent) ? 1U : 0U;
    out.is_isolated = out.is_isolated && std::ranges::all_of(edges, [&](const auto& each) {
                        return each.first == node_ || at.twins.contains(each.first) || is_silent(each);
                      });
  }
  return out;
}

} // namespace glocal::actors
