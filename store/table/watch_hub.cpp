#include "store/table/watch_hub.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {
namespace {

std::size_t footprint(const slot_table::row_change& change) noexcept {
  return sizeof change + shared_entry::overhead + payload_bytes(change.row);
}

entry only_table(table of) {
  entry out;
  out.table = of;
  return out;
}

} // namespace

watch_hub::watch_hub(slot_id slot, const slot_options& options, revision floor) : slot_{slot}, options_{options} {
  for (auto& each : histories_)
    each.floor = floor;
}

publish_action watch_hub::subscribe(const subscribe_event& event, const slot_table& state) {
  const auto at = state.index();
  unsubscribe(event.subscription);
  const auto& added =
      subscriptions_.emplace(event.subscription, subscription{event.of, event.prefix, event.from.value_or(0)})
          .first->second;
  auto& watched = watched_[event.of];
  auto& watchers = watched.prefixes[event.prefix];
  watched.lengths[event.prefix.size()] += watchers.empty();
  watchers.push_back(event.subscription);
  tables_ |= set_of(event.of);
  if (event.wants_progress && !is_volatile(event.of))
    want_progress_.push_back(event.subscription);
  const auto& [changes, bytes, floor] = history_of(event.of);
  const bool resumes = event.from && !is_volatile(event.of) && *event.from >= floor;
  if (!resumes)
    return snapshot(event.subscription, added, state, at, event.from.has_value());
  publish_action first{{event.subscription}, {}};
  const auto version_of = [](const auto& change) { return change.row.version(); };
  for (auto missed = std::ranges::upper_bound(changes, *event.from, {}, version_of); missed != changes.end(); ++missed)
    if (missed->row.key().starts_with(event.prefix))
      first.records.push_back(record_of(*missed));
  // A replica that lags behind what the watcher has seen will tell it old records again; those it ignores.
  first.records.push_back({watch_record::kind::resumed, slot_, std::max(at, *event.from), only_table(event.of)});
  return first;
}

void watch_hub::unsubscribe(subscription_id id) {
  const auto gone = subscriptions_.extract(id);
  if (!gone)
    return;
  std::erase(want_progress_, id);
  const auto& [of, prefix, from, was_ahead] = gone.mapped();
  auto& watched = watched_.at(of);
  const auto watchers = watched.prefixes.find(prefix);
  std::erase(watchers->second, id);
  if (!watchers->second.empty())
    return;
  watched.prefixes.erase(watchers);
  if (--watched.lengths.at(prefix.size()) == 0)
    watched.lengths.erase(prefix.size());
  if (watched.lengths.empty())
    tables_ &= static_cast<table_set>(~set_of(of));
}

std::vector<subscription_id> watch_hub::watchers_of(const shared_entry& row) const {
  std::vector<subscription_id> out;
  if ((tables_ & set_of(row.table())) == 0)
    return out;
  const auto watched = watched_.find(row.table());
  for (const auto& [length, count] : watched->second.lengths) {
    if (length > row.key().size())
      break;
    const auto at = watched->second.prefixes.find(row.key().substr(0, length));
    if (at != watched->second.prefixes.end())
      out.insert(out.end(), at->second.begin(), at->second.end());
  }
  std::ranges::sort(out);
  return out;
}

publish_action watch_hub::snapshot(subscription_id id, const subscription& of, const slot_table& state, revision at,
                                   bool compacted) const {
  publish_action out{{id}, {}};
  if (compacted)
    out.records.push_back({watch_record::kind::compacted, slot_, history_of(of.of).floor, only_table(of.of)});
  const auto marks = out.records.size();
  // All of a large table is known to be too much, without the sorting that a first scan takes. So is any part of one
  // with cold rows, which would have to be read here.
  bool is_large = state.cold_count(of.of) > 0 ||
                  (of.prefix.empty() && (state.tables_beyond(options_.told_at_once) & set_of(of.of)) != 0);
  if (!is_large)
    state.scan(of.of, of.prefix, {}, [&](const shared_entry& row) {
      out.records.push_back(snapshot_record(slot_, row));
      is_large = out.records.size() - marks > options_.told_at_once;
      return !is_large;
    });
  if (is_large) {
    out.records.resize(marks);
    out.rows = std::make_shared<const checkpoint>(state.make_checkpoint(of.of, of.prefix));
  }
  out.records.push_back({watch_record::kind::snapshot_end, slot_, at, only_table(of.of)});
  return out;
}

