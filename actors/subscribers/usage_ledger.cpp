#include "actors/subscribers/usage_ledger.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "actors/subscribers/holder.hpp"
#include "base/hash.hpp"
#include "base/random.hpp"

#include <spdlog/fmt/fmt.h>

#include <charconv>
#include <ranges>

namespace glocal::actors {
namespace {

constexpr unsigned usage_groups = 16;
/// With the longest labels, a row stays far below the store's bound on a value.
constexpr std::size_t page_subscribers = 256;

/// Tenant, label, bytes down and up.
using usage_row = std::vector<std::tuple<model::tenant_id, std::string, std::uint64_t, std::uint64_t>>;

unsigned group_of(std::string_view label) noexcept {
  return hash_text(label) % usage_groups;
}

std::string keys_of_month(std::chrono::year_month month) {
  return fmt::format("{}{:04}-{:02}/", model::subscriber_keys::all_usage, int{month.year()}, unsigned{month.month()});
}

std::string keys_of_group(std::chrono::year_month month, unsigned group, std::optional<std::chrono::day> day) {
  return fmt::format("{}{:x}/{}", keys_of_month(month), group, day ? fmt::format("{:02}/", unsigned{*day}) : "");
}

} // namespace

std::size_t usage_ledger::page_of(const subscriber_name& id) {
  if (const auto known = page_of_.find(id); known != page_of_.end())
    return known->second;
  const auto group = group_of(id.label);
  if (!open_pages_.contains(group) || pages_[open_pages_.at(group)].totals.size() == page_subscribers) {
    const std::chrono::year_month_day date{day_};
    open_pages_[group] = pages_.size();
    pages_.push_back({fmt::format("{}{:016x}.{}/{}", keys_of_group(date.year() / date.month(), group, date.day()),
                                  writer_, pages_.size(), edge_)});
  }
  return page_of_[id] = open_pages_.at(group);
}

void usage_ledger::add(std::chrono::sys_days day, const subscriber_name& of, byte_counts more) {
  if (day != day_ || pages_.empty()) {
    (void)unwritten();
    day_ = day;
    writer_ = random_bits(); // a clock that is set back must not overwrite that day's rows
    pages_.clear();
    page_of_.clear();
    open_pages_.clear();
  }
  const auto index = page_of(of);
  pages_[index].totals[of].add(more);
  changed_.insert(index);
}

const usage_ledger::row_values& usage_ledger::unwritten() {
  for (const auto index : std::exchange(changed_, {})) {
    usage_row row;
    for (const auto& [id, total] : pages_[index].totals)
      row.emplace_back(id.tenant, id.label, total.down, total.up);
    unwritten_[pages_[index].key] = nlohmann::json(row).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
  return unwritten_;
}

void usage_ledger::write(const set_rows& rows) {
  store::batch writes;
  for (const auto& [key, value] : unwritten())
    writes.emplace_back(store::put_op{store::table::sets, key, value, 0});
  (void)rows.execute_all(std::move(writes));
  unwritten_.clear();
}

void read_usage(const set_rows& rows, const usage_period& period, const std::optional<std::string>& label,
                const std::function<void(std::chrono::day, const subscriber_name&, byte_counts)>& take) {
  const auto day_at = keys_of_group(period.month, 0, {}).size();
  const auto read_page = [&](const std::vector<store::entry>& page) {
    for (const auto& row : page) {
      unsigned day = 0;
      const auto digits = std::string_view{row.key}.substr(day_at, 2);
      (void)std::from_chars(digits.begin(), digits.end(), day);
      for (auto& [tenant, its, down, up] : value_in<usage_row>(row.value).value_or(usage_row{}))
        if (!label || its == *label)
          take(std::chrono::day{day}, {tenant, std::move(its)}, {down, up});
    }
  };
  for (unsigned group = 0; group < usage_groups; ++group)
    if (!label || group == group_of(*label))
      rows.scan(keys_of_group(period.month, group, period.day), read_page);
}

void forget_usage(const set_rows& rows, std::chrono::sys_days today) {
  constexpr std::chrono::months looked_back{12}; // the cluster may have been off
  const std::chrono::year_month_day date{today};
  const auto oldest_kept = date.year() / date.month() - usage_kept;
  for (auto month = oldest_kept - looked_back; month < oldest_kept; month += std::chrono::months{1})
    rows.scan(keys_of_month(month), [&](const std::vector<store::entry>& page) {
      store::batch erasures;
      for (const auto& row : page)
        erasures.emplace_back(store::erase_op{store::table::sets, row.key});
      (void)rows.execute_all(std::move(erasures));
    });
}

} // namespace glocal::actors
