#include "actors/subscribers/usage_calendar.hpp"

#include <algorithm>
#include <format>

namespace glocal::actors {

std::chrono::year_month_day usage_calendar::day_of(time_point when) const {
  return std::chrono::year_month_day{floor<std::chrono::days>(zone_->to_local(when))};
}

usage_calendar::time_point usage_calendar::hour_of(time_point when) const {
  const auto rule = zone_->get_info(when);
  return std::max(floor<std::chrono::hours>(when + rule.offset) - rule.offset, rule.begin);
}

std::vector<usage_calendar::time_point> usage_calendar::last_hours(time_point now) const {
  std::vector<time_point> out;
  const auto present = hour_of(now);
  for (auto hour = present; hour > present - usage_hours_kept; hour = hour_of(hour - std::chrono::seconds{1}))
    out.push_back(hour);
  std::ranges::reverse(out);
  return out;
}

std::string usage_calendar::text_of(time_point when) const {
  return std::format("{:%FT%R%Ez}", std::chrono::zoned_time{zone_, when}); // fmt knows no zones
}

} // namespace glocal::actors
