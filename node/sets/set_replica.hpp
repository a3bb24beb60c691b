#pragma once
// One set as one edge has it. It goes from head to head of the store: in place while the log has the changes since, and
// otherwise by a new table, which takes the place of the former one when it is whole.
//
// Threading: one thread calls follow(); lcores and actors read what it has put into the edge's sets meanwhile.

#include "actors/edge/shared/edge_sets.hpp"
#include "node/sets/set_lineage.hpp"
#include "node/sets/set_scope.hpp"

#include <filesystem>
#include <stop_token>

namespace glocal::node {

struct replica_state {
  /// Of what is in force; nothing before the set is read.
  std::optional<actors::set_position> at{};
  std::uint64_t members = 0, memory_bytes = 0;
  /// How often a table was built, and how often the members for one came from the edge's own copy.
  std::uint64_t builds = 0, warm_starts = 0;
  /// The edge has left the members behind other edges out.
  bool is_partial = false;
  /// The store has lost the set or its latest changes, and the edge keeps what it had.
  bool is_lost = false;
  /// Why it is not at the store's head; empty when nothing failed.
  std::string problem{};
};

class set_replica {
public:
  /// REQUIRES: `rows` and `sets` outlive the replica.
  set_replica(std::string name, const actors::set_rows& rows, actors::edge_sets& sets, std::filesystem::path copy)
      : name_{std::move(name)}, rows_{rows}, sets_{sets}, copy_{std::move(copy)} {}

  /// Blocks. Throws set_error; what was in force stays so then.
  void follow(const actors::set_head& head, const set_scope& scope, const std::stop_token& stop = {});
  /// Call it first: whether the store has lost what the edge has (set_lineage.hpp). If so, that is in force afterwards.
  /// @param head null: the store has none. Blocks, and throws set_error.
  [[nodiscard]] bool outlives_store(const actors::set_head* head, const set_scope& scope,
                                    const std::stop_token& stop = {});
  /// Renews the edge's own copy if it would be of no use at `head`, or has been behind for a while. Blocks.
  /// @return when to call it again, if the copy is behind.
  std::optional<std::chrono::steady_clock::time_point> keep_copy(const actors::set_head& head);
  /// The store has the set no more.
  void forget();

  [[nodiscard]] const replica_state& state() const noexcept { return state_; }

private:
  /// False when the log does not lead from here to the head, or the table refuses the changes.
  [[nodiscard]] bool follow_log(const actors::set_head& head, const set_scope& scope);
  [[nodiscard]] std::optional<members::member_list> members_from_copy(const actors::set_head& head,
                                                                      const set_scope& scope);
  void build(const actors::set_head& head, const set_scope& scope, const std::stop_token& stop);
  void put_in_force(members::member_list list, const actors::set_position& at, const set_scope& scope,
                    bool is_from_copy, const std::stop_token& stop);
  void write_copy();
  void note_position(const actors::set_position& at);

  const std::string name_;
  const actors::set_rows& rows_;
  actors::edge_sets& sets_;
  const std::filesystem::path copy_;
  std::shared_ptr<dataplane::member_table> table_;
  std::shared_ptr<actors::shared_members> members_;
  /// The fingerprint of the scope that the table was built for, and its members then.
  std::uint64_t scope_ = 0, built_with_ = 0;
  std::optional<actors::set_position> copied_at_;
  std::chrono::steady_clock::time_point next_copy_;
  set_lineage lineage_{copy_};
  replica_state state_;
};

} // namespace glocal::node
