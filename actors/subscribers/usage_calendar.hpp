#pragma once
// The days and hours into which usage is cut: those of the cluster's time zone.
//
// An hour begins where the zone's clocks show a full hour, or are set. So each lies in one day, and a day has 23 or 25
// of them when daylight saving time begins or ends. Threading: immutable, so thread-safe.

#include "base/time_zone.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace glocal::actors {

inline constexpr std::chrono::hours usage_hours_kept{48};

class usage_calendar {
public:
  using time_point = std::chrono::sys_seconds;

  /// REQUIRES: the IANA database has that zone, as the cluster file's check makes sure.
  explicit usage_calendar(std::string_view zone) : zone_{find_time_zone(zone)} {}

  [[nodiscard]] std::chrono::year_month_day day_of(time_point when) const;
  /// Its beginning.
  [[nodiscard]] time_point hour_of(time_point when) const;
  /// The beginnings of the hours that are kept, up to the present one.
  [[nodiscard]] std::vector<time_point> last_hours(time_point now) const;
  /// `2027-01-08T15:00+01:00`
  [[nodiscard]] std::string text_of(time_point when) const;

private:
  const std::chrono::time_zone* zone_;
};

} // namespace glocal::actors
