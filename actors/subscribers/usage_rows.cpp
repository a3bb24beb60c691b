#include "actors/subscribers/usage_rows.hpp"

#include "actors/members/name_rule.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <charconv>

namespace glocal::actors {
namespace {

void erase_usage_rows(const set_rows& rows, const usage_series& of, const auto& is_old) {
  rows.scan(of.head, [&](const std::vector<store::entry>& page) {
    store::batch erasures;
    for (const auto& row : page)
      if (is_old(row.key))
        erasures.emplace_back(store::erase_op{store::table::sets, row.key});
    (void)rows.execute_all(std::move(erasures));
  });
}

} // namespace

usage_series usage_series::of_days(std::chrono::year_month month, std::optional<std::chrono::day> day,
                                   usage_grouping grouping) {
  return {fmt::format("{}{}{:04}-{:02}/", model::subscriber_keys::all_usage,
                      grouping == usage_grouping::by_name ? "days/" : "", int{month.year()}, unsigned{month.month()}),
          day ? fmt::format("{:02}", unsigned{*day}) : "", grouping};
}

usage_series usage_series::of_hours(std::optional<std::chrono::sys_seconds> hour) {
  return {fmt::format("{}hours/", model::subscriber_keys::all_usage),
          hour ? std::to_string(hour->time_since_epoch().count()) : ""};
}

unsigned usage_series::group_of(std::string_view label) const {
  const members::name_rule rule{.is_case_sensitive = grouping == usage_grouping::by_spelling};
  return hash_text(rule.fold(label)) % usage_groups;
}

std::string usage_series::keys_of(unsigned group) const {
  return fmt::format("{}{:x}/{}{}", head, group, period, period.empty() ? "" : "/");
}

std::int64_t usage_series::period_in(std::string_view key) const {
  key.remove_prefix(std::min(key.size(), head.size() + std::string_view{"f/"}.size()));
  std::int64_t out = 0;
  (void)std::from_chars(key.begin(), key.end(), out);
  return out;
}

bool is_old_hour(std::string_view key, std::chrono::sys_seconds now) {
  const auto all = usage_series::of_hours();
  // The oldest hour that is shown may have begun up to an hour before that.
  const auto oldest = now - usage_hours_kept - std::chrono::hours{1};
  return key.starts_with(all.head) && all.period_in(key) < oldest.time_since_epoch().count();
}

void forget_hours(const set_rows& rows, std::chrono::sys_seconds now) {
  erase_usage_rows(rows, usage_series::of_hours(), [&](std::string_view key) { return is_old_hour(key, now); });
}

void forget_usage(const set_rows& rows, std::chrono::year_month_day today) {
  constexpr std::chrono::months looked_back{12}; // the cluster may have been off
  const auto oldest_kept = today.year() / today.month() - usage_kept;
  for (auto month = oldest_kept - looked_back; month < oldest_kept; month += std::chrono::months{1})
    for (const auto grouping : {usage_grouping::by_name, usage_grouping::by_spelling})
      erase_usage_rows(rows, usage_series::of_days(month, {}, grouping), [](std::string_view) { return true; });
}

} // namespace glocal::actors
