#pragma once
// Reply tuples that a NAT must not give away. Each is held by an entry without a translation, which the kernel finds
// when it looks for a free port, and which no packet uses. A mark tells such entries from the function's own.
//
// Threading: one thread at a time.

#include "node/drivers/conntrack_editor.hpp"
#include "node/drivers/conntrack_event.hpp"

#include <set>
#include <vector>

namespace glocal::node {

class conntrack_reservations {
public:
  /// "gloc".
  static constexpr std::uint32_t mark = 0x676c'6f63;

  /// @param editor outlives this.
  explicit conntrack_reservations(conntrack_editor& editor) : editor_{editor} {}

  /// One that a connection of the function still has is taken when that ends.
  void reserve(const std::vector<model::zoned_tuple>& replies);
  void release(const std::vector<model::zoned_tuple>& replies);
  /// All that there are count as former ones, until they are reserved again.
  void doubt_all() { former_.merge(wanted_); }
  void release_former();

  /// An entry with the mark is there, perhaps of the edge's former process.
  void note_found(const conntrack_entry& entry);
  /// An entry of any kind has ended.
  void note_ended(const conntrack_entry& entry);
  /// Makes the entries that are missing. Call it after the calls above.
  void make_missing();

private:
  conntrack_editor& editor_;
  std::set<model::zoned_tuple> wanted_, former_;
  std::vector<model::zoned_tuple> missing_;
};

} // namespace glocal::node
