#pragma once
// A subscriber's rates down and up, and rates as people write them.
//
// Threading: plain values and pure functions.

#include "base/expected.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace glocal::members {

/// What a meter can tell apart (dataplane/southbound/subscriber_meter.h).
inline constexpr std::uint32_t least_rate_kbps = 8, most_rate_kbps = 100'000'000;

struct rate_plan {
  /// 0: no limit.
  std::uint32_t down_kbps = 0, up_kbps = 0;

  [[nodiscard]] bool has_limit() const noexcept { return down_kbps != 0 || up_kbps != 0; }
  bool operator==(const rate_plan&) const = default;
};

/// In each direction, the lower limit.
[[nodiscard]] rate_plan lower_of(rate_plan one, rate_plan other) noexcept;

/// In kbit/s, of `50M`, `2.5 Mbit/s`, `512kbps` or `5.0E+01M`. `0` and `unlimited` are 0. What may mean two rates, such
/// as `1.000M`, is an error. @param unit_kbps of a bare number; 0: that is an error. @error what is wrong, for the
/// user.
[[nodiscard]] expected<double, std::string> kbps_in(std::string_view text, double unit_kbps = 0);
/// Whether a plan can have that rate.
[[nodiscard]] bool is_in_range(double kbps) noexcept;
/// As kbps_in(), of a rate that has to be in range.
[[nodiscard]] expected<std::uint32_t, std::string> parse_rate(std::string_view text, double unit_kbps = 0);
/// The unit that a heading such as `Download Max Mbps` names, in kbit/s; else 0.
[[nodiscard]] double unit_in_heading(std::string_view heading);
/// `50M`, as parse_rate() reads it.
[[nodiscard]] std::string rate_text(std::uint32_t kbps);

/// Where a comment begins that follows a blank; else the size.
[[nodiscard]] std::size_t comment_after_blank(std::string_view text) noexcept;
/// `down=50M up=10M`
[[nodiscard]] std::string plan_text(rate_plan plan);
/// Takes that off the end of a line of a list, if it is there. @error as of parse_rate().
[[nodiscard]] expected<rate_plan, std::string> take_plan(std::string_view& line);
/// Whether take_plan() would not leave such a label alone, unless a plan follows it after a tab.
[[nodiscard]] bool is_like_plan(std::string_view label);

} // namespace glocal::members
