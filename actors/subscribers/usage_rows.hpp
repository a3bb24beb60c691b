#pragma once
// Subscribers' bytes by day and by hour, as rows of table `sets` (docs/formats.md).
//
// A row has the totals of some subscribers, of one day or hour and one process of one edge. Only that process changes
// it, and always writes it whole. So a write that is repeated counts nothing twice, and one that is lost is made good
// by the next. Readers add the rows up. A key names one of 16 groups, so that one name's readers leave out the others.
// Threading: thread-safe. What takes set_rows blocks, and throws set_error.

#include "actors/sets/set_rows.hpp"
#include "actors/subscribers/usage_calendar.hpp"

namespace glocal::actors {

/// Stored as a list (base/fields/json_lists.hpp), so further figures go at the end.
struct usage_line {
  std::uint32_t tenant = 0;
  /// As it was spelt.
  std::string label;
  std::uint64_t down_bytes = 0, up_bytes = 0;
};
using usage_row = std::vector<usage_line>;

inline constexpr unsigned usage_groups = 16;

enum class usage_grouping : std::uint8_t {
  /// All spellings of a name are in one group.
  by_name,
  /// The only rows that 0.3.0 reads.
  by_spelling
};

/// Rows whose keys are `HEAD GROUP/PERIOD/...`.
struct usage_series {
  std::string head;
  /// A day of the month, or the second since 1970 at which an hour begins. Empty: all.
  std::string period{};
  usage_grouping grouping = usage_grouping::by_name;

  [[nodiscard]] static usage_series of_days(std::chrono::year_month month, std::optional<std::chrono::day> day,
                                            usage_grouping grouping);
  [[nodiscard]] static usage_series of_hours(std::optional<std::chrono::sys_seconds> hour = {});

  [[nodiscard]] unsigned group_of(std::string_view label) const;
  /// What the keys of that group begin with.
  [[nodiscard]] std::string keys_of(unsigned group) const;
  /// The PERIOD of one of its keys.
  [[nodiscard]] std::int64_t period_in(std::string_view key) const;
  bool operator==(const usage_series&) const = default;
};

/// Whether it is the key of an hour that is no longer kept.
[[nodiscard]] bool is_old_hour(std::string_view key, std::chrono::sys_seconds now);
/// Cost: reads all rows of hours.
void forget_hours(const set_rows& rows, std::chrono::sys_seconds now);

/// Besides the present one. A month can be compared with the same of the year before.
inline constexpr std::chrono::months usage_kept{13};
void forget_usage(const set_rows& rows, std::chrono::year_month_day today);

} // namespace glocal::actors
