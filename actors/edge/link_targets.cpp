#include "actors/edge/link_targets.hpp"

namespace glocal::actors {

bool link_targets::follow(const std::string& key, std::optional<mention> now) {
  if (now && (now->node.empty() || now->rloc.is_unspecified()))
    now.reset();
  const auto known = rows_.extract(key);
  const auto former = known ? known.mapped().node : std::string{}, next = now ? now->node : std::string{};
  const auto before = std::pair{standing_of(former), standing_of(next)};
  if (known) {
    auto& its = edges_.at(former);
    its.rlocs.erase(key);
    if (--its.ranks.at(known.mapped().rank) == 0)
      its.ranks.erase(known.mapped().rank);
    if (its.rlocs.empty())
      edges_.erase(former);
  }
  if (now) {
    const auto rank = now->length ? int{*now->length} : of_instance;
    rows_.emplace(key, row{next, rank});
    auto& its = edges_[next];
    its.rlocs.emplace(key, now->rloc);
    ++its.ranks[rank];
  }
  return before != std::pair{standing_of(former), standing_of(next)};
}

std::optional<std::pair<int, ip_address>> link_targets::standing_of(const std::string& node) const {
  const auto known = edges_.find(node);
  if (known == edges_.end())
    return std::nullopt;
  return std::pair{known->second.ranks.begin()->first, known->second.rlocs.rbegin()->second};
}

bool link_targets::has_instances() const {
  const auto own = standing_of(node_);
  return own && own->first == of_instance;
}

std::vector<link_targets::target>
link_targets::wanted(const std::function<bool(const std::string&)>& has_several_ways) const {
  std::multimap<int, target> ranked; // equals stay in the order of their names
  for (const auto& [node, its] : edges_)
    ranked.emplace(its.ranks.begin()->first, target{node, its.rlocs.rbegin()->second});
  std::vector<target> out;
  std::size_t landmarks = 0;
  for (auto& [rank, each] : ranked) {
    const bool is_landmark = rank != of_instance && landmarks < (rank == 0 ? most_landmarks : least_landmarks);
    landmarks += is_landmark ? 1 : 0;
    each.is_published = rank == of_instance || is_landmark;
    if (each.node != node_ && (each.is_published || has_several_ways(each.node)))
      out.push_back(std::move(each));
  }
  return out;
}

} // namespace glocal::actors
