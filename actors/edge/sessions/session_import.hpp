#pragma once
// Gives an instance the sessions that a source has on some paths: another instance, or a former function of its own
// name.
//
// It watches the source's rows, as one that leaves goes on forwarding until its paths are switched. A row is restored
// only if it is of the instance's class, and its flow is still the same. What is restored is stored under the new
// instance before has_restored() says so: from the switch on, the source's rows are not needed any more.
// Paths are restored one after the other. None is complete before all rows and their flows have been read, as only a
// flow's row says which path it is on.
// Memory: all rows of the source. Threading: used only from within the session keeper.

#include "actors/edge/sessions/session_writer.hpp"

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

namespace glocal::actors {

class session_import {
public:
  /// Has these paths given their tags at the instance, of which some are wished for, and then calls `done`.
  using tag_giver = std::function<void(const model::tags_by_path& wished, std::function<void()> done)>;

  struct tagging {
    /// Null unless the instance rewrites.
    tag_giver give{};
    /// It keeps tenants apart by their paths' tags.
    bool has_zones = false;
  };

  /// All three outlive this.
  session_import(const session_context& context, const session_owner& owner, session_writer& writer,
                 const std::string& source, tagging tags);
  session_import(const session_import&) = delete;
  session_import& operator=(const session_import&) = delete;
  ~session_import();

  /// The paths to restore from now on. Those that are new have their turn after the others, in this order.
  /// REQUIRES: the instance has no sessions of them.
  void want(const std::vector<model::path_id>& paths);
  /// The sessions of these paths wait until the instance has a tag for them. Those of others are restored without.
  void let_wait(std::set<model::path_id> paths) { may_wait_ = std::move(paths); }
  /// Packets of the path may come here from now on, so this instance knows its connections better than the source.
  void note_switched(model::path_id id, bool is_switched);
  /// Goes on with what waits.
  void look();

  /// The source's rows as they were at some time since want() are restored, and stored; but for those that wait for
  /// a tag.
  [[nodiscard]] bool is_complete() const noexcept { return stored_round_ == round_; }
  /// The same of one path, and none of its sessions waits for a tag. REQUIRES: it is wanted.
  [[nodiscard]] bool has_restored(model::path_id id) const;
  /// The watch has brought all rows once. Of an instance's own name nothing is taken from then on.
  [[nodiscard]] bool has_all_rows() const noexcept { return is_live_; }
  [[nodiscard]] bool wants(model::path_id id) const { return paths_.contains(id); }
  [[nodiscard]] bool wants_any() const noexcept { return !paths_.empty(); }
  /// Has the writer erase the rows that it has not written anew. Only for the instance's own name.
  void erase_former_rows();
  /// Since the last call.
  [[nodiscard]] session_counts take_counts() { return std::exchange(counts_, {}); }

private:
  struct source_row {
    /// Nothing once it is erased.
    std::optional<model::session> session;
    store::revision version = 0;
    /// The original tuple of the entry that was made of it.
    std::optional<model::zoned_tuple> restored_as{};
    /// Its flow is to be read; or that has been done, and it waits for its path's turn.
    bool is_queued = false, is_due = false;
  };
  using rows_by_key = std::unordered_map<std::string, source_row>;
  struct path_progress {
    /// In which it was begun; the last for which the writer was asked, and has answered.
    std::uint64_t round = 0, asked_round = 0, stored_round = 0;
    /// The last edit that has some of its sessions.
    std::uint64_t last_edit = 0;
    /// Those that are not due any more are passed over.
    std::deque<rows_by_key::value_type*> due{};
  };

  void follow(const store::watch_event& event);
  void enqueue(rows_by_key::value_type& row);
  /// Its flow is worth reading: it may be on a wanted path by now.
  [[nodiscard]] bool may_be_wanted(const source_row& row) const;
  [[nodiscard]] bool is_wanted(const source_row& row) const;
  void check_some();
  [[nodiscard]] bool is_reading() const noexcept;
  void make_due(rows_by_key::value_type& row);
  void restore_some();
  void store_restored();
  void ask_for_tags_again();
  void restore(const std::vector<rows_by_key::value_type*>& rows);
  /// False when its zone can't be told here.
  [[nodiscard]] bool fit_zone(model::session& row, const model::tags_by_path& tags) const;
  void count_lost();

  const session_context& context_;
  const session_owner& owner_;
  session_writer& writer_;
  const std::string source_;
  const bool is_own_;
  const tagging tagging_;
  rows_by_key rows_;
  std::map<model::path_id, path_progress> paths_;
  std::vector<model::path_id> order_;
  std::set<model::path_id> switched_, may_wait_, untagged_;
  /// Those that a helper has expected come last, behind their masters.
  std::deque<rows_by_key::value_type*> queue_, children_;
  /// A batch's flows are being read.
  bool is_checking_ = false;
  bool is_live_ = false, has_read_all_ = false;
  /// Edits that were given to the function, and those that it has made.
  std::uint64_t edits_sent_ = 0, edits_made_ = 0;
  /// Rises when paths are added; the last for which the writer was asked, and has answered.
  std::uint64_t round_ = 1, asked_round_ = 0, stored_round_ = 0;
  session_context::time_point next_try_{}, next_tags_{};
  session_counts counts_;
  callback_guard guard_;
  store::watch_id watch_;
};

} // namespace glocal::actors
