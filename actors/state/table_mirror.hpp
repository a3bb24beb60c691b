#pragma once
// A whole copy of the tables `mappings`, `paths` and `instances` with their derived rows, kept by watches of the store.
// An edge has one while the tables fit its cache, and a resolver while edges ask it.
//
// A row that is malformed, or stands under another's key, is logged and leaves the copy as it was.
// Threading: used only from within the actor that owns the store. It must not be destroyed by its listener.

#include "actors/state/row_census.hpp"
#include "actors/state/row_index.hpp"
#include "store/api/store.hpp"

#include <functional>
#include <map>

namespace glocal::actors {

inline constexpr std::array mirrored_tables{store::table::instances, store::table::paths, store::table::mappings};

class table_mirror {
public:
  struct listener {
    /// The derived rows that a row brings come before it.
    std::function<void(const row_change&)> changed;
    /// is_live() or is_current() may say something else.
    std::function<void()> turned;
  };

  /// Opens the watches. @param from outlives this.
  table_mirror(store::store& from, listener tell);
  ~table_mirror();
  table_mirror(const table_mirror&) = delete;
  table_mirror& operator=(const table_mirror&) = delete;

  [[nodiscard]] const row_index& rows() const noexcept { return rows_; }
  /// It has had all that the store had when it began.
  [[nodiscard]] bool is_live() const;
  /// All watches run now.
  [[nodiscard]] bool is_current() const;

private:
  struct watch {
    store::watch_id id = 0;
    bool was_live = false, is_live = false;
  };

  void follow(store::table of, const store::watch_event& event);
  void take(const std::optional<row_change>& change);

  store::store& store_;
  const listener tell_;
  std::map<store::table, watch> watches_;
  row_index rows_;
  row_census census_;
};

} // namespace glocal::actors
