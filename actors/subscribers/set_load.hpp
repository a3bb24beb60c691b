#pragma once
// One load of a set or of records, as file_claims.hpp describes it: which of its lines count, and what it changes.
//
// Each call blocks, and throws set_error. Threading: one thread.

#include "actors/subscribers/file_claims.hpp"
#include "actors/subscribers/file_history.hpp"
#include "actors/subscribers/live_sessions.hpp"

namespace glocal::actors {

class set_load {
public:
  /// @param tenants whose subscribers the set's labels name. REQUIRES: `rows` and `rules` outlive it.
  set_load(const set_rows& rows, const claim_rules& rules, std::string set, std::vector<model::tenant_id> tenants,
           members::member_list lines);

  /// Compares the lines with the set at that head. The other methods tell of the last call.
  void compare(const std::optional<set_head>& head);

  [[nodiscard]] const members::member_list& before() const noexcept { return before_; }
  /// With the members that gateways have put in.
  [[nodiscard]] const members::member_list& after() const noexcept { return after_; }
  [[nodiscard]] const load_outcome& outcome() const noexcept { return outcome_; }
  [[nodiscard]] member_changes difference() const;
  /// What gateways have changed since, as a log that is to follow after(). @param replaced the head that goes.
  [[nodiscard]] std::string changes_of_gateways(const set_head& replaced) const;

  /// Call it when the store has after(): takes out the lines whose address a session of another name has got meanwhile.
  /// @return those lines.
  [[nodiscard]] members::member_list void_overtaken();
  void write_history() const;
  [[nodiscard]] const live_sessions& sessions() const noexcept { return sessions_; }

private:
  void take_out_void_lines();
  void keep_members_of_gateways();
  [[nodiscard]] bool is_same_line(const members::member_list& in, members::record line) const;
  [[nodiscard]] bool has_another_session(members::record line) const;

  const set_rows& rows_;
  const claim_rules& rules_;
  const std::string set_;
  const std::vector<model::tenant_id> tenants_;
  const given_lines given_;
  live_sessions sessions_;
  set_position compared_;
  members::member_list before_, after_, of_gateways_;
  load_outcome outcome_;
};

} // namespace glocal::actors
