#pragma once
// Who held which address when. Each tenure of a session or a lease is a row under its address, and one under its name
// (docs/formats.md). What files, commands and records have said is in file_history.hpp, and is read here too.
//
// Each function blocks, and throws set_error. Threading: thread-safe.

#include "actors/members/holder_rule.hpp"
#include "actors/model/model.hpp"
#include "actors/sets/set_rows.hpp"
#include "actors/subscribers/holder.hpp"

namespace glocal::actors {

namespace holder_keys {
inline constexpr std::string_view all = "holder/";
[[nodiscard]] inline std::string of(const ip_prefix& address) {
  return std::string{all} + to_string(address);
}
} // namespace holder_keys

struct held_address {
  ip_prefix address;
  tenure held;
  members::claim_source from = members::claim_source::session;

  [[nodiscard]] members::claim_rank rank() const noexcept { return {from, address.length}; }
};

/// Appends the writes that keep a session's or a lease's tenure, in place of what was kept of the same one.
void keep_in_history(const ip_prefix& address, const tenure& held, store::batch& to);

struct history_scope {
  members::name_rule names{};
  /// Only the files and records of this tenant count; nothing: those of all.
  std::optional<model::tenant_id> tenant{};
};

/// Of all prefixes around `address`, or of a name; the earliest first.
/// Cost: a scan for each prefix that was held, and for each set that has
/// labels; by name, all history of those sets.
[[nodiscard]] std::vector<held_address> history_of(const set_rows& rows, const ip_prefix& address,
                                                   const history_scope& scope);
[[nodiscard]] std::vector<held_address> history_of(const set_rows& rows, const std::string& name,
                                                   const history_scope& scope);

/// For each prefix, the best claim that lasts at that time. Where gateways contradict each other, the one that began
/// last.
[[nodiscard]] std::vector<held_address> held_at(const std::vector<held_address>& history, unix_ms when);
/// Of the history of one address: its holder then, by holder_rule.hpp.
[[nodiscard]] std::optional<held_address> holder_at(const std::vector<held_address>& history, unix_ms when);
/// Of the same: its holder then, with any that gateways name besides. Where it had none, the last one before that time
/// and the first one after it.
[[nodiscard]] std::vector<held_address> held_around(const std::vector<held_address>& history, unix_ms when);

/// Erases what ended before that time. Cost: a scan of all history.
void forget_history(const set_rows& rows, unix_ms before);

} // namespace glocal::actors
