#pragma once
// Changes sets in the store. Each change is checked, then written where no head names it, and then made by one
// compare-and-set. So one that is interrupted at any point has changed nothing.
//
// Each call blocks, and throws set_error. Threading: thread-safe, and several nodes may change one set at once.

#include "actors/sets/set_limits.hpp"
#include "actors/sets/set_reading.hpp"

#include <mutex>
#include <set>

namespace glocal::actors {

/// Removals come first. An addition also relabels.
struct member_changes {
  members::member_list added{}, removed{};

  [[nodiscard]] bool empty() const noexcept { return added.size() + removed.size() == 0; }
};

class set_editor {
public:
  /// Each throws set_error for members that the edges can't hold.
  struct checks {
    std::function<void(const std::string& name, const members::member_list& more)> require_room;
    std::function<void(const members::member_list& all)> require_classifiable;
  };

  set_editor(set_rows rows, checks of_edges) : rows_{std::move(rows)}, checks_{std::move(of_edges)} {}

  /// Throws what load() would, and changes nothing.
  void check_load(const std::string& name, const members::member_list& all) const;
  /// Replaces all members, or makes the set.
  /// @param carried gives the changes, as a log, that are to follow in the same step. It is told the head that goes.
  set_position load(const std::string& name, const members::member_list& all,
                    const std::function<std::string(const set_head&)>& carried = {});
  /// Removes, then adds or relabels, as one step; makes the set if it is not there. To remove what is no member is no
  /// error. Cost: linear in the changes. If they add more than addresses, the whole set is read and tried.
  set_position change(const std::string& name, const members::member_list& added, const members::member_list& removed);
  /// The same for changes that depend on the members. @param decide gets the head, if the set is there, and is called
  /// again when another change comes first. Nothing is written for no changes.
  set_position edit(const std::string& name,
                    const std::function<member_changes(const std::optional<set_head>&)>& decide);
  /// False when there is no such set.
  bool erase(const std::string& name);

  /// Whether fold() has something to do.
  [[nodiscard]] static bool has_long_log(const set_head& head) noexcept;
  /// Writes the older half of the log into a new base. The members stay, and edges that are not far behind go on
  /// without reading the base. Cost: linear in the set.
  void fold(const std::string& name);
  /// Folds the logs that this editor's changes have made long.
  void fold_long_logs();

  [[nodiscard]] const set_rows& rows() const noexcept { return rows_; }

private:
  /// A head with this base, and no log.
  [[nodiscard]] set_head write_base(const members::member_list& all) const;
  void require_place_for(const std::string& name) const;
  void check_additions(const std::string& name, const members::member_list& added, std::string_view log) const;
  /// @param written the extent that has `log`, if that is too long for a tail.
  [[nodiscard]] set_head with_log(const std::string& name, std::optional<set_head> now, std::string_view log,
                                  const std::optional<set_extent>& written, std::size_t additions) const;
  /// Replaces the head by what `next` makes of it, until no other change comes first. Nothing: `next` gave up.
  std::optional<set_head> update(const std::string& name,
                                 const std::function<std::optional<set_head>(std::optional<set_head>)>& next);

  const set_rows rows_;
  const checks checks_;
  /// Guards the others.
  std::mutex mutex_;
  /// This node's changes of one set take turns, instead of losing races to each other.
  std::map<std::string, std::weak_ptr<std::mutex>> turns_;
  std::set<std::string> long_logs_;
};

} // namespace glocal::actors
