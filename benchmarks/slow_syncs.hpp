#pragma once
// Time in which writes waited for a disk that had paused. With a hundredth of it the slowest hundredth of an even load
// is the disk's: a virtual one was seen to take 0.2 s for a flush, while no processor time was stolen.

#include "tests/store/store_processes.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

namespace glocal::bench {

/// Asks the nodes when it is made and in share(), which costs each some milliseconds: do both outside of what is timed.
class slow_syncs {
public:
  /// @param cluster outlives this, and none of its nodes starts anew.
  explicit slow_syncs(const test::store_processes& cluster) : cluster_{cluster}, before_{cluster.slow_sync_times()} {}

  /// Of the time since this was made, what the node that had most spent in syncs of 10 ms and more.
  [[nodiscard]] double share() const {
    const std::chrono::duration<double> passed = std::chrono::steady_clock::now() - begun_;
    const auto after = cluster_.slow_sync_times();
    std::chrono::microseconds most{};
    for (std::size_t node = 0; node < after.size(); ++node)
      most = std::max(most, after[node] - before_[node]);
    return most / passed;
  }

private:
  const test::store_processes& cluster_;
  const std::vector<std::chrono::microseconds> before_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
};

} // namespace glocal::bench
