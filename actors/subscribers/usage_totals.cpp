#include "actors/subscribers/usage_totals.hpp"

#include "base/fields/json_lists.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {
namespace {

/// Of one subscriber.
struct usage_sums {
  std::map<std::string, std::uint64_t> by_spelling;
  /// By a PERIOD of usage_series.
  std::map<std::int64_t, byte_counts> by_period;

  [[nodiscard]] const std::string& spelling() const {
    return std::ranges::max_element(by_spelling, {}, [](const auto& each) { return each.second; })->first;
  }
};

class usage_adder {
public:
  /// Gives the period to which a row of that period counts; nothing to leave the row out.
  using period_rule = std::function<std::optional<std::int64_t>(std::int64_t)>;

  /// @param name nothing: all subscribers.
  usage_adder(const set_rows& rows, members::name_rule names, const std::optional<std::string>& name, period_rule rule)
      : rows_{rows}, names_{names}, wanted_{name.transform([&](const auto& its) { return names.fold(its); })},
        rule_{std::move(rule)} {}

  void read(const usage_series& series) {
    const auto take = [&](const std::vector<store::entry>& page) {
      for (const auto& row : page)
        if (const auto period = rule_(series.period_in(row.key)))
          add(row, *period);
    };
    if (wanted_ && series.grouping == usage_grouping::by_name)
      rows_.scan(series.keys_of(series.group_of(*wanted_)), take);
    else if (series.period.empty())
      rows_.scan(series.head, take);
    else
      for (unsigned group = 0; group < usage_groups; ++group)
        rows_.scan(series.keys_of(group), take);
  }

  /// By the folded name.
  [[nodiscard]] std::map<subscriber_name, usage_sums>& sums() noexcept { return sums_; }

private:
  void add(const store::entry& row, std::int64_t period) {
    const auto lines = fields::from_json_lists<usage_row>(row.value);
    if (!lines)
      throw set_error{set_error::kind::damaged,
                      "row " + row.key + " of table sets is malformed; run: glocal erase sets " + row.key};
    for (const auto& line : *lines)
      if (auto name = names_.fold(line.label); !wanted_ || name == *wanted_) {
        auto& its = sums_[{line.tenant, std::move(name)}];
        its.by_spelling[line.label] += line.down_bytes + line.up_bytes;
        its.by_period[period].add({line.down_bytes, line.up_bytes});
      }
  }

  const set_rows& rows_;
  const members::name_rule names_;
  const std::optional<std::string> wanted_;
  const period_rule rule_;
  std::map<subscriber_name, usage_sums> sums_;
};

/// A name's are by day.
std::vector<usage_total<usage_period>> totals_of_days(const set_rows& rows, members::name_rule names,
                                                      const std::optional<std::string>& name,
                                                      const usage_period& period) {
  usage_adder adder{rows, names, name, [&](std::int64_t day) { return name ? day : 0; }};
  for (const auto grouping : {usage_grouping::by_name, usage_grouping::by_spelling})
    adder.read(usage_series::of_days(period.month, period.day, grouping));
  std::vector<usage_total<usage_period>> out;
  for (const auto& [id, its] : adder.sums())
    for (const auto& [day, bytes] : its.by_period)
      out.push_back({{id.tenant, its.spelling()},
                     name ? usage_period{period.month, std::chrono::day{static_cast<unsigned>(day)}} : period,
                     bytes});
  return out;
}

} // namespace

std::vector<usage_total<usage_period>> usage_of_all(const set_rows& rows, members::name_rule names,
                                                    const usage_period& period) {
  return totals_of_days(rows, names, std::nullopt, period);
}

std::vector<usage_total<usage_period>> usage_by_day(const set_rows& rows, members::name_rule names,
                                                    const std::string& name, const usage_period& period) {
  return totals_of_days(rows, names, name, period);
}

std::vector<usage_total<std::chrono::sys_seconds>> usage_by_hour(const set_rows& rows, members::name_rule names,
                                                                 const std::string& name,
                                                                 const usage_calendar& calendar,
                                                                 std::chrono::sys_seconds now) {
  const auto hours = calendar.last_hours(now);
  const auto shown_hour = [&](std::int64_t second) -> std::optional<std::int64_t> {
    const std::chrono::sys_seconds began{std::chrono::seconds{second}};
    if (began < hours.front() || began > now)
      return std::nullopt;
    return std::prev(std::ranges::upper_bound(hours, began))->time_since_epoch().count();
  };
  usage_adder adder{rows, names, name, shown_hour};
  adder.read(usage_series::of_hours());
  std::vector<usage_total<std::chrono::sys_seconds>> out;
  for (auto& [id, its] : adder.sums())
    for (const auto hour : hours)
      out.push_back({{id.tenant, its.spelling()}, hour, its.by_period[hour.time_since_epoch().count()]});
  return out;
}

} // namespace glocal::actors
