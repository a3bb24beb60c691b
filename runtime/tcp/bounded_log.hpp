#pragma once
// A log_limit for several threads, which also writes the lines. The first line after a period tells how many the period
// left out.
//
// Threading: thread-safe.

#include "base/log.hpp"
#include "runtime/tcp/log_limit.hpp"

#include <mutex>
#include <string_view>

namespace glocal::runtime {

class bounded_log {
public:
  /// @param lines what they are about, in the plural. REQUIRES: it outlives this.
  bounded_log(spdlog::level::level_enum level, std::string_view lines) : level_{level}, lines_{lines} {}

  /// Logs `line`, unless one about `topic` was logged in this period, or too many others were.
  void write(std::string topic, std::string_view line) {
    const auto now = std::chrono::steady_clock::now();
    const std::scoped_lock lock{mutex_};
    if (const auto left_out = limit_.end_period(now); left_out > 0)
      spdlog::log(level_, "{} more {} were not logged", left_out, lines_);
    if (limit_.admit(std::move(topic), now))
      spdlog::log(level_, "{}", line);
  }

private:
  const spdlog::level::level_enum level_;
  const std::string_view lines_;
  std::mutex mutex_;
  log_limit limit_;
};

} // namespace glocal::runtime
