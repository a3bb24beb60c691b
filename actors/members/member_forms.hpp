#pragma once
// Texts that may stand for several members: a range is the prefixes that cover it (address_forms.hpp), and a cell may
// list addresses. Members are handed over one by one, so some may come before an error.
//
// Threading: pure functions.

#include "actors/members/member.hpp"

#include <functional>

namespace glocal::members {

using member_sink = std::function<void(const member&)>;

/// Gives members the plan on their way. REQUIRES: `take` outlives the result.
[[nodiscard]] member_sink with_plan(rate_plan plan, const member_sink& take);

/// A line of a list: what parse_line() reads, or one of the forms of addresses and its label; then any plan. @error
/// what is wrong or ambiguous, for the user.
[[nodiscard]] expected<void, std::string> each_member_of_line(std::string_view line, const member_sink& take);

/// A line of a list of plain names. @error as above.
[[nodiscard]] expected<void, std::string> each_name_of_line(std::string_view line, const member_sink& take);

/// A cell of CSV or a command's argument: a match, or forms of addresses with commas, semicolons, bars, blanks or line
/// breaks between them. Each gets `label`. @error as above, also if there is no member.
[[nodiscard]] expected<void, std::string> each_member_of_cell(std::string_view cell, std::string_view label,
                                                              const member_sink& take);

} // namespace glocal::members
