#pragma once
// The watches of one slot: who watches what, and the history from which a broken watch resumes.
//
// Records of one table reach a subscription in the order of their revisions, without gaps: what the first ones
// (snapshot or resumed) say is exactly what the later ones continue. Pure value; when records may be told is its
// caller's business.

#include "store/api/table_set.hpp"
#include "store/table/slot_table.hpp"

#include <array>
#include <deque>
#include <map>
#include <span>

namespace glocal::store {

/// Bounds of what a slot keeps and does for watches. Volatile tables keep no history: they resume by snapshot.
struct slot_options {
  /// Of each table.
  std::size_t history_changes = ~std::size_t{0};
  /// Of all together; the table that has most gives way.
  std::size_t history_bytes = std::size_t{256} << 20;
  /// Of table flows, which no node watches, and which changes a thousand times as often as all others.
  std::size_t flow_changes = 4096;
  /// A snapshot of more rows is not made records here, which would stop the slot: see publish_action::rows.
  std::size_t told_at_once = ~std::size_t{0};
};

class watch_hub {
public:
  /// @param floor what the state already holds: changes up to it are in no history.
  watch_hub(slot_id slot, const slot_options& options, revision floor);

  /// Adds (or replaces) the subscription and gives its first records: what followed `from`, or a snapshot of `state`.
  [[nodiscard]] publish_action subscribe(const subscribe_event& event, const slot_table& state);
  void unsubscribe(subscription_id id);
  /// Changes of a table will be published soon: adds where they are remembered.
  void expect(table of, lines_ahead& lines) const noexcept;
  /// Remembers the changes and gives them to those who watch them. Consecutive ones for the same subscriptions share
  /// one action, and so one message and one frame; an action never mixes volatile and other tables.
  /// @param changes are moved from.
  [[nodiscard]] std::vector<publish_action> publish(std::span<slot_table::row_change> changes);
  /// For those who want it: all up to `at` was published. Nothing when they were told so already.
  [[nodiscard]] std::optional<publish_action> progress(revision at);
  /// Forgets the history: the state was replaced as a whole. Everybody subscribed gets a snapshot of it, but those who
  /// came from a replica that was ahead of it: they wait until this one has caught up.
  [[nodiscard]] std::vector<publish_action> reset(const slot_table& state);
  /// For a watcher that has seen what this slot never had, as when the store was rolled back: a snapshot of `state`.
  /// Nothing if it has left.
  [[nodiscard]] std::optional<publish_action> rewind(subscription_id id, const slot_table& state);
  /// Those who were ahead of `at` at the last call, and still are.
  [[nodiscard]] std::vector<subscription_id> still_ahead_of(revision at);

  [[nodiscard]] std::size_t subscription_count() const noexcept { return subscriptions_.size(); }
  /// Tables that somebody watches something of.
  [[nodiscard]] table_set watched() const noexcept { return tables_; }

private:
  struct subscription {
    table of{};
    std::string prefix;
    /// Seen elsewhere before it came here.
    revision from = 0;
    bool was_ahead = false;
  };
  void remember(slot_table::row_change change);
  [[nodiscard]] watch_record record_of(const slot_table::row_change& change) const;
  [[nodiscard]] publish_action snapshot(subscription_id id, const subscription& of, const slot_table& state,
                                        revision at, bool compacted) const;

  /// Of one table: who watches which prefix, and how many prefixes there are of each length. A key is looked up once
  /// for each length, so that a change costs the same under ten watches and under ten thousand.
  struct watched_table {
    std::map<std::string, std::vector<subscription_id>, std::less<>> prefixes;
    std::map<std::size_t, std::size_t> lengths;
  };
  /// Ascending.
  [[nodiscard]] std::vector<subscription_id> watchers_of(const shared_entry& row) const;

  slot_id slot_;
  slot_options options_;
  std::map<subscription_id, subscription> subscriptions_;
  std::map<table, watched_table> watched_;
  table_set tables_ = 0;
  std::vector<subscription_id> want_progress_;
  revision told_progress_ = 0;
  /// One for each table: what is busy must not cost the watchers of what is quiet their way back.
  struct history {
    std::deque<slot_table::row_change> changes;
    std::size_t bytes = 0;
    /// Changes up to here are no longer among them.
    revision floor = 0;
  };
  void forget_oldest(history& of);
  [[nodiscard]] const history& history_of(table of) const noexcept { return histories_[static_cast<std::size_t>(of)]; }
  std::size_t history_bytes_ = 0;
  std::array<history, std::size(all_tables) + 1> histories_;
};

} // namespace glocal::store
