#pragma once
// Where an edge has been in one set, so that it tells the next state of the set from that of a new or rolled-back
// store.
//
// A head follows if its log leads on from here, or if an operator has loaded it and the edge has not been there before.
// Anything else is a *loss*: no head, a shorter or another log, a former load, or a set that an addition has made anew.
// Threading: one thread.

#include "actors/model/acceptance.hpp"
#include "actors/sets/set_rows.hpp"

#include <filesystem>

namespace glocal::node {

class set_lineage {
public:
  /// Begins where the edge's copy is. The former loads are kept in a file beside it.
  explicit set_lineage(const std::filesystem::path& copy);

  void advance(const actors::set_position& to);
  void forget();

  /// @param head null: the store has none. Blocks, and throws set_error.
  [[nodiscard]] bool is_lost(const actors::set_rows& rows, const actors::set_head* head);

private:
  [[nodiscard]] bool leads_to(const actors::set_rows& rows, const actors::set_head& head) const;

  std::filesystem::path loads_file_;
  std::optional<actors::set_position> at_;
  /// When it came there.
  model::acceptance::time_point since_;
  std::vector<std::uint64_t> former_loads_;
  bool is_lost_ = false;
};

} // namespace glocal::node
