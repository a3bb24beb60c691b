#pragma once
// Changes sets in the store. Each change is checked, then written where no head names it, and then made by one
// compare-and-set. So one that is interrupted at any point has changed nothing.
//
// Each call blocks, and throws set_error. Threading: thread-safe, and several nodes may change one set at once.

#include "node/sets/set_bounds.hpp"

#include <mutex>

namespace glocal::node {

class set_editor {
public:
  /// @param needs_all whether services make all edges take all members of the named set.
  /// REQUIRES: `config` outlives the editor.
  set_editor(set_rows rows, const cluster_config& config, std::function<bool(const std::string&)> needs_all)
      : rows_{std::move(rows)}, config_{config}, needs_all_{std::move(needs_all)} {}

  /// Replaces all members, or makes the set.
  /// @param carried gives the changes, as a log, that are to follow in the same step. It is told the head that goes.
  set_position load(const std::string& name, const members::member_list& all,
                    const std::function<std::string(const set_head&)>& carried = {});
  /// Removes, then adds or relabels, as one step; makes the set if it is not there. To remove what is no member is no
  /// error. Cost: linear in the changes. If they add more than addresses, the whole set is read and tried.
  set_position change(const std::string& name, const members::member_list& added, const members::member_list& removed);
  /// False when there is no such set.
  bool erase(const std::string& name);

  /// Whether fold() has something to do.
  [[nodiscard]] static bool has_long_log(const set_head& head) noexcept;
  /// Writes the older half of the log into a new base. The members stay, and edges that are not far behind go on
  /// without reading the base. Cost: linear in the set.
  void fold(const std::string& name);

  [[nodiscard]] const set_rows& rows() const noexcept { return rows_; }

private:
  /// A head with this base, and no log.
  [[nodiscard]] set_head write_base(const members::member_list& all) const;
  void require_place_for(const std::string& name) const;
  void check_additions(const std::string& name, const members::member_list& added, std::string_view log) const;
  /// Replaces the head by what `next` makes of it, until no other change comes first. Nothing: `next` gave up.
  std::optional<set_head> update(const std::string& name,
                                 const std::function<std::optional<set_head>(std::optional<set_head>)>& next);

  const set_rows rows_;
  const cluster_config& config_;
  const std::function<bool(const std::string&)> needs_all_;
  /// This node's changes take turns, instead of losing races to each other.
  std::mutex updating_;
};

} // namespace glocal::node
