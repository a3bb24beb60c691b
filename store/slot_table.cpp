#include "store/slot_table.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {

void slot_image::add(entry row, std::size_t& value_bytes) {
  if (row.value.size() <= value_bytes || row.value.size() < smallest_cold_value) {
    value_bytes -= std::min(value_bytes, row.value.size());
  } else {
    row.value = {};
    cold.push_back(static_cast<std::uint32_t>(entries.size()));
  }
  entries.emplace_back(std::move(row));
}

entry slot_image::row(std::size_t place) const {
  entry out = entries[place];
  if (std::ranges::binary_search(cold, place))
    out.value = values->read(out);
  return out;
}

bool slot_image::has_lapsed(const shared_entry& row) const noexcept {
  const auto its = std::ranges::lower_bound(leases, row.lease(), {}, &lease_record::id);
  return its != leases.end() && its->id == row.lease() && row.version() <= its->lapsed;
}

void slot_image::warm() {
  for (const auto place : cold)
    entries[place] = row(place);
  cold.clear();
  values.reset();
}

slot_table::slot_table(slot_image image, std::size_t smallest_cold)
    : index_{image.index}, smallest_cold_{smallest_cold}, values_{std::move(image.values)} {
  for (const auto& lease : image.leases) {
    if (lease.ttl.count() != 0)
      leases_[lease.id] = {lease.ttl, lease.version, {}};
    if (lease.lapsed != 0)
      ended_[lease.id].at = lease.lapsed;
  }
  auto cold = image.cold.begin();
  for (std::size_t place = 0; place < image.entries.size(); ++place) {
    auto& entry = image.entries[place];
    auto& table_rows = rows_of(entry.table());
    const auto& row = table_rows.insert(std::move(entry));
    if (cold != image.cold.end() && *cold == place) {
      row.is_cold = true;
      ++cold;
    } else {
      value_bytes_ += counted(row.now);
    }
    // An entry whose lease record is missing would never go; it can't come from our own writes, which are atomic.
    if (has_lapsed(row))
      ended_[row.now.lease()].rows.add(row);
    else if (const auto held = leases_.find(row.now.lease()); held != leases_.end())
      held->second.rows.add(row);
  }
  cold_count_ = image.cold.size();
}

row_result slot_table::apply(const operation_view& op, std::span<const lease_record> grants, std::uint64_t stamp,
                             changes& out, bool is_told) {
  const auto* row = rows_of(op.table).find(op.key);
  if (row != nullptr && has_lapsed(*row))
    remove(*std::exchange(row, nullptr), out);
  const auto conflict = [&] {
    ++counters_.conflicts;
    return row_result{op_code::conflict, row != nullptr && is_told ? warm(*row) : shared_entry{}};
  };
  const auto written = [&] {
    auto [code, now] = write(op, row, grants, stamp, out);
    return row_result{code, is_told ? std::move(now) : shared_entry{}};
  };
  switch (op.what) {
  case operation_view::kind::get:
    ++counters_.gets;
    return row != nullptr ? row_result{op_code::ok, warm(*row)} : row_result{op_code::not_found};
  case operation_view::kind::put: ++counters_.puts; return written();
  case operation_view::kind::put_if_absent: ++counters_.puts_if_absent; return row == nullptr ? written() : conflict();
  case operation_view::kind::compare_and_set:
    ++counters_.compare_and_sets;
    return op.expected == (row != nullptr ? row->now.version() : 0) ? written() : conflict();
  case operation_view::kind::erase: break;
  }
  ++counters_.erases;
  if (row == nullptr)
    return {op_code::not_found};
  if (op.expected && *op.expected != row->now.version())
    return conflict();
  remove(*row, out);
  return {op_code::ok};
}

slot_table::written slot_table::write(const operation_view& op, const row_index::row* row,
                                      std::span<const lease_record> grants, std::uint64_t stamp, changes& out) {
  // An unchanged refresh is no change: it costs no revision, no disk and wakes no watcher.
  if (row != nullptr && row->now.lease() == op.lease && warm(*row).value() == op.value)
    return {op_code::ok, row->now};
  const bool moves = row == nullptr || row->now.lease() != op.lease;
  held_lease* lease = nullptr;
  if (op.lease != 0 && moves && (lease = hold(op.lease, grants, stamp, out)) == nullptr)
    return {op_code::no_such_lease, {}};
  if (row != nullptr && moves)
    detach(*row, out);
  shared_entry now{op.table, op.key, op.value, ++index_, op.lease};
  value_bytes_ += counted(now);
  if (row != nullptr) {
    forget_value(*row);
    row->now = now;
  } else {
    row = &rows_of(op.table).insert(now);
  }
  if (lease != nullptr)
    lease->rows.add(*row);
  out.durable |= !is_volatile(op.table);
  out.mutations.emplace_back(put_entry{now});
  out.records.push_back({now});
  return {op_code::ok, std::move(now)};
}

