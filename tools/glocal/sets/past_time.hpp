#pragma once
// Times as people type them, and as the logs in abuse reports have them. Threading: pure functions.

#include "base/expected.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace glocal::cli {

using wall_ms = std::chrono::sys_time<std::chrono::milliseconds>;

/// What a time without a zone of its own is read in.
class clock_zone {
public:
  /// That of $TZ, or of this machine.
  [[nodiscard]] static clock_zone local() noexcept { return {}; }
  /// `UTC`, `+01:00`, `UTC-5` or `Europe/Berlin`. Abbreviations such as `CST` name several zones, and are refused.
  /// @error text for the user.
  [[nodiscard]] static expected<clock_zone, std::string> named(std::string_view name);

  /// @error text for the user: the clocks of a named zone have skipped that time, or shown it twice.
  [[nodiscard]] expected<wall_ms, std::string> to_utc(std::chrono::local_time<std::chrono::milliseconds> shown) const;

private:
  std::optional<std::chrono::minutes> offset_;
  const std::chrono::time_zone* rules_ = nullptr;
};

/// RFC 3339, where the seconds may be left out; the date of a mail (RFC 5322) or of a web server's log; or seconds
/// since 1970. It is from 1970 to 2200. @param zone nothing: the text must say its own. @error text for the user.
[[nodiscard]] expected<wall_ms, std::string> time_in(std::string_view text, const std::optional<clock_zone>& zone);

} // namespace glocal::cli
