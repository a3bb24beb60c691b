#pragma once
// Loads and changes of sets and records by files, commands and the API. A labelled address among them is a claim that
// the label's subscriber holds it.
//
// No file overrides a RADIUS session. A line of a load is *void*, and is left out, while a session of another name has
// its address, and from then on until that line changes. A command's member is never void, though it does not make its
// label the holder either. A record's address that comes to another record has a new holder, so its flows end.
//
// Each call blocks, and throws set_error. Threading: thread-safe.

#include "actors/sets/set_editor.hpp"
#include "actors/subscribers/claim_rules.hpp"
#include "actors/subscribers/holder.hpp"

namespace glocal::actors {

struct load_options {
  bool is_dry_run = false;
  /// Gets the members that the set has and those that it is to have, before anything is written, also in a dry run. It
  /// may throw to refuse the load, and may be called again if another change comes first.
  std::function<void(const members::member_list& before, const members::member_list& after)> approve{};
};

struct load_outcome {
  /// In a dry run, where the set is.
  set_position at{};
  /// Of the members. Those that RADIUS has put in stay, and are not counted.
  std::uint64_t added = 0, changed = 0, removed = 0;
  members::member_list void_lines{};
};

class file_claims {
public:
  file_claims(std::shared_ptr<set_editor> editor, claim_rules rules)
      : editor_{std::move(editor)}, rules_{std::move(rules)} {}

  /// Replaces the members of a set, except those that gateways have put there. Of a tenant's records
  /// (model::own_sets::of_records) only the difference is written, and nothing if there is none.
  /// Cost: linear in the set and its history; for a set of gateways, also in the holders.
  load_outcome load(const std::string& name, members::member_list all, const load_options& how = {}) const;
  /// As set_editor::change() and edit().
  set_position change(const std::string& name, const member_changes& changes) const;
  set_position edit(const std::string& name,
                    const std::function<member_changes(const std::optional<set_head>&)>& decide) const;
  /// False when there is no such set.
  bool erase(const std::string& name) const;

  /// Brings the history in step with all sets: with what 0.3.0 has loaded, and with changes that were interrupted.
  /// Cost: one read if any node has done so within a day; else linear in the sets and their history.
  void reconcile(unix_ms now) const;

  [[nodiscard]] const set_rows& rows() const noexcept { return editor_->rows(); }
  [[nodiscard]] const claim_rules& rules() const noexcept { return rules_; }

private:
  /// Whose subscribers the set's labels name; none for a list of destinations.
  [[nodiscard]] std::vector<model::tenant_id> tenants_of(const std::string& name) const;
  /// Writes the history of a change that has been made.
  void follow_change(const std::string& name, const member_changes& made) const;
  void reconcile(const std::string& name, const std::vector<model::tenant_id>& tenants) const;

  const std::shared_ptr<set_editor> editor_;
  const claim_rules rules_;
};

} // namespace glocal::actors
