#include "actors/edge/service/near_instances.hpp"

#include "actors/model/keys.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

model::class_digest near_instances::with(const model::class_digest& hand) {
  if (hand.hands <= 1) {
    if (const auto small = classes_.extract(hand.vnf_class))
      for (const auto& [edge, its] : small.mapped().by_edge)
        state_.unsubscribe(its.watch);
    return hand;
  }
  if (classes_.empty())
    choose_edges();
  auto& known = classes_[hand.vnf_class];
  known.hand = hand;
  watch_edges(known);
  return merged(known);
}

void near_instances::measured(const std::string& to, std::optional<double> price_us) {
  if (price_us)
    prices_us_[to] = *price_us;
  else
    prices_us_.erase(to);
  if (!classes_.empty() && choose_edges())
    for (auto& [name, each] : classes_)
      watch_edges(each);
}

bool near_instances::choose_edges() {
  /// Edges that are about as far must not take turns with each measurement.
  constexpr double share_of_chosen = 0.8;
  std::vector<std::pair<double, std::string_view>> all;
  all.reserve(prices_us_.size());
  for (const auto& [edge, price_us] : prices_us_)
    all.emplace_back(price_us * (edges_.contains(edge) ? share_of_chosen : 1), edge);
  const auto end = all.begin() + static_cast<std::ptrdiff_t>(std::min(all.size(), nearest_edges));
  std::partial_sort(all.begin(), end, all.end());
  std::set<std::string> chosen{edge_};
  std::for_each(all.begin(), end, [&](const auto& each) { chosen.emplace(each.second); });
  return std::exchange(edges_, chosen) != chosen;
}

/// What the chooser has of an edge that is given up stays until the next hand, which comes with any change of it.
void near_instances::watch_edges(large_class& of) {
  std::erase_if(of.by_edge, [this](const auto& each) {
    const bool is_given_up = !edges_.contains(each.first);
    if (is_given_up)
      state_.unsubscribe(each.second.watch);
    return is_given_up;
  });
  for (const auto& edge : edges_)
    if (const auto [its, is_new] = of.by_edge.try_emplace(edge); is_new)
      its->second.watch = state_.subscribe(
          topic::key(store::table::digests, model::keys::digest_at(of.hand.vnf_class, edge)),
          [this, vnf_class = of.hand.vnf_class, edge](const state_event& event) { follow(vnf_class, edge, event); });
}

/// Other loads alone wait for the next hand: own choices count until so many updates have come.
void near_instances::follow(const std::string& vnf_class, const std::string& edge, const state_event& event) {
  const auto known = classes_.find(vnf_class);
  if (!event.is_change() || known == classes_.end() || !known->second.by_edge.contains(edge))
    return;
  auto digest = reader_.read(vnf_class, event);
  if (!digest)
    return;
  auto& now = known->second.by_edge.at(edge).candidates;
  const auto before = std::exchange(now, std::move(digest->candidates));
  const auto is_same = [](const auto& one, const auto& other) { return one.instance == other.instance; };
  if (!std::is_permutation(now.begin(), now.end(), before.begin(), before.end(), is_same))
    has_changed_(merged(known->second));
}

model::class_digest near_instances::merged(const large_class& of) {
  auto out = of.hand;
  out.candidates.clear();
  std::set<std::string_view> names;
  const auto add = [&](const std::vector<model::class_digest::candidate>& some) {
    for (const auto& each : some)
      if (names.size() < model::class_digest::max_candidates && names.insert(each.instance).second)
        out.candidates.push_back(each);
  };
  for (const auto& [edge, its] : of.by_edge)
    add(its.candidates);
  add(of.hand.candidates);
  return out;
}

} // namespace glocal::actors
