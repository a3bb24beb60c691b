#pragma once
// When an instance's monitor wakes, and at which of these looks it checks the instance.
//
// A check costs a packet through the function and a dozen system calls; a look only reads counters. So at an edge with
// many instances one that is up and idle *rests*: it is checked once in `rest_period`. It is checked at every look
// again from its first packet or flow, and from the first check that it misses.
//
// Wake-ups of the node are the rest of the cost. So looks are on a grid that neighbouring instances share, and the
// monitor of a resting instance that no path crosses sleeps until its next check.
// Pure value.

#include "base/hash.hpp"
#include "dataplane/wire/port_id.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace glocal::actors {

class check_schedule {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using duration = std::chrono::steady_clock::duration;

  /// An edge with no more instances checks all at every look.
  static constexpr std::size_t few_instances = 4;
  /// So much later at most the failure of one that rests is noticed. It rests when it has been idle for as long.
  static constexpr std::chrono::seconds rest_period{1};
  /// The instances of so many ports wake together. Hundreds at once would keep new flows waiting.
  static constexpr std::size_t ports_together = 32;

  /// What a look has found.
  struct sight {
    /// It is up, and has answered the latest check that was sent.
    bool is_well = false;
    /// It has flows, or has had packets since the look before.
    bool is_used = false;
    bool is_one_of_many = false;
  };

  /// @param period between two looks. The edges of a lab have one clock, so `node` shifts the grid.
  check_schedule(duration period, std::string_view node, dataplane::port_id arm)
      : period_{period}, looks_per_rest_{std::max<std::int64_t>(rest_period / period, 1)},
        shift_{static_cast<duration::rep>(hash_text(node, arm / ports_together) %
                                          static_cast<std::uint64_t>((period * looks_per_rest_).count()))} {}

  /// Between half a period and a whole one after `now`: a check needs its time to come back.
  [[nodiscard]] time_point next_look(time_point now) const noexcept {
    const auto left = period_ - on_grid(now) % period_;
    return now + (left >= period_ / 2 ? left : (left + period_) / 2);
  }

  /// The look at which one that rests is checked next.
  [[nodiscard]] time_point next_rest(time_point now) const noexcept {
    const auto rest = period_ * looks_per_rest_;
    return now + rest - on_grid(now) % rest;
  }

  /// Call it at each look. @return whether to check the instance now.
  [[nodiscard]] bool look(time_point now, const sight& seen) noexcept {
    if (seen.is_used)
      used_until_ = now + rest_period;
    is_resting_ = seen.is_one_of_many && seen.is_well && now >= used_until_ && looks_per_rest_ > 1;
    const auto rest = on_grid(now) / (period_ * looks_per_rest_);
    const bool is_due = !is_resting_ || rest != checked_in_;
    checked_in_ = rest;
    return is_due;
  }

  [[nodiscard]] bool is_resting() const noexcept { return is_resting_; }

private:
  [[nodiscard]] duration on_grid(time_point now) const noexcept { return now.time_since_epoch() + shift_; }

  duration period_;
  std::int64_t looks_per_rest_;
  duration shift_;
  time_point used_until_;
  /// The number of the rest period of the latest check.
  std::int64_t checked_in_ = -1;
  bool is_resting_ = false;
};

} // namespace glocal::actors
