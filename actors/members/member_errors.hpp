#pragma once
// What a user is told about a text that is no member.
//
// Threading: pure functions.

#include "base/net.hpp"

namespace glocal::members {

/// What a user mistyped is told back, but not at any length, and not as commands for a terminal.
[[nodiscard]] std::string in_quotes(std::string_view text);
[[nodiscard]] std::string problem_of_address(std::string_view text, address_error why);

} // namespace glocal::members