void slot_table::remove(const row_index::row& gone, changes& out) {
  const auto from = gone.now.table();
  shared_entry last{from, gone.now.key(), {}, ++index_, 0};
  detach(gone, out);
  forget_value(gone);
  rows_of(from).erase(gone);
  out.durable |= !is_volatile(from);
  out.mutations.emplace_back(erase_entry{from, std::string{last.key()}});
  out.records.push_back({std::move(last), true});
}

scan_reply_action slot_table::scan(const scan_event& event) {
  ++counters_.scans;
  scan_reply_action reply{event.request, {}, false};
  std::size_t size = 0;
  rows_of(event.from).scan(event.prefix, event.after, [&](const row_index::row& found) {
    if (has_lapsed(found))
      return true;
    auto row = whole(found);
    size += payload_bytes(row);
    // At least one entry, so that a page always moves on.
    reply.more = reply.entries.size() >= event.limit || (size > event.max_bytes && !reply.entries.empty());
    if (!reply.more)
      reply.entries.push_back(std::move(row));
    return !reply.more;
  });
  return reply;
}

row_result slot_table::read(table in, std::string_view key) {
  const auto* row = rows_of(in).find(key);
  return row != nullptr && !has_lapsed(*row) ? row_result{op_code::ok, warm(*row)} : row_result{op_code::not_found};
}

std::vector<row_result> slot_table::read(std::span<const operation_view> gets) {
  std::vector<row_result> out;
  out.reserve(gets.size());
  std::array<std::string_view, row_index::keys_together> keys;
  while (!gets.empty()) {
    const auto in = gets.front().table;
    std::size_t count = 0;
    for (; count < std::min(keys.size(), gets.size()) && gets[count].table == in; ++count)
      keys[count] = gets[count].key;
    rows_of(in).send_for({keys.data(), count});
    for (std::size_t i = 0; i < count; ++i)
      out.push_back(read(in, keys[i]));
    gets = gets.subspan(count);
  }
  return out;
}

entry slot_table::whole(const row_index::row& of) const {
  entry out = of.now;
  if (of.is_cold)
    out.value = values_->read(out);
  return out;
}

const shared_entry& slot_table::warm(const row_index::row& of) {
  if (!of.is_used) // else its line would be written to with each read
    of.is_used = true;
  if (of.is_cold) {
    shared_entry read = whole(of);
    forget_value(of);
    value_bytes_ += counted(read);
    of.now = std::move(read);
  }
  return of.now;
}

void slot_table::cool(const row_index::row& of) {
  const auto& row = of.now;
  shared_entry bare{row.table(), row.key(), {}, row.version(), row.lease()};
  forget_value(of);
  of.now = std::move(bare);
  of.is_cold = true;
  ++cold_count_;
}

void slot_table::forget_value(const row_index::row& of) {
  if (of.is_cold)
    --cold_count_;
  else
    value_bytes_ -= counted(of.now);
  of.is_cold = false;
}

void slot_table::trim(revision flushed, std::size_t keep) {
  if (values_ == nullptr)
    return;
  // Twice around: what was used since the last time is let go of in the second round.
  for (std::size_t i = 0; i < 2 * tables_.size() && value_bytes_ > keep; ++i) {
    trimmed_ = (trimmed_ + 1) % tables_.size();
    tables_[trimmed_].sweep([&](const row_index::row& row) {
      if (row.is_cold || row.now.version() > flushed || !may_be_cold(row.now))
        return true;
      if (row.is_used)
        row.is_used = false;
      else
        cool(row);
      return value_bytes_ > keep;
    });
  }
}

std::size_t slot_table::entry_count() const noexcept {
  std::size_t total = 0;
  for (const auto& rows : tables_)
    total += rows.size();
  return total;
}

table_set slot_table::tables_beyond(std::size_t rows) const noexcept {
  table_set out = 0;
  for (const auto each : all_tables)
    if (tables_[static_cast<std::size_t>(each)].size() > rows)
      out |= set_of(each);
  return out;
}

slot_image slot_table::image() const {
  slot_image out{index_, {}, {}};
  out.entries.reserve(entry_count());
  out.cold.reserve(cold_count_);
  for (const auto& rows : tables_)
    rows.for_each([&](const row_index::row& row) {
      if (row.is_cold)
        out.cold.push_back(static_cast<std::uint32_t>(out.entries.size()));
      out.entries.push_back(row.now);
    });
  if (!out.cold.empty())
    out.values = values_->frozen();
  for (const auto& [id, held] : leases_)
    out.leases.push_back(record_of(id));
  for (const auto& [id, ended] : ended_)
    if (!leases_.contains(id))
      out.leases.push_back(record_of(id));
  std::ranges::sort(out.leases, {}, &lease_record::id);
  return out;
}

} // namespace glocal::store
