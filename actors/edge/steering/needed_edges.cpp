#include "actors/edge/steering/needed_edges.hpp"

#include <algorithm>

namespace glocal::actors {

template <class Group>
void needed_edges::groups<Group>::set(const std::string& edge, std::vector<Group> now) {
  if (const auto former = of_edges.extract(edge))
    for (const auto& group : former.mapped())
      if (const auto its = edges.find(group); its != edges.end() && its->second.erase(edge) > 0 && its->second.empty())
        edges.erase(its);
  for (const auto& group : now)
    edges[group].insert(edge);
  if (!now.empty())
    of_edges.emplace(edge, std::move(now));
}

void needed_edges::follow(const std::string& name, const known_edge* now) {
  const bool is_edge = now != nullptr && !name.empty();
  of_classes_.set(name, is_edge ? now->classes : std::vector<std::string>{});
  of_prefixes_.set(name, is_edge ? now->groups : std::vector<known_edge::group>{});
}

bool needed_edges::lacks_far_ends(const needing_attachment& at, ip_family family,
                                  const std::set<std::string>& silent) const {
  const auto is_silent = [&](const auto& each) { return silent.contains(each); };
  if (const auto far = of_prefixes_.edges.find({at.tenant, family, !at.is_border}); far != of_prefixes_.edges.end())
    return std::ranges::all_of(far->second, is_silent);
  // A network without a border: the far ends are all other hosts.
  const auto inside = of_prefixes_.edges.find({at.tenant, family, false});
  return inside != of_prefixes_.edges.end() &&
         std::ranges::all_of(
             inside->second,
             [&](const auto& each) { return each == node_ || at.twins.contains(each) || is_silent(each); }) &&
         std::ranges::any_of(inside->second,
                             [&](const auto& each) { return is_silent(each) && !at.twins.contains(each); });
}

missing_reach needed_edges::missing(const needing_attachment& at, ip_family family,
                                    const std::set<std::string>& silent) const {
  if (silent.empty())
    return {};
  const bool lacks_ends = lacks_far_ends(at, family, silent);
  missing_reach out{.groups = lacks_ends ? 1U : 0U, .is_isolated = lacks_ends};
  for (const auto& [name, edges] : of_classes_.edges) {
    const auto is_silent = [&](const auto& each) { return silent.contains(each); };
    out.groups += std::ranges::all_of(edges, is_silent) ? 1U : 0U;
    out.is_isolated = out.is_isolated && std::ranges::all_of(edges, [&](const auto& each) {
                        return each == node_ || at.twins.contains(each) || is_silent(each);
                      });
  }
  return out;
}

} // namespace glocal::actors
