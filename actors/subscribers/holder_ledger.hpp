#pragma once
// Keeps one holder for each address that gateways report, and the sets in step with the holders. Edges learn
// all holders and their plans from two sets of its own (model::own_sets).
//
// A change has three steps: the holder's row is written as pending, the sets are changed, and the row is written as
// done. Whoever finds a pending row does the rest. So a change that is interrupted is completed when its request comes
// again, and of two nodes that change one address, the last to finish has seen the other's row.
//
// Each call blocks, and throws set_error. Threading: one thread at a time; any number of ledgers may
// work at once.

#include "actors/sets/set_editor.hpp"
#include "actors/sets/set_mirror.hpp"
#include "actors/subscribers/claim_rules.hpp"
#include "actors/subscribers/holder_history.hpp"

#include <span>

namespace glocal::actors {

/// Makes holders of the rows `session/PREFIX` of 0.2.0. Cost: a scan that finds nothing, once they are gone.
void migrate_holders(const set_rows& rows);

class holder_ledger {
public:
  holder_ledger(std::shared_ptr<set_editor> editor, claim_rules rules)
      : editor_{std::move(editor)}, rules_{std::move(rules)} {}

  /// In their order. A new holder ends the flows that the address has had in `tenant`.
  void take(std::span<const claim> claims, model::tenant_id tenant);
  [[nodiscard]] const set_rows& rows() const noexcept { return editor_->rows(); }
  [[nodiscard]] members::name_rule names() const noexcept { return rules_.names; }

private:
  struct holder_row {
    std::optional<holder> value;
    store::revision version = 0;
    /// Sets that this call has put the address in.
    std::set<std::string> entered{};
  };
  using holder_rows = std::map<ip_prefix, holder_row>;

  /// Each of these returns the addresses whose rows another node has changed meanwhile, and has read them again.
  [[nodiscard]] std::set<ip_prefix> write_claims(std::span<const claim> claims, holder_rows& holders) const;
  [[nodiscard]] std::set<ip_prefix> write(const std::map<ip_prefix, holder>& next, holder_rows& holders) const;
  [[nodiscard]] holder_rows read(const std::set<ip_prefix>& addresses) const;
  void change_sets(holder_rows& holders, model::tenant_id tenant);

  const std::shared_ptr<set_editor> editor_;
  const claim_rules rules_;
  set_mirror mirror_;
};

} // namespace glocal::actors
