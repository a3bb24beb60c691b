#pragma once
// The state machine of one slot: rows and leases, and what each operation does to them.
//
// Deterministic: the same operations in the same order give the same state, results and records on every replica. No
// clock: when a lease runs out is its caller's business (slot_state, replica); here it only ends.
//
// Rows are in memory, with their keys, versions and leases. The values of some may be cold: only the engine has them
// (trim). That changes what an operation costs, and nothing else.
//
// A lease ends in one step, however much hangs on it: many rows only *lapse*. No operation finds these any more, and
// each is erased, for disks and watchers, by the next one that is applied to its key (sweep). To erase 8 million at
// once stopped a store for 23 s.
//
// Invariants: `index` is the number of changes ever made; a lease is held exactly while an entry hangs on it; of a row
// that is cold the engine has the value of just its version.

#include "store/few.hpp"
#include "store/row_index.hpp"
#include "store/slot_events.hpp"
#include "store/table_set.hpp"

#include <array>
#include <map>
#include <span>
#include <string_view>

namespace glocal::store {

class slot_table {
public:
  /// A lease's first entry came, or its last one went.
  struct lease_change {
    lease_id id = 0;
    bool attached = false;
  };
  /// A row came, changed or went at revision row.version().
  struct row_change {
    shared_entry row;
    bool erased = false;
  };
  /// What operations did, for the disk, the watchers and the keeper of lease times.
  struct changes {
    std::vector<mutation> mutations;
    std::vector<row_change> records;
    std::vector<lease_change> leases;
    /// Some change is of a table whose writes must be durable before anybody is told.
    bool durable = false;
  };
  /// What hangs on a lease; each row knows its place.
  struct leased_rows {
    few_map<table, std::vector<const row_index::row*>> of_table;

    void add(const row_index::row& row);
    void remove(const row_index::row& row);
    [[nodiscard]] std::size_t size() const noexcept;
  };
  struct held_lease {
    std::chrono::milliseconds ttl{};
    /// Stamp of the operation that granted or last renewed it.
    std::uint64_t version = 0;
    leased_rows rows;
  };

  /// Reads what is cold with `image.values`. Where that is null, everything stays in memory.
  /// @param smallest_cold values under so many bytes always do.
  explicit slot_table(slot_image image, std::size_t smallest_cold = smallest_cold_value);

  /// Does `op`. A lease it names must be held or among `grants`, which also renew it; `stamp` becomes the version of
  /// leases that are attached or renewed. Counts into counters().
  /// @param is_told whether anybody wants to know what was found: else a write's result is its code alone.
  row_result apply(const operation_view& op, std::span<const lease_record> grants, std::uint64_t stamp, changes& out,
                   bool is_told = true);
  row_result apply(const operation& op, std::span<const lease_record> grants, std::uint64_t stamp, changes& out) {
    return apply(view_of(op), grants, stamp, out);
  }
  /// Adds what apply(op) begins with. @param is_first of several, which share the rest.
  void look_ahead(const operation_view& op, bool is_first, lines_ahead& lines) const noexcept {
    const auto& rows = tables_[static_cast<std::size_t>(op.table)];
    rows.look_ahead(op.key, lines);
    if (is_first)
      rows.expect_insert(lines);
  }
  /// False when the lease is not held. Takes over `ttl` unless that is 0.
  bool renew(const lease_record& lease, std::uint64_t stamp, changes& out);
  /// Erases what hangs on it; in tables where that is more than `at_once` rows, they lapse. False when it is not held.
  bool end_lease(lease_id lease, changes& out, std::uint32_t at_once = all_at_once);
  /// Operations that erase up to `most` lapsed rows, and nothing else whenever they are applied.
  [[nodiscard]] batch sweep(std::size_t most) const;
  [[nodiscard]] bool has_lapsed_rows() const noexcept { return !ended_.empty(); }
  [[nodiscard]] std::size_t lapsed_count() const noexcept;

  // All that gives a value throws value_lost when it is cold and can't be read.

