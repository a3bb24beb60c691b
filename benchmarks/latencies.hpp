#pragma once
// Every single time of a run, for exact quantiles. A bucket of base/histogram.hpp is up to 6 % wide: next to an aim, it
// does not say on which side a figure is.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace glocal::bench {

class latencies {
public:
  /// @param expected so many are recorded without a new page of memory, which would add to those that follow.
  explicit latencies(std::size_t expected) : ns_(expected) { clear(); }

  void clear() noexcept { ns_.clear(); }
  void record(std::uint64_t nanoseconds) { ns_.push_back(static_cast<float>(nanoseconds)); }

  /// Microseconds; 0 of none. 0 <= q <= 1. Cost: O(all).
  [[nodiscard]] double quantile_us(double q) {
    if (ns_.empty())
      return 0;
    const auto rank = std::min(static_cast<std::size_t>(q * static_cast<double>(ns_.size())), ns_.size() - 1);
    const auto at = ns_.begin() + static_cast<std::ptrdiff_t>(rank);
    std::ranges::nth_element(ns_, at);
    return static_cast<double>(*at) / 1e3;
  }

private:
  std::vector<float> ns_;
};

} // namespace glocal::bench
