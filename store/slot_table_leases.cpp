// The leases of a slot's table: which rows hang on them, and what becomes of these when one ends.

#include "store/rules.hpp"
#include "store/slot_table.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {

void slot_table::leased_rows::add(const row_index::row& row) {
  auto& rows = of_table[row.now.table()];
  row.lease_place = static_cast<std::uint32_t>(rows.size());
  rows.push_back(&row);
}

void slot_table::leased_rows::remove(const row_index::row& row) {
  auto& rows = of_table[row.now.table()];
  rows.back()->lease_place = row.lease_place;
  rows[row.lease_place] = rows.back();
  rows.pop_back();
}

std::size_t slot_table::leased_rows::size() const noexcept {
  std::size_t total = 0;
  for (const auto& [in, rows] : of_table)
    total += rows.size();
  return total;
}

const slot_table::held_lease* slot_table::find_lease(lease_id id) const {
  const auto held = leases_.find(id);
  return held == leases_.end() ? nullptr : &held->second;
}

lease_record slot_table::record_of(lease_id id) const {
  lease_record out{id};
  if (const auto* held = find_lease(id))
    out = {id, held->ttl, held->version};
  if (const auto ended = ended_.find(id); ended != ended_.end() && holds(rule::lapse_is_durable))
    out.lapsed = ended->second.at;
  return out;
}

void slot_table::note_lease(lease_id id, changes& out) const {
  if (leases_.contains(id) || ended_.contains(id))
    out.mutations.emplace_back(put_lease{record_of(id)});
  else
    out.mutations.emplace_back(erase_lease{id});
}

slot_table::held_lease* slot_table::hold(lease_id lease, std::span<const lease_record> grants, std::uint64_t stamp,
                                         changes& out) {
  if (const auto held = leases_.find(lease); held != leases_.end())
    return &held->second;
  const auto granted = std::ranges::find(grants, lease, &lease_record::id);
  if (granted == grants.end())
    return nullptr;
  auto& held = leases_[lease] = {granted->ttl, stamp, {}};
  note_lease(lease, out);
  out.leases.push_back({lease, true});
  return &held;
}

void slot_table::detach(const row_index::row& row, changes& out) {
  const auto id = row.now.lease();
  const auto was_last = [&](auto& leases) {
    const auto its = leases.find(id);
    if (its == leases.end())
      return false;
    its->second.rows.remove(row);
    if (its->second.rows.size() > 0)
      return false;
    leases.erase(its);
    note_lease(id, out);
    return true;
  };
  if (has_lapsed(row))
    was_last(ended_);
  else if (was_last(leases_))
    out.leases.push_back({id, false});
}

bool slot_table::renew(const lease_record& lease, std::uint64_t stamp, changes& out) {
  const auto held = leases_.find(lease.id);
  if (held == leases_.end())
    return false;
  if (lease.ttl.count() != 0)
    held->second.ttl = lease.ttl;
  held->second.version = stamp;
  note_lease(lease.id, out);
  return true;
}

bool slot_table::end_lease(lease_id lease, changes& out, std::uint32_t at_once) {
  auto held = leases_.extract(lease);
  if (!held)
    return false;
  auto& tables = held.mapped().rows.of_table;
  for (auto& [in, rows] : tables)
    if (rows.size() <= at_once) {
      // In an order that all replicas share, whatever was attached when.
      std::ranges::sort(rows, {}, [](const auto* row) { return row->now.key(); });
      for (const auto* row : std::exchange(rows, {}))
        remove(*row, out);
    }
  for (auto& [in, rows] : tables)
    if (!rows.empty()) {
      auto& ended = ended_[lease];
      ended.at = index_;
      if (auto& earlier = ended.rows.of_table[in]; earlier.size() < rows.size())
        earlier.swap(rows); // those that keep their places are not looked at
      for (const auto* row : rows)
        ended.rows.add(*row);
    }
  note_lease(lease, out);
  out.leases.push_back({lease, false});
  return true;
}

batch slot_table::sweep(std::size_t most) const {
  batch out;
  std::size_t bytes = 0;
  for (const auto& [id, ended] : ended_)
    for (const auto& [in, rows] : ended.rows.of_table)
      for (const auto* row : rows) {
        bytes += row->now.key().size();
        if (out.size() >= std::min(most, limits::batch_operations) || bytes > limits::batch_bytes)
          return out;
        out.push_back(erase_op{in, std::string{row->now.key()}, row->now.version()});
      }
  return out;
}

std::size_t slot_table::lapsed_count() const noexcept {
  std::size_t total = 0;
  for (const auto& [id, ended] : ended_)
    total += ended.rows.size();
  return total;
}

} // namespace glocal::store
