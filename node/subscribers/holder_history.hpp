#pragma once
// Who held which address when. Each tenure is a row under its address, and one under its label (docs/formats.md).
//
// Each function blocks, and throws set_error. Threading: thread-safe.

#include "node/sets/set_rows.hpp"
#include "node/subscribers/holder.hpp"

#include <vector>

namespace glocal::node {

namespace holder_keys {
inline constexpr std::string_view all = "holder/";
[[nodiscard]] inline std::string of(const ip_prefix& address) {
  return std::string{all} + to_string(address);
}
} // namespace holder_keys

struct held_address {
  ip_prefix address;
  tenure held;
};

/// Appends the writes that keep it, in place of what was kept of the same tenure.
void keep_in_history(const held_address& one, store::batch& to);

/// Of all prefixes around `address`, or of a label; the earliest first. Cost: a scan for each prefix that was held.
[[nodiscard]] std::vector<held_address> history_of(const set_rows& rows, const ip_prefix& address);
[[nodiscard]] std::vector<held_address> history_of(const set_rows& rows, const std::string& label);
/// Those that last at that time. Where gateways contradict each other about a prefix, the one that began last.
[[nodiscard]] std::vector<held_address> held_at(const std::vector<held_address>& history, unix_ms when);

/// All that last at that time. Where none does, the last one before it and the first one after it.
[[nodiscard]] std::vector<held_address> held_around(const std::vector<held_address>& history, unix_ms when);

/// Erases what ended before that time. Cost: a scan of all history.
void forget_history(const set_rows& rows, unix_ms before);

} // namespace glocal::node
