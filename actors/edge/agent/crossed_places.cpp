#include "actors/edge/agent/crossed_places.hpp"

#include <ranges>
#include <set>
#include <utility>

namespace glocal::actors {
namespace {

/// @return those that are counted for the first time, or no more.
template <class Place>
std::vector<Place> recount(std::map<Place, std::size_t>& counts, const std::vector<Place>& before,
                           const std::vector<Place>& now) {
  std::vector<Place> changed;
  for (const auto& place : now)
    if (++counts[place] == 1)
      changed.push_back(place);
  for (const auto& place : before)
    if (--counts.at(place) == 0) {
      counts.erase(place);
      changed.push_back(place);
    }
  return changed;
}

} // namespace

void crossed_places::put(const dataplane::path_program& path, const std::vector<std::string>& instances) {
  places now{{}, instances};
  for (const auto& hop : path.hops)
    if (!hop.local)
      now.rlocs.push_back(hop.rloc);
  auto& known = of_path_[path.id];
  replace(known, now);
  known = std::move(now);
}

void crossed_places::erase(model::path_id id) {
  if (const auto gone = of_path_.extract(id))
    replace(gone.mapped(), {});
}

edges_crossed crossed_places::edges() const {
  return {hops_at_ | std::views::keys | std::ranges::to<std::set>()};
}

void crossed_places::replace(const places& before, const places& now) {
  for (const auto& instance : recount(hops_of_, before.instances, now.instances))
    tell_monitor(instance);
  if (recount(hops_at_, before.rlocs, now.rlocs).empty())
    return;
  if (const auto prober = context_.directory.find(edge_names::link_prober(context_.settings.node)))
    context_.self.send(prober, edges());
}

void crossed_places::tell_monitor(const std::string& instance) const {
  if (const auto monitor = context_.directory.find(edge_names::vnf_monitor(context_.settings.node, instance)))
    context_.self.send(monitor, of(instance));
}

} // namespace glocal::actors
