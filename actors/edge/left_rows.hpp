#pragma once
// Flows that a service module may have had rows of when it ended, for the next module of its service.
//
// That one hears from the switch which flows go on. Of the others nobody else knows: their publication or erasure was
// under way, or the news of their end. Their rows would stay for as long as the edge runs.
// Threading: any.

#include "actors/edge/flow_memory.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace glocal::actors {

class left_rows {
public:
  /// Nothing is kept for a service that is not open().
  void add(const std::string& service, const std::vector<connection_key>& flows) {
    const std::lock_guard lock{mutex_};
    const auto its = by_service_.find(service);
    if (its == by_service_.end())
      return;
    if (its->second.size() > most_from_before)
      its->second.resize(most_from_before);
    its->second.insert(its->second.end(), flows.begin(), flows.end());
  }

  /// Up to `most`; none when all are taken.
  [[nodiscard]] std::vector<connection_key> take(const std::string& service, std::size_t most) {
    const std::lock_guard lock{mutex_};
    const auto its = by_service_.find(service);
    if (its == by_service_.end())
      return {};
    const auto end = its->second.begin() + static_cast<std::ptrdiff_t>(std::min(most, its->second.size()));
    std::vector<connection_key> out{its->second.begin(), end};
    its->second.erase(its->second.begin(), end);
    return out;
  }

  void open(const std::string& service) {
    const std::lock_guard lock{mutex_};
    by_service_.try_emplace(service);
  }
  /// It gets no other module.
  void close(const std::string& service) {
    const std::lock_guard lock{mutex_};
    by_service_.erase(service);
  }

private:
  /// Of modules whose successors ended too soon to look. Else each would add all flows of the edge once more.
  static constexpr std::size_t most_from_before = std::size_t{1} << 20;

  std::mutex mutex_;
  std::map<std::string, std::deque<connection_key>> by_service_;
};

} // namespace glocal::actors
