#include "actors/subscribers/retention_clock.hpp"

#include "base/log.hpp"
#include "base/os/state_file.hpp"

#include <algorithm>
#include <istream>
#include <utility>

namespace glocal::actors {

retention_clock::retention_clock(std::filesystem::path file) : file_{std::move(file)} {
  std::uint32_t seconds = 0;
  if (read_state_lines(file_, "history is erased by the present clock",
                       [&](std::istream& line) { return static_cast<bool>(line >> seconds); }) &&
      seconds != 0)
    reached_ = time_point{std::chrono::seconds{seconds}};
}

retention_clock::time_point retention_clock::follow(time_point passed, std::chrono::steady_clock::time_point now) {
  using namespace std::chrono;
  // A machine without a battery begins in 1970, and would need decades to catch up.
  constexpr sys_days earliest_right = 2026y / January / 1;
  constexpr minutes between_writes{10};
  constexpr int most_speed = 2;
  if (passed < earliest_right)
    return passed;
  advanced_at_ = advanced_at_.value_or(now);
  if (const auto run = floor<seconds>(now - *advanced_at_); !reached_ || run >= between_writes) {
    reached_ = reached_ ? std::clamp(passed, *reached_, *reached_ + most_speed * run) : passed;
    advanced_at_ = now;
    if (const auto failure = write_state_file(file_, fmt::format("{}\n", reached_->time_since_epoch().count())))
      spdlog::warn("cannot write {}: {}", file_.string(), failure.message());
  }
  const auto ahead = floor<days>(passed - *reached_).count();
  if (!std::exchange(is_behind_, ahead > 1) && is_behind_)
    spdlog::warn("the clock is {} days further than this node has run; if it is wrong, set it. Old holders and usage "
                 "are erased that much later, until the node has caught up",
                 ahead);
  return std::min(passed, *reached_);
}

} // namespace glocal::actors
