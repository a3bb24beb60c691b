#pragma once
// What follows the member on a line of a list: a label, a comment, both or neither.
//
// A label that could be read as more addresses or as a comment stands in quotes. Quotes around any other label are part
// of it. Invariant: label_after() reads back any label that follows a tab, in quotes if needs_quotes() says so.
// Threading: pure functions.

#include "base/expected.hpp"

#include <string>
#include <string_view>

namespace glocal::members {

/// The label in `rest`, which is all of a line after the text of its `member`; empty if there is none. The caller
/// checks its length and its characters. @error why it is ambiguous, for the user.
[[nodiscard]] expected<std::string_view, std::string> label_after(std::string_view member, std::string_view rest);

[[nodiscard]] bool needs_quotes(std::string_view member, std::string_view label);

} // namespace glocal::members
