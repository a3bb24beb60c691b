#pragma once
// The entries of a function's conntrack that somebody waits to hear of (session_edits::watched).
//
// An event has only what has changed, so it makes the entry be read. An end is told as such, even if the tuple has
// another entry by then. Threading: one thread at a time.

#include "actors/edge/shared/session_table.hpp"
#include "node/drivers/conntrack_editor.hpp"
#include "node/drivers/conntrack_event.hpp"

#include <set>
#include <span>
#include <vector>

namespace glocal::node {

class conntrack_watch {
public:
  /// @param editor outlives this.
  explicit conntrack_watch(conntrack_editor& editor) : editor_{editor} {}

  void add(std::span<const model::zoned_tuple> tuples);
  void remove(std::span<const model::zoned_tuple> tuples);
  void clear();

  void note_changed(const conntrack_entry& entry);
  void note_ended(const conntrack_entry& entry);
  /// Events were lost.
  void doubt_all() { due_ = watched_; }

  /// Reads up to so many of those that are due.
  void read_some(std::size_t most);
  [[nodiscard]] bool has_due() const noexcept { return !due_.empty(); }
  [[nodiscard]] std::vector<actors::session_news::watched_entry> take_news() { return std::exchange(news_, {}); }

private:
  /// In any zone.
  [[nodiscard]] std::vector<model::zoned_tuple> watches_of(const conntrack_entry& entry) const;

  conntrack_editor& editor_;
  std::set<model::zoned_tuple> watched_, due_;
  std::vector<actors::session_news::watched_entry> news_;
};

} // namespace glocal::node
