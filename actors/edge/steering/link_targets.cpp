#include "actors/edge/steering/link_targets.hpp"

#include "actors/policy/delay_table.hpp"
#include "base/hash.hpp"

#include <tuple>

namespace glocal::actors {

bool link_targets::follow(const std::string& name, const known_edge* now) {
  /// An edge with nothing but instances is a data centre. More chains lead there than to any but a gateway.
  constexpr std::uint8_t without_eids = 1;
  if (now == nullptr || name.empty() || (now->classes.empty() && !now->shortest_prefix))
    return edges_.erase(name) > 0;
  const standing next{!now->classes.empty(), now->shortest_prefix.value_or(without_eids), now->rlocs.front(),
                      now->is_locator, now->further_rlocs};
  const auto [known, is_new] = edges_.try_emplace(name);
  return std::exchange(known->second, next) != next || is_new;
}

bool link_targets::has_instances() const {
  const auto own = edges_.find(node_);
  return own != edges_.end() && own->second.has_instances;
}

std::vector<link_targets::target> link_targets::wanted(bool has_several_ports) const {
  // Beacons should be far apart, which neighbours by name are not. Other equals stay in the order of their names.
  std::multimap<std::tuple<bool, int, std::uint64_t>, target> ranked;
  for (const auto& [node, its] : edges_) {
    ranked.emplace(std::tuple{!its.has_instances, its.length, its.has_instances ? hash_text(node) : 0},
                   target{node, its.rloc, published::never, its.is_locator, its.further_rlocs});
  }
  std::vector<target> out;
  std::size_t beacons = 0, landmarks = 0;
  for (auto& [rank, each] : ranked) {
    if (const auto [has_none, length, lot] = rank; !has_none)
      each.when = beacons++ < policy::beacons ? published::always : published::if_near;
    else if (landmarks++ < (length == 0 ? most_landmarks : least_landmarks))
      each.when = published::always;
    if (each.node != node_ &&
        (each.when != published::never || each.is_locator || has_several_ports || !each.further_rlocs.empty()))
      out.push_back(std::move(each));
  }
  return out;
}

} // namespace glocal::actors
