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

/// The name in all of a line after `name=`. It ends at a comment, or stands in double quotes, in which a quote is
/// doubled. The caller checks it as it does a label. @error for the user.
[[nodiscard]] expected<std::string, std::string> name_after_prefix(std::string_view rest);
void append_name(std::string& to, std::string_view name);
/// The place of the quote that closes the one at `opening`; npos if none does.
[[nodiscard]] std::size_t closing_quote_in(std::string_view text, std::size_t opening) noexcept;

} // namespace glocal::members
