#pragma once
// The published paths of one service, by chain. A chain that many flows take has several, so that its load can be
// split: who re-steers a path moves all its flows (path_steering.hpp).
//
// Threading: none; it lives in a service module. Cost: O(paths of the chain), which are few.

#include "actors/edge/service/shared_chain.hpp"
#include "actors/model/model.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace glocal::actors {

class chain_paths {
public:
  using chain = shared_chain::names;

  /// A chain gets another path when each of its own has so many of this edge's flows.
  static constexpr std::size_t flows_per_path = 8;
  static constexpr std::size_t paths_per_chain = 8;
  /// Of a service with so many, each instance is on enough to give some away: no chain gets another.
  static constexpr std::size_t plenty = 1024;

  /// A published path, or one that flows are still on.
  struct path {
    model::path_id id = 0;
    /// This edge's flows.
    std::size_t flows = 0;
    /// As by_chain_ has it; nullptr while it is not published.
    const shared_chain* instances = nullptr;
    /// is_news() has said so.
    bool is_told = false;
  };

  /// The path exists, or has this chain now.
  void put(model::path_id id, const shared_chain& instances) {
    erase(id);
    const auto ways = by_chain_.try_emplace(instances).first;
    auto& made = paths_[id];
    made.id = id;
    made.instances = &ways->first;
    made.is_told = false;
    ways->second.push_back(&made);
    ++published_;
  }
  /// @return its chain when there are flows on it, else nothing.
  std::optional<chain> erase(model::path_id id) {
    const auto known = paths_.find(id);
    if (known == paths_.end() || known->second.instances == nullptr)
      return {};
    auto left = known->second.flows > 0 ? std::optional{known->second.instances->instances()} : std::nullopt;
    const auto ways = by_chain_.find(*known->second.instances);
    std::erase(ways->second, &known->second);
    if (ways->second.empty()) {
      recent_[ways->first.hash() % recent_.size()].reset();
      by_chain_.erase(ways);
    }
    known->second.instances = nullptr;
    --published_;
    forget_unused(known);
    return left;
  }

  struct choice {
    model::path_id id = 0;
    /// All paths of the chain have so many flows that it should get another.
    bool wants_another = false;
    /// Where it is, for is_news(), while the flow that took it is on it.
    path* taken = nullptr;
  };
  /// The chain's path with the fewest of this edge's flows.
  [[nodiscard]] std::optional<choice> choose(const shared_chain& instances) const {
    const auto ways = by_chain_.find(instances);
    if (ways == by_chain_.end())
      return std::nullopt;
    return choice_of(ways->second);
  }
  /// The same, and a flow joins it.
  [[nodiscard]] std::optional<choice> take(const shared_chain& instances) {
    auto& recent = recent_[instances.hash() % recent_.size()];
    if (!recent || recent->instances != instances) {
      const auto ways = by_chain_.find(instances);
      if (ways == by_chain_.end())
        return std::nullopt;
      recent = {instances, &ways->second};
    }
    auto chosen = choice_of(*recent->ways);
    ++chosen.taken->flows;
    return chosen;
  }
  /// A flow joins the chain's path with the lowest id, as at every edge that asks so: the others lose their flows.
  [[nodiscard]] std::optional<choice> take_first(const shared_chain& instances) {
    const auto ways = by_chain_.find(instances);
    if (ways == by_chain_.end())
      return std::nullopt;
    auto* first = *std::ranges::min_element(ways->second, {}, &path::id);
    ++first->flows;
    return choice{first->id, false, first};
  }
  [[nodiscard]] bool contains(const shared_chain& instances) const { return by_chain_.contains(instances); }
  [[nodiscard]] bool contains(model::path_id id) const { return chain_of(id) != nullptr; }
  /// nullptr when the path is not published.
  [[nodiscard]] const chain* chain_of(model::path_id id) const {
    const auto known = paths_.find(id);
    return known == paths_.end() || known->second.instances == nullptr ? nullptr
                                                                       : &known->second.instances->instances();
  }

  /// One of this edge's flows is on the path now, or is no longer. They stay when the path gets another chain.
  void join(model::path_id id) {
    auto& joined = paths_[id];
    joined.id = id;
    ++joined.flows;
  }
  void leave(model::path_id id) {
    if (const auto known = paths_.find(id); known != paths_.end() && known->second.flows > 0) {
      --known->second.flows;
      forget_unused(known);
    }
  }

  /// Whether who asks has yet to be told the path's chain: once since it was put, and always while it is not published,
  /// as nobody else tells it then.
  [[nodiscard]] bool is_news(model::path_id id) {
    const auto known = paths_.find(id);
    return known == paths_.end() || is_news(known->second);
  }
  [[nodiscard]] static bool is_news(path& taken) noexcept {
    return taken.instances == nullptr || !std::exchange(taken.is_told, true);
  }

  /// By chain, in no order; none is without a path.
  [[nodiscard]] const auto& all() const noexcept { return by_chain_; }
  /// Published ones.
  [[nodiscard]] std::size_t size() const noexcept { return published_; }

private:
  [[nodiscard]] choice choice_of(const std::vector<path*>& ways) const {
    auto* least = *std::ranges::min_element(ways, {}, &path::flows);
    const auto with_room = std::ranges::count_if(ways, [](const path* each) { return each->flows < flows_per_path; });
    // The flow that asks takes a place too.
    const bool is_full = with_room == 0 || (with_room == 1 && least->flows + 1 == flows_per_path);
    return {least->id, is_full && ways.size() < paths_per_chain && published_ < plenty, least};
  }
  void forget_unused(std::unordered_map<model::path_id, path>::iterator known) {
    if (known->second.flows == 0 && known->second.instances == nullptr)
      paths_.erase(known);
  }

  struct chain_hash {
    std::size_t operator()(const shared_chain& instances) const noexcept { return instances.hash(); }
  };

  std::unordered_map<shared_chain, std::vector<path*>, chain_hash> by_chain_;
  std::unordered_map<model::path_id, path> paths_;
  /// Of by_chain_, by a chain's hash and as take() was given it: that is mostly the very same one, and no name is read.
  struct recent_chain {
    shared_chain instances;
    const std::vector<path*>* ways = nullptr;
  };
  std::array<std::optional<recent_chain>, 512> recent_;
  std::size_t published_ = 0;
};

} // namespace glocal::actors
