#pragma once
// Adds up the rows of usage (usage_rows.hpp) by subscriber.
//
// The spellings of a name are one subscriber, under the spelling that has had the most bytes. Totals come by tenant,
// name and time. Threading: thread-safe. Each call blocks, and throws set_error, also for a row that is malformed.

#include "actors/members/name_rule.hpp"
#include "actors/subscribers/meter_book.hpp"
#include "actors/subscribers/usage_rows.hpp"

namespace glocal::actors {

/// A month, or one of its days.
struct usage_period {
  std::chrono::year_month month;
  std::optional<std::chrono::day> day{};
};

template <class Time>
struct usage_total {
  subscriber_name of;
  Time time;
  byte_counts bytes;
};

/// Of each subscriber in the whole period. Cost: the period's rows.
[[nodiscard]] std::vector<usage_total<usage_period>> usage_of_all(const set_rows& rows, members::name_rule names,
                                                                  const usage_period& period);
/// Of the days that had traffic. Cost: a sixteenth of the period's rows, and all that are grouped by spelling.
[[nodiscard]] std::vector<usage_total<usage_period>> usage_by_day(const set_rows& rows, members::name_rule names,
                                                                  const std::string& name, const usage_period& period);
/// Of each of the calendar's last hours, for each tenant in which the name had traffic in them. An hour that was cut in
/// another zone counts where it began. Cost: a sixteenth of the hours' rows.
[[nodiscard]] std::vector<usage_total<std::chrono::sys_seconds>>
usage_by_hour(const set_rows& rows, members::name_rule names, const std::string& name, const usage_calendar& calendar,
              std::chrono::sys_seconds now);

} // namespace glocal::actors
