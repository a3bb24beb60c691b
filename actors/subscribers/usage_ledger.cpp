#include "actors/subscribers/usage_ledger.hpp"

#include "base/fields/json_lists.hpp"
#include "base/random.hpp"

#include <spdlog/fmt/fmt.h>

namespace glocal::actors {

usage_pages::usage_pages(usage_series series, std::string edge)
    : series_{std::move(series)}, edge_{std::move(edge)}, writer_{random_bits()} {}

usage_pages::place usage_pages::new_line(const subscriber_name& of) {
  // With the longest labels, a row stays far below the store's bound on a value.
  constexpr std::size_t most_lines = 256;
  const auto group = series_.group_of(of.label);
  if (!open_pages_.contains(group) || pages_[open_pages_.at(group)].lines.size() == most_lines) {
    open_pages_[group] = pages_.size();
    pages_.push_back({fmt::format("{}{:016x}.{}/{}", series_.keys_of(group), writer_, pages_.size(), edge_)});
  }
  auto& lines = pages_[open_pages_.at(group)].lines;
  lines.push_back({of.tenant, of.label});
  return {open_pages_.at(group), lines.size() - 1};
}

void usage_pages::add(const subscriber_name& of, byte_counts more) {
  const auto [known, is_new] = places_.try_emplace(of);
  if (is_new)
    known->second = new_line(of);
  auto& its = pages_[known->second.page];
  auto& line = its.lines[known->second.line];
  line.down_bytes += more.down;
  line.up_bytes += more.up;
  its.has_changed = true;
}

void usage_pages::take_changes(usage_values& into) {
  for (auto& each : pages_)
    if (std::exchange(each.has_changed, false))
      into[each.key] = fields::to_json_lists(each.lines);
}

void usage_ledger::turn(std::optional<usage_pages>& pages, usage_series to) {
  if (pages && pages->series() == to)
    return;
  if (pages)
    pages->take_changes(unwritten_);
  pages.emplace(std::move(to), edge_);
}

void usage_ledger::turn_to(std::chrono::sys_seconds when, usage_grouping of_days) {
  const auto date = calendar_.day_of(when);
  turn(day_, usage_series::of_days(date.year() / date.month(), date.day(), of_days));
  turn(hour_, usage_series::of_hours(calendar_.hour_of(when)));
  std::erase_if(unwritten_, [&](const auto& row) { return is_old_hour(row.first, when); });
}

void usage_ledger::add(const subscriber_name& of, byte_counts more) {
  if (!day_ || !hour_)
    throw std::logic_error{"usage is added to no day"};
  day_->add(of, more);
  hour_->add(of, more);
}

void usage_ledger::take_changes(extent what) {
  if (day_)
    day_->take_changes(unwritten_);
  if (hour_ && what == extent::days_and_hours)
    hour_->take_changes(unwritten_);
}

const usage_values& usage_ledger::unwritten() {
  take_changes(extent::days_and_hours);
  return unwritten_;
}

void usage_ledger::write(const set_rows& rows, extent what) {
  take_changes(what);
  store::batch writes;
  for (const auto& [key, value] : unwritten_)
    writes.emplace_back(store::put_op{store::table::sets, key, value, 0});
  (void)rows.execute_all(std::move(writes));
  unwritten_.clear();
}

} // namespace glocal::actors
