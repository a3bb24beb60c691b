// The leases of a slot's table: which rows hang on them, and what becomes of these when one ends.

#include "store/rules.hpp"
#include "store/slot_table.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {

namespace {

[[noreturn]] void throw_unlinked(lease_id lease, table in) {
  throw rows_lost{"The store's directory does not have all rows of lease " + std::to_string(lease) + " in table " +
                  std::string{name(in)} + std::string{advice_to_wipe}};
}

} // namespace

void slot_table::leased_rows::in_table::add(const row_index::row& row) {
  row.lease_place = static_cast<std::uint32_t>(rows.size());
  rows.push_back(&row);
}

void slot_table::leased_rows::in_table::remove(const row_index::row& row) {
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

slot_table::leased_rows::in_table* slot_table::leased_with(const row_index::row& row) {
  if (has_lapsed(row.now))
    return &ended_.at(row.now.lease()).rows.of_table[row.now.table()];
  const auto held = leases_.find(row.now.lease());
  return held == leases_.end() ? nullptr : &held->second.rows.of_table[row.now.table()];
}

void slot_table::recount(lease_id lease, table in, leased_rows::in_table& rows) {
  if (!std::exchange(rows.is_recounted, true))
    recounted_.emplace_back(lease, in);
}

void slot_table::add_tallies(std::vector<mutation>& out) {
  for (const auto in : all_tables)
    if ((recounted_tables_ & set_of(in)) != 0)
      out.emplace_back(tally{0, in, rows_of(in).memory.size() + rows_of(in).cold});
  recounted_tables_ = 0;
  for (const auto& what : std::exchange(recounted_, {})) {
    const auto count = [&](auto& leases) -> std::uint64_t {
      const auto its = leases.find(what.first);
      if (its == leases.end())
        return 0;
      auto& rows = its->second.rows.of_table[what.second];
      rows.is_recounted = false;
      return rows.size();
    };
    out.emplace_back(tally{what.first, what.second, count(leases_), count(ended_)});
  }
}

void slot_table::attach(const row_index::row& row, held_lease& to) {
  auto& rows = to.rows.of_table[row.now.table()];
  rows.add(row);
  recount(row.now.lease(), row.now.table(), rows);
}

void slot_table::detach(const row_index::row& row, changes& out) {
  const auto id = row.now.lease();
  const auto was_last = [&](auto& leases) {
    const auto its = leases.find(id);
    if (its == leases.end())
      return false;
    auto& rows = its->second.rows.of_table[row.now.table()];
    rows.remove(row);
    recount(id, row.now.table(), rows);
    if (its->second.rows.size() > 0)
      return false;
    leases.erase(its);
    note_lease(id, out);
    return true;
  };
  if (has_lapsed(row.now))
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

void slot_table::warm_all(lease_id lease, table in, const leased_rows::in_table& rows) {
  const auto ended = ended_.find(lease);
  stored_->scan_links({lease, in, ended == ended_.end() ? 0 : ended->second.at + 1},
                      [&](revision, std::string_view key) {
                        (void)find(in, key);
                        return rows.cold > 0;
                      });
  if (rows.cold > 0)
    throw_unlinked(lease, in);
}

bool slot_table::end_lease(lease_id lease, changes& out, std::uint32_t at_once) {
  if (!leases_.contains(lease))
    return false;
  for (auto& [in, its] : leases_.at(lease).rows.of_table) {
    recount(lease, in, its);
    if (its.cold > 0 && its.size() <= at_once)
      warm_all(lease, in, its);
  }
  auto held = leases_.extract(lease);
  auto& tables = held.mapped().rows.of_table;
  for (auto& [in, its] : tables)
    if (its.size() <= at_once) {
      // In an order that all replicas share, whatever was attached when.
      std::ranges::sort(its.rows, {}, [](const auto* row) { return row->now.key(); });
      for (const auto* row : std::exchange(its.rows, {}))
        remove(*row, out);
    }
  for (auto& [in, its] : tables)
    if (its.size() > 0) {
      auto& ended = ended_[lease];
      ended.at = index_;
      auto& lapsed = ended.rows.of_table[in];
      if (lapsed.rows.size() < its.rows.size())
        lapsed.rows.swap(its.rows); // those that keep their places are not looked at
      for (const auto* row : its.rows)
        lapsed.add(*row);
      lapsed.cold += its.cold;
    }
  note_lease(lease, out);
  out.leases.push_back({lease, false});
  return true;
}

batch slot_table::sweep(std::size_t most) {
  batch out;
  std::size_t bytes = 0;
  bool has_room = true;
  const auto add = [&](table in, std::string_view key, revision version) {
    bytes += key.size();
    has_room = out.size() < std::min(most, limits::batch_operations) && bytes <= limits::batch_bytes;
    if (has_room)
      out.push_back(erase_op{in, std::string{key}, version});
    return has_room;
  };
  const auto add_cold = [&](lease_id lease, revision until, table in, leased_rows::in_table& lapsed) {
    const auto from = std::exchange(lapsed.swept, 0); // what left memory behind it is found in the next round
    const auto before = out.size();
    stored_->scan_links({lease, in, from}, [&](revision version, std::string_view key) {
      if (version > until)
        return false;
      if (!is_outdated(in, key) && !add(in, key, version))
        lapsed.swept = version;
      return has_room;
    });
    if (from == 0 && has_room && out.size() - before < lapsed.cold)
      throw_unlinked(lease, in);
  };
  for (auto& [id, ended] : ended_)
    for (auto& [in, lapsed] : ended.rows.of_table) {
      for (const auto* row : lapsed.rows)
        if (!add(in, row->now.key(), row->now.version()))
          return out;
      if (lapsed.cold > 0)
        add_cold(id, ended.at, in, lapsed);
      if (!has_room)
        return out;
    }
  return out;
}

bool slot_table::leads_to(const lease_link& link, std::string_view key) {
  // One lookup in the engine takes as long as to read thirty that stand side by side.
  constexpr std::size_t together = 128;
  const auto first_of = [](const auto& each) { return each.first; };
  if (links_ahead_.empty() || link < links_ahead_.front().first || link > links_ahead_.back().first) {
    links_ahead_.clear();
    stored_->scan_links(link, [&](revision version, std::string_view its) {
      links_ahead_.emplace_back(lease_link{link.lease, link.table, version}, its);
      return links_ahead_.size() < together;
    });
  }
  const auto found = std::ranges::lower_bound(links_ahead_, link, {}, first_of);
  return found != links_ahead_.end() && found->first == link && found->second == key;
}

/// Sweeps name rows in the order of their links. To read the rows would be a look at the disk for each.
const row_index::row* slot_table::find_lapsed(const operation_view& erase) {
  if (rows_of(erase.table).cold == 0 || ended_.empty() || is_outdated(erase.table, erase.key))
    return nullptr;
  for (const auto& [id, ended] : ended_)
    if (const auto lapsed = ended.rows.of_table.find(erase.table);
        lapsed != ended.rows.of_table.end() && lapsed->second.cold > 0 && erase.expected <= ended.at &&
        leads_to({id, erase.table, erase.expected.value_or(0)}, erase.key))
      return &warm({erase.table, erase.key, {}, erase.expected.value_or(0), id});
  return nullptr;
}

std::size_t slot_table::lapsed_count() const noexcept {
  std::size_t total = 0;
  for (const auto& [id, ended] : ended_)
    total += ended.rows.size();
  return total;
}

} // namespace glocal::store
