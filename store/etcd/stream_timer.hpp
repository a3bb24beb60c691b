#pragma once
// Says when the stream of an etcd_store's watches has been silent for too long, and when to leave it for another
// endpoint.
//
// An etcd is also silent while it prepares a large revision, as the end of a large lease, and each new connection has
// it prepare the same changes again. So the time after which a stream is left doubles while that keeps happening.
// Pure: its time is that of the last tick. Threading: one owner.

#include <algorithm>
#include <chrono>
#include <utility>

namespace glocal::store {

class stream_timer {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit stream_timer(std::chrono::milliseconds silence_limit) : silence_limit_{silence_limit} {}

  void tick(time_point now) noexcept {
    now_ = now;
    if (heard_ == time_point{})
      heard_ = now;
  }
  /// The stream was opened for the first time, or has told of changes.
  void hear() noexcept { heard_ = now_; }
  /// It was opened again at the same endpoint. Until a heartbeat comes, it is no sign of life that its watches begin:
  /// an etcd without a leader begins them too.
  void reopen() noexcept { is_reopened_ = true; }
  void hear_watch_begin() noexcept {
    if (!is_reopened_)
      hear();
  }
  /// @param is_beginning it only says that the watch of heartbeats has begun.
  void hear_heartbeat(bool is_beginning) noexcept {
    is_reopened_ &= is_beginning;
    hear_watch_begin();
    has_spoken_ = true;
  }

  [[nodiscard]] bool is_silent() const noexcept { return now_ - heard_ > silence_limit_; }
  /// Whether to go to the next endpoint now. If so, that one has as long from now on.
  [[nodiscard]] bool leave() noexcept {
    if (now_ - left_ > doubled_for)
      times_left_ = 0;
    const auto doublings = has_spoken_ ? std::min(times_left_, most_doublings) : 0;
    if (now_ - heard_ <= silence_limit_ * (1 << doublings))
      return false;
    is_reopened_ = false;
    left_ = heard_ = now_;
    times_left_ += std::exchange(has_spoken_, false) ? 1 : 0;
    return true;
  }

private:
  static constexpr unsigned most_doublings = 4;
  /// The doubling begins anew when no stream was left for so long.
  static constexpr std::chrono::minutes doubled_for{2};

  std::chrono::milliseconds silence_limit_;
  time_point now_{}, heard_{};
  /// When a stream was last left, and how often lately; whether the present one has brought a heartbeat.
  time_point left_{};
  unsigned times_left_ = 0;
  bool has_spoken_ = false;
  bool is_reopened_ = false;
};

} // namespace glocal::store
