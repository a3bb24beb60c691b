#pragma once
// The time by which a node erases old holders and usage. It follows the cluster's clock, but at no more than twice the
// speed of the time that the node has run. So a clock that is far ahead erases a day too much for each day that it
// stays so, also where no other node can contradict it, and across restarts: the time is kept in a file.
//
// Threading: one thread, which may block.

#include <chrono>
#include <filesystem>
#include <optional>

namespace glocal::actors {

class retention_clock {
public:
  using time_point = std::chrono::sys_seconds;

  explicit retention_clock(std::filesystem::path file);

  /// Call it every few seconds. @param passed as cluster_clock::passed().
  /// @return no later than that.
  time_point follow(time_point passed, std::chrono::steady_clock::time_point now);

private:
  const std::filesystem::path file_;
  /// Nothing until the node has seen a time that can be right.
  std::optional<time_point> reached_;
  std::optional<std::chrono::steady_clock::time_point> advanced_at_;
  bool is_behind_ = false;
};

} // namespace glocal::actors
