#include "tools/glocal/progress.hpp"

#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <utility>

#include <unistd.h>

namespace glocal::cli {
namespace {

/// A process has one standard error. Guards `is_progress_drawn` and each progress's time.
std::mutex error_line_mutex;
bool is_progress_drawn = false;

constexpr std::string_view erase_line = "\r\033[K";

bool can_draw_over() {
  const char* terminal = std::getenv("TERM");
  return ::isatty(STDERR_FILENO) != 0 && (terminal == nullptr || std::string_view{terminal} != "dumb");
}

} // namespace

void progress::show(const std::string& text) {
  using namespace std::chrono_literals;
  const auto now = std::chrono::steady_clock::now();
  const bool draws = can_draw_over();
  const std::scoped_lock lock{error_line_mutex};
  if (now - began_ < 500ms || now - shown_at_ < (draws ? 100ms : 10'000ms))
    return;
  shown_at_ = now;
  is_progress_drawn = draws;
  const auto line = fmt::format("{} ({})", text, shown_seconds(std::chrono::duration<double>{now - began_}.count()));
  // With wrapping off (DECAWM): of a line that wraps only the end could be erased.
  std::cerr << (draws ? fmt::format("{}\033[?7l{}\033[?7h", erase_line, line) : "glocal: " + line + '\n');
}

void progress::show(std::uint64_t finished, std::uint64_t total, const std::string& text) {
  constexpr std::size_t bar_width = 30;
  if (total == 0)
    return show(text);
  const auto percent = std::min(finished, total) * 100 / total;
  show(fmt::format("[{:<{}}] {:>3} %  {}", std::string(percent * bar_width / 100, '#'), bar_width, percent, text));
}

void progress::clear() {
  const std::scoped_lock lock{error_line_mutex};
  if (std::exchange(is_progress_drawn, false))
    std::cerr << erase_line;
}

void tell(const std::string& line) {
  progress::clear();
  std::cerr << line + '\n';
}

} // namespace glocal::cli
