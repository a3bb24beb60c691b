#pragma once
// From a set's head to its members. Each function blocks, and throws set_error.

#include "actors/members/member_list.hpp"
#include "actors/sets/set_rows.hpp"

namespace glocal::actors {

/// Which members a reader wants.
struct member_choice {
  /// Of a row of the base: whether it may have one between these keys. `next` is above them all; empty: there is no
  /// bound.
  std::function<bool(std::string_view first, std::string_view next)> row = [](auto, auto) { return true; };
  std::function<bool(std::string_view key)> member = [](auto) { return true; };
};

/// The rows that may have one of these keys. REQUIRES: they are sorted, and outlive the choice.
[[nodiscard]] member_choice rows_with(const std::vector<std::string>& keys);

/// The log from an offset to its end. REQUIRES: head.log_start <= from <= head.end.offset.
[[nodiscard]] std::string read_log(const set_rows& rows, const set_head& head, std::uint64_t from);
/// The changes from `from` to the head; nothing when the head has not come from there.
[[nodiscard]] std::optional<std::string> changes_since(const set_rows& rows, const set_head& head, set_position from);
/// Throws set_error when the log is malformed.
void each_logged_change(std::string_view log, const std::function<void(bool is_added, members::record)>& visit);
void apply_log(members::member_list& to, std::string_view log, const member_choice& wanted = {});

/// Cost: the rows that are wanted, and the log.
[[nodiscard]] members::member_list read_members(const set_rows& rows, const set_head& head,
                                                const member_choice& wanted = {});
/// Cost: the log, and the rows that it changes.
[[nodiscard]] std::uint64_t count_members(const set_rows& rows, const set_head& head);

} // namespace glocal::actors
