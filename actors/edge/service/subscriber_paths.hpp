#pragma once
// The paths that each subscriber's flows of one service are on, as long as it has any flow. By them it keeps its
// instance of a `per_subscriber` class when other instances come, and after a repair.
//
// Threading: none. Cost: O(1), and some 50 bytes for each subscriber.

#include "actors/edge/shared/flow_memory.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <array>
#include <unordered_map>

namespace glocal::actors {

class subscriber_paths {
public:
  /// The first three, and the latest; 0 is none. The earliest whose instance takes flows counts, so that a subscriber
  /// returns to its connections after a drain. Several, also as a branch may have left the class out.
  using used_paths = std::array<model::path_id, 4>;

  void add(const connection_key& flow, model::path_id path) {
    auto& [paths, flows] = by_subscriber_[key_of(flow)];
    ++flows;
    *std::find_if(paths.begin(), paths.end() - 1, [&](auto each) { return each == path || each == 0; }) = path;
  }
  void remove(const connection_key& flow) {
    if (by_subscriber_.empty())
      return;
    if (const auto known = by_subscriber_.find(key_of(flow));
        known != by_subscriber_.end() && --known->second.flows == 0)
      by_subscriber_.erase(known);
  }
  [[nodiscard]] used_paths of(const connection_key& flow) const {
    const auto known = by_subscriber_.empty() ? by_subscriber_.end() : by_subscriber_.find(key_of(flow));
    return known == by_subscriber_.end() ? used_paths{} : known->second.paths;
  }

private:
  struct entry {
    used_paths paths{};
    std::uint32_t flows = 0;
  };

  /// A subscriber is as in subscriber_ring.hpp.
  [[nodiscard]] static std::uint64_t key_of(const connection_key& flow) {
    return hash_bytes(flow.tuple.source.octets.data(), sizeof(std::uint64_t), private_hash_seed() ^ flow.tenant);
  }

  std::unordered_map<std::uint64_t, entry> by_subscriber_;
};

} // namespace glocal::actors
