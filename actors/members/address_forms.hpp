#pragma once
// Addresses as people write them:
//
//   prefix   10.0.0.0/24   10.0.0.0 / 24   10.0.0.*
//   mask     10.0.0.0 255.255.255.0   10.0.0.0/255.255.255.0   10.0.0.0 netmask 255.255.255.0   10.0.0.0 0.0.0.255
//   range    10.0.0.1-10.0.0.9   10.0.0.1 - 10.0.0.9   10.0.0.1 to 10.0.0.9   10.0.0.1..10.0.0.9   10.0.0.1-9
//
// Invariant: whatever take_addresses() takes after a blank, may_continue() is true of. So no line reads both as one
// address with a label and as more addresses.
// Threading: pure functions.

#include "base/net.hpp"

#include <optional>
#include <vector>

namespace glocal::members {

/// Takes one of the forms off the front of `text`. @return the fewest prefixes that cover exactly its addresses, in
/// order: at most 62 of IPv4 and 254 of IPv6. @error what is wrong, for the user.
[[nodiscard]] expected<std::vector<ip_prefix>, std::string> take_addresses(std::string_view& text);

/// Whether `text` begins with what was meant as an address, mistyped or not. A MAC address or a host's name does not.
[[nodiscard]] bool begins_with_address(std::string_view text) noexcept;
/// Whether `text`, which follows a member, may be more addresses, a mask or the end of a range. @param host the member,
/// if it is one address.
[[nodiscard]] bool may_continue(std::string_view text, const std::optional<ip_address>& host) noexcept;
/// A netmask or a wildcard mask, or meant as one: no host is in 0.0.0.0/8, 255.0.0.0/8 or ffff::/16.
[[nodiscard]] bool is_like_mask(const ip_address& address) noexcept;
/// From 255.0.0.0 to 255.255.255.254, where no host is.
[[nodiscard]] bool is_usual_netmask(const ip_address& address) noexcept;

/// Without the spaces, tabs and no-break spaces at its front.
[[nodiscard]] std::string_view after_blanks(std::string_view text) noexcept;

} // namespace glocal::members
