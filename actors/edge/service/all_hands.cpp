#include "actors/edge/service/all_hands.hpp"

#include "actors/model/keys.hpp"
#include "actors/policy/maglev.hpp"

#include <algorithm>
#include <string_view>
#include <unordered_set>

namespace glocal::actors {

void all_hands::follow(const model::class_digest& first) {
  // More instances than entries in the hash's table: as with any other policy, a hand has to do.
  constexpr auto most = policy::maglev_table::size / model::class_digest::max_candidates;
  const std::size_t count = first.hands > most ? 1 : std::max(1u, first.hands);
  auto& its = classes_[first.vnf_class];
  for (; its.watches.size() >= count; its.watches.pop_back())
    state_.unsubscribe(its.watches.back());
  its.hands.resize(count);
  its.hands.front() = first;
  while (its.watches.size() + 1 < count)
    its.watches.push_back(watch(first.vnf_class, static_cast<std::uint32_t>(its.watches.size() + 1)));
  if (count > 1)
    tell_if_whole(first.vnf_class, its);
  else if (!its.told.empty())
    tell_(first.vnf_class, its.told = {});
}

subscription_id all_hands::watch(const std::string& vnf_class, std::uint32_t hand) {
  const auto key = topic::key(store::table::digests, model::keys::digest(vnf_class, hand));
  return state_.subscribe(key, [this, vnf_class, hand](const state_event& event) {
    auto& its = classes_.at(vnf_class);
    if (hand >= its.hands.size() || event.what != store::watch_event::kind::put)
      return;
    if (auto digest = reader_.read(vnf_class, event)) {
      its.hands[hand] = std::move(*digest);
      tell_if_whole(vnf_class, its);
    }
  });
}

void all_hands::tell_if_whole(const std::string& vnf_class, dealt_class& its) {
  const auto& first = its.hands.front();
  std::size_t count = 0;
  for (const auto& hand : its.hands) {
    if (hand.hands != first.hands || hand.dealt != first.dealt)
      return;
    count += hand.candidates.size();
  }
  if (first.dealt != 0 && count != first.dealt)
    return;
  std::unordered_set<std::string_view> names; // hands of two deals have one in common very soon
  for (const auto& hand : its.hands)
    for (const auto& each : hand.candidates)
      if (!names.insert(each.instance).second)
        return;
  chain_chooser::members all;
  for (const auto& hand : its.hands)
    for (const auto& each : hand.candidates)
      all.emplace(each.instance, each.node);
  if (all != its.told)
    tell_(vnf_class, its.told = std::move(all));
}

} // namespace glocal::actors