  [[nodiscard]] scan_reply_action scan(const scan_event& event);
  /// As a get says it: ok or not_found. A cold value is in memory then.
  [[nodiscard]] row_result read(table in, std::string_view key);
  /// The same for the table and key of each of `gets`, whose memory is waited for together.
  [[nodiscard]] std::vector<row_result> read(std::span<const operation_view> gets);
  /// Calls `visit(entry) → bool` for the entries with `prefix` and a key > `after` (all when empty), in order,
  /// until it says false. Also for lapsed ones: it is the state that changes go on from.
  template <class Visit>
  void scan(table in, std::string_view prefix, std::string_view after, Visit&& visit) const {
    tables_[static_cast<std::size_t>(in)].scan(prefix, after,
                                               [&](const row_index::row& row) { return visit(whole(row)); });
  }

  /// Lets go of values, until at most `keep` bytes of them are in memory: first of rows that nobody read since the last
  /// time, and only of those that have not changed since revision `flushed`, which the engine has. Cost: O(rows) when
  /// there is nothing to let go of, else some 200 ns for each.
  void trim(revision flushed, std::size_t keep);
  /// Of values in memory that trim could let go of.
  [[nodiscard]] std::size_t value_bytes() const noexcept { return value_bytes_; }
  [[nodiscard]] std::size_t cold_count() const noexcept { return cold_count_; }
  [[nodiscard]] const std::shared_ptr<const value_reader>& values() const noexcept { return values_; }

  [[nodiscard]] const std::map<lease_id, held_lease>& leases() const noexcept { return leases_; }
  [[nodiscard]] const held_lease* find_lease(lease_id id) const;
  [[nodiscard]] revision index() const noexcept { return index_; }
  [[nodiscard]] std::size_t entry_count() const noexcept;
  /// Those that have more than `rows`.
  [[nodiscard]] table_set tables_beyond(std::size_t rows) const noexcept;
  [[nodiscard]] const store_counters& counters() const noexcept { return counters_; }
  void count_expiry() noexcept { ++counters_.leases_expired; }
  /// Everything as it is now, and as it will be read later where it is cold; shares the rows. Cost: O(entries), some 20
  /// ns each.
  [[nodiscard]] slot_image image() const;

private:
  struct ended_lease {
    /// Later rows are of the lease that was granted again.
    revision at = 0;
    leased_rows rows;
  };
  struct written {
    op_code code = op_code::ok;
    /// The row as it is now; none when nothing was written.
    shared_entry now;
  };
  written write(const operation_view& op, const row_index::row* row, std::span<const lease_record> grants,
                std::uint64_t stamp, changes& out);
  void remove(const row_index::row& gone, changes& out);
  [[nodiscard]] bool may_be_cold(const shared_entry& row) const noexcept {
    return row.value().size() >= smallest_cold_;
  }
  [[nodiscard]] std::size_t counted(const shared_entry& row) const noexcept {
    return may_be_cold(row) ? row.value().size() : 0;
  }
  /// With its value, which stays where it is.
  [[nodiscard]] entry whole(const row_index::row& of) const;
  /// With its value, which is in memory from now on.
  [[nodiscard]] const shared_entry& warm(const row_index::row& of);
  void cool(const row_index::row& of);
  /// Its value is about to be another one.
  void forget_value(const row_index::row& of);
  /// None when it is neither held nor granted.
  held_lease* hold(lease_id lease, std::span<const lease_record> grants, std::uint64_t stamp, changes& out);
  [[nodiscard]] lease_record record_of(lease_id id) const;
  /// It has changed, or is gone.
  void note_lease(lease_id id, changes& out) const;
  [[nodiscard]] bool has_lapsed(const row_index::row& row) const noexcept {
    const auto ended = ended_.find(row.now.lease());
    return ended != ended_.end() && row.now.version() <= ended->second.at;
  }
  void detach(const row_index::row& row, changes& out);
  row_index& rows_of(table in) { return tables_[static_cast<std::size_t>(in)]; }

  revision index_;
  std::size_t value_bytes_ = 0, cold_count_ = 0;
  std::size_t smallest_cold_;
  /// Of tables_, where trim goes on.
  std::size_t trimmed_ = 0;
  std::shared_ptr<const value_reader> values_;
  std::array<row_index, std::size(all_tables) + 1> tables_;
  std::map<lease_id, held_lease> leases_;
  /// As long as some of their rows are left.
  std::map<lease_id, ended_lease> ended_;
  store_counters counters_;
};

} // namespace glocal::store
