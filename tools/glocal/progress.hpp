#pragma once
// How far a long command is, on standard error: on a terminal one line that is drawn over and gone in the end,
// elsewhere a line every ten seconds. A short command shows nothing.
//
// Threading: any thread.

#include <chrono>
#include <cstdint>
#include <string>

namespace glocal::cli {

class progress {
public:
  progress() = default;
  progress(const progress&) = delete;
  progress& operator=(const progress&) = delete;
  ~progress() { clear(); }

  /// To be called as often as there is news, and while waiting. The time since the beginning is added.
  void show(const std::string& text);
  /// The same behind a bar; without one if `total` is 0.
  void show(std::uint64_t finished, std::uint64_t total, const std::string& text);
  /// Before something else is printed.
  static void clear();

private:
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::chrono::steady_clock::time_point shown_at_ = began_;
};

/// A line on standard error that stays.
void tell(const std::string& line);

} // namespace glocal::cli
