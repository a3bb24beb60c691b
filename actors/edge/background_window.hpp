#pragma once
// How many operations that no packet waits for may be under way to the store: rows to publish again, rows to erase.
// There may be millions. They fill the way to the store, and the store itself, only so far that others wait little
// behind them, as in LEDBAT (RFC 6817). With a fixed 1,024 on a thin link, calls timed out and were repeated, the
// lease's renewals among them: the edge lost its lease, and had all its rows to publish once more.
//
// Pure value.

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace glocal::actors {

class background_window {
public:
  static constexpr std::size_t least = 64;
  /// An answer is late when it takes so much longer than the quickest there was. Twice this fits a client's attempt,
  /// and of primaries that are up to so far apart none seems late.
  static constexpr std::chrono::milliseconds target{200};

  explicit background_window(std::size_t most) noexcept : most_{static_cast<double>(most)} {}

  [[nodiscard]] std::size_t size() const noexcept { return static_cast<std::size_t>(size_); }

  /// Doubles it in a round trip, or halves it. @param more_wait else nothing says that more would get through (RFC
  /// 7661).
  void answered(std::size_t operations, std::chrono::nanoseconds took, bool more_wait) noexcept {
    quickest_ = std::min(quickest_, took);
    if (more_wait && took - quickest_ <= target)
      size_ = std::min(most_, size_ + static_cast<double>(operations));
    else
      failed(operations);
  }
  void failed(std::size_t operations) noexcept {
    size_ = std::max<double>(least, size_ - static_cast<double>(operations) / 2);
  }

private:
  double most_, size_ = least;
  std::chrono::nanoseconds quickest_ = std::chrono::nanoseconds::max();
};

} // namespace glocal::actors