std::optional<publish_action> watch_hub::progress(revision at) {
  if (want_progress_.empty() || std::exchange(told_progress_, at) == at)
    return std::nullopt;
  // It holds for all tables; on the wire a record has to name one.
  return publish_action{want_progress_, {{watch_record::kind::progress, slot_, at, only_table(table::user)}}};
}

std::vector<publish_action> watch_hub::reset(const slot_table& state) {
  histories_.fill({{}, 0, state.index()});
  history_bytes_ = 0;
  std::vector<publish_action> out;
  for (const auto& [id, of] : subscriptions_)
    if (of.from <= state.index())
      out.push_back(snapshot(id, of, state, state.index(), true));
  return out;
}

std::optional<publish_action> watch_hub::rewind(subscription_id id, const slot_table& state) {
  const auto found = subscriptions_.find(id);
  if (found == subscriptions_.end())
    return std::nullopt;
  found->second.from = 0;
  return snapshot(id, found->second, state, state.index(), true);
}

std::vector<subscription_id> watch_hub::still_ahead_of(revision at) {
  std::vector<subscription_id> out;
  for (auto& [id, of] : subscriptions_)
    if (std::exchange(of.was_ahead, of.from > at) && of.was_ahead)
      out.push_back(id);
  return out;
}

watch_record watch_hub::record_of(const slot_table::row_change& change) const {
  return {change.erased ? watch_record::kind::erase : watch_record::kind::put, slot_, change.row.version(), change.row};
}

void watch_hub::expect(table of, lines_ahead& lines) const noexcept {
  if (const auto& kept = history_of(of).changes; !kept.empty())
    lines.add(&kept.back() + 1);
}

std::vector<publish_action> watch_hub::publish(std::span<slot_table::row_change> changes) {
  std::vector<publish_action> out;
  publish_action run;
  bool run_is_volatile = false;
  const auto flush = [&] {
    if (!run.records.empty() && !run.subscriptions.empty())
      out.push_back(std::exchange(run, {}));
    run = {};
  };
  for (auto& change : changes) {
    const auto& row = change.row;
    auto interested = watchers_of(row);
    if (interested != run.subscriptions || is_volatile(row.table()) != run_is_volatile) {
      flush();
      run.subscriptions = std::move(interested);
      run_is_volatile = is_volatile(row.table());
    }
    if (!run.subscriptions.empty())
      run.records.push_back(record_of(change));
    remember(std::move(change));
  }
  flush();
  return out;
}

void watch_hub::remember(slot_table::row_change change) {
  const auto of = change.row.table();
  if (is_volatile(of))
    return;
  auto& its = histories_[static_cast<std::size_t>(of)];
  its.bytes += footprint(change);
  history_bytes_ += footprint(change);
  its.changes.push_back(std::move(change));
  if (its.changes.size() > options_.history_changes ||
      (of == table::flows && its.changes.size() > options_.flow_changes))
    forget_oldest(its);
  while (history_bytes_ > options_.history_bytes)
    forget_oldest(2 * its.bytes > history_bytes_ ? its : *std::ranges::max_element(histories_, {}, &history::bytes));
}

void watch_hub::forget_oldest(history& of) {
  const auto count = forgotten_together(of.changes.size());
  std::for_each_n(of.changes.begin(), count, [](const auto& change) { prefetch_line(change.row.line()); });
  for (std::size_t i = 0; i < count; ++i) {
    const auto& oldest = of.changes.front();
    of.bytes -= footprint(oldest);
    history_bytes_ -= footprint(oldest);
    of.floor = oldest.row.version();
    of.changes.pop_front();
  }
}

} // namespace glocal::store
