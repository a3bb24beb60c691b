#include "actors/subscribers/edge_usage.hpp"

#include "actors/model/version_gate.hpp"
#include "actors/subscribers/meter_file.hpp"
#include "base/cluster_clock.hpp"
#include "base/log.hpp"

namespace glocal::actors {
namespace {

bool do_all_read_usage_by_name(const set_rows& rows) {
  const auto row =
      rows.execute({store::get_op{store::table::placement, std::string{model::version_gate::key}}}).front().found;
  return row && model::version_gate::parse(row->value).value_or(model::version_gate{}).allows({0, 4, 0});
}

} // namespace

edge_usage::moment edge_usage::present() {
  return {std::chrono::steady_clock::now(), floor<std::chrono::seconds>(cluster_clock::now())};
}

edge_usage::edge_usage(std::string edge, usage_calendar calendar, std::shared_ptr<edge_meters> meters,
                       std::filesystem::path file, clock now)
    : calendar_{calendar}, meters_{std::move(meters)}, file_{std::move(file)}, now_{std::move(now)},
      ledger_{std::move(edge), calendar,
              meters_->with_book([&](meter_book& book) { return read_meter_file(file_, book); })},
      collected_at_{now_().of_cluster} {}

void edge_usage::collect() {
  // The counts are of the time since the last call, unless the clock was set meanwhile.
  constexpr std::chrono::minutes longest_pause{2};
  const auto now = now_();
  const auto since = std::exchange(collected_at_, now.of_cluster);
  ledger_.turn_to(abs(now.of_cluster - since) <= longest_pause ? since : now.of_cluster, grouping_);
  state_.subscribers = meters_->with_book([&](meter_book& book) {
    book.collect(now.steady, [&](const subscriber_name& id, byte_counts counts) { ledger_.add(id, counts); });
    return book.size();
  });
}

void edge_usage::write_to_store(const set_rows& rows) {
  // So an edge writes the days of at most 4,000 subscribers a second, some 150 KB, and an eighth of that for hours.
  constexpr std::chrono::microseconds for_each_subscriber{250}, longest = std::chrono::minutes{1} - period;
  constexpr int days_for_each_hour = 8;
  if (grouping_ != usage_grouping::by_name && do_all_read_usage_by_name(rows))
    grouping_ = usage_grouping::by_name;
  collect();
  const auto now = now_().steady;
  const bool has_hours = now >= hours_due_;
  const auto rest = std::min(static_cast<std::int64_t>(state_.subscribers) * for_each_subscriber, longest);
  days_due_ = now + rest;
  ledger_.write(rows, has_hours ? usage_ledger::extent::days_and_hours : usage_ledger::extent::days);
  if (has_hours)
    hours_due_ = now + days_for_each_hour * rest;
}

usage_state edge_usage::write(const set_rows& rows) {
  const std::lock_guard lock{mutex_};
  const auto now = now_();
  if (is_closed_ || (now.steady < days_due_ && calendar_.hour_of(now.of_cluster) == calendar_.hour_of(collected_at_)))
    return state_;
  try {
    write_to_store(rows);
    if (std::exchange(has_file_, false))
      write_meter_file(file_, {}, nullptr);
    state_ = {.subscribers = state_.subscribers, .writes = state_.writes + 1};
  } catch (const set_error& failure) {
    collect(); // the call may have waited for long
    const auto& waiting = ledger_.unwritten();
    write_meter_file(file_, waiting, nullptr);
    if (!std::exchange(has_file_, true))
      spdlog::info("usage is kept in {} until the store takes it: {}", file_.string(), failure.what());
    state_.waiting_rows = waiting.size();
    state_.problem = failure.what();
  }
  return state_;
}

void edge_usage::close() {
  const std::lock_guard lock{mutex_};
  if (std::exchange(is_closed_, true))
    return;
  collect();
  meters_->with_book([&](const meter_book& book) { write_meter_file(file_, ledger_.unwritten(), &book); });
}

} // namespace glocal::actors
