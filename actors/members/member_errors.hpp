#pragma once
// What a user is told about a text that is no member.
//
// Threading: pure functions.

#include "base/net.hpp"

#include <optional>

namespace glocal::members {

/// What a user mistyped is told back, but not at any length, and not as commands for a terminal.
[[nodiscard]] std::string in_quotes(std::string_view text);
[[nodiscard]] std::string problem_of_address(std::string_view text, address_error why);
/// Nothing for a text that can be a label. @param noun what the user calls it, such as `name`.
[[nodiscard]] std::optional<std::string> problem_of_label(std::string_view text, std::string_view noun);

} // namespace glocal::members
