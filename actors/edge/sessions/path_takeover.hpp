#pragma once
// Takes over the paths that are to be handed from one source to an instance of this edge (model::path_handover).
//
// It restores their sessions, and then puts the instance in the source's place on each path by compare-and-set. So no
// packet comes to the instance before its session, and nothing changes without the store. Paths have their turns in
// the order in which they were handed over, which is the busiest first (path_keeper.hpp).
// Threading: used only from within the session keeper.

#include "actors/edge/sessions/session_import.hpp"

#include <map>

namespace glocal::actors {

struct versioned_path {
  model::service_path path;
  store::revision version = 0;
  /// Rises with each row that the edge hears of.
  std::uint64_t arrival = 0;
};
using versioned_paths = std::map<model::path_id, const versioned_path*>;

class path_takeover {
public:
  /// As of session_import.
  path_takeover(const session_context& context, const session_owner& owner, session_writer& writer, std::string source,
                session_import::tagging tags);

  /// @param pending the paths whose rows say now that they go from the source to the instance.
  void look(const versioned_paths& pending);
  /// Whether the instance is getting the path's sessions, or has just got them.
  [[nodiscard]] bool has(model::path_id id) const { return import_.wants(id); }
  [[nodiscard]] bool is_over() const noexcept { return !import_.wants_any() && switching_ == 0; }

private:
  void switch_paths(const versioned_paths& pending);
  void note_conflict(const versioned_path& tried);
  void report();

  const session_context& context_;
  const session_owner& owner_;
  const std::string source_;
  session_import import_;
  /// The version of each path that a compare-and-set was sent for, and when.
  std::map<model::path_id, std::pair<store::revision, session_context::time_point>> sent_;
  /// Batches that are under way, and paths that were switched since the last report.
  std::size_t switching_ = 0, switched_ = 0;
  callback_guard guard_;
};

} // namespace glocal::actors
