#pragma once
// Who has subscribed to which topic, and whom a row concerns. Pure value.

#include "actors/state/topic.hpp"

#include <array>
#include <map>
#include <set>
#include <vector>

namespace glocal::actors {

template <class Subscriber>
class topic_table {
public:
  /// Whether it is the topic's first.
  bool add(const topic& wanted, const Subscriber& who) {
    const auto [its, is_first] = subscribers_.try_emplace(wanted);
    its->second.insert(who);
    if (is_first && wanted.what == topic::kind::hosts)
      ++host_lengths_[wanted.eids.length];
    return is_first;
  }

  /// Whether it was the topic's last. REQUIRES: it was added.
  bool remove(const topic& wanted, const Subscriber& who) {
    const auto its = subscribers_.find(wanted);
    its->second.erase(who);
    if (!its->second.empty())
      return false;
    if (wanted.what == topic::kind::hosts)
      --host_lengths_[wanted.eids.length];
    subscribers_.erase(its);
    return true;
  }

  /// Those of any of these topics; of `hosts`, also those of the prefixes inside and around it.
  /// Cost: O(log topics) for each topic, and for `hosts` for each prefix length in use.
  [[nodiscard]] std::set<Subscriber> concerned_by(const std::vector<topic>& topics) const {
    std::set<Subscriber> out;
    const auto add = [&](auto at) {
      if (at != subscribers_.end())
        out.insert(at->second.begin(), at->second.end());
    };
    for (const auto& each : topics) {
      if (each.what != topic::kind::hosts) {
        add(subscribers_.find(each));
        continue;
      }
      for (std::uint8_t length = 0; length < each.eids.length; ++length)
        if (host_lengths_[length] > 0)
          add(subscribers_.find(topic::hosts(each.tenant, ip_prefix::make(each.eids.address, length))));
      for (auto at = subscribers_.lower_bound(each);
           at != subscribers_.end() && at->first.what == each.what && at->first.tenant == each.tenant &&
           each.eids.contains(at->first.eids);
           ++at)
        add(at);
    }
    return out;
  }

  [[nodiscard]] const std::map<topic, std::set<Subscriber>>& all() const noexcept { return subscribers_; }

private:
  std::map<topic, std::set<Subscriber>> subscribers_;
  /// How many topics `hosts` have each length.
  std::array<std::size_t, 129> host_lengths_{};
};

} // namespace glocal::actors
