#pragma once
// Addresses of one tenant that have got a new holder, or whose holder was disconnected: all that they began before a
// time has to end.
//
// Threading: a plain value.

#include "base/net.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>

namespace glocal::actors {

class ended_addresses {
public:
  using time_point = std::chrono::steady_clock::time_point;

  void add(const ip_prefix& prefix, time_point before) {
    auto& known = prefixes_[prefix];
    known = std::max(known, before);
    lengths_.emplace(prefix.address.family, prefix.length);
  }
  void add(const ended_addresses& more) {
    for (const auto& [prefix, before] : more.prefixes_)
      add(prefix, before);
  }
  /// Leaves out those whose time is earlier.
  void keep_since(time_point oldest) {
    std::erase_if(prefixes_, [&](const auto& each) { return each.second < oldest; });
  }

  /// Whether what the address began at that time has to end. Cost: O(log size) for each length that the prefixes have.
  [[nodiscard]] bool has(const ip_address& address, time_point began) const {
    return std::ranges::any_of(lengths_, [&](const auto& each) {
      const auto found =
          each.first == address.family ? prefixes_.find(ip_prefix::make(address, each.second)) : prefixes_.end();
      return found != prefixes_.end() && began < found->second;
    });
  }
  [[nodiscard]] const std::map<ip_prefix, time_point>& prefixes() const noexcept { return prefixes_; }
  [[nodiscard]] bool empty() const noexcept { return prefixes_.empty(); }

private:
  std::map<ip_prefix, time_point> prefixes_;
  std::set<std::pair<ip_family, std::uint8_t>> lengths_;
};

} // namespace glocal::actors
