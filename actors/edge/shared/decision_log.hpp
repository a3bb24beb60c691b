#pragma once
// Why an edge has chosen the chains of its latest flows, for `glocal chain explain`. To put a choice into words costs
// several times as much as to make it, so a busy edge keeps only a sample.
//
// Memory: about 2 MB when it is full. Threading: any thread.

#include "actors/edge/shared/weighed_candidate.hpp"
#include "base/net.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <mutex>
#include <optional>
#include <ranges>
#include <vector>

namespace glocal::actors {

class decision_log {
public:
  static constexpr std::size_t kept = 4096;
  static constexpr std::chrono::milliseconds between_samples{20}, burst{4000};

  struct decision {
    std::uint32_t tenant = 0;
    five_tuple tuple;
    /// Of the steady clock.
    std::chrono::nanoseconds time{0};
    std::vector<std::string> chain;
    std::string reason;
    /// Those that the policy has weighed, of all classes.
    std::vector<weighed_candidate> candidates;
  };

  /// Whether to explain the next choice.
  [[nodiscard]] bool wants(std::chrono::nanoseconds now) noexcept {
    const auto next = next_.load(std::memory_order_relaxed);
    if (now < next)
      return false;
    next_.store(std::max<std::chrono::nanoseconds>(next, now - burst) + between_samples, std::memory_order_relaxed);
    return true;
  }

  void add(decision made) {
    const std::scoped_lock lock{mutex_};
    if (all_.size() == kept)
      all_.pop_front();
    all_.push_back(std::move(made));
  }

  /// The latest for this tuple.
  [[nodiscard]] std::optional<decision> find(std::uint32_t tenant, const five_tuple& tuple) const {
    const std::scoped_lock lock{mutex_};
    for (const auto& each : all_ | std::views::reverse)
      if (each.tenant == tenant && each.tuple == tuple)
        return each;
    return std::nullopt;
  }

private:
  std::atomic<std::chrono::nanoseconds> next_{};
  mutable std::mutex mutex_;
  std::deque<decision> all_;
};

} // namespace glocal::actors
