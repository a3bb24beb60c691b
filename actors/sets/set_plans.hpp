#pragma once
// The plans that are given to whole sets. Each is a row of table `sets`, in the words of members::plan_text().
//
// Threading: thread-safe. What is given `rows` blocks, and throws set_error.

#include "actors/members/rate_plan.hpp"
#include "actors/sets/set_rows.hpp"

namespace glocal::actors {

/// By set. Each has a limit.
using set_plans = std::map<std::string, members::rate_plan>;

/// Makes `plans` follow one row. One that is empty or malformed says that the set has no plan.
void follow_plan_row(set_plans& plans, std::string_view key, std::string_view value);
[[nodiscard]] set_plans read_plans(const set_rows& rows);
/// One without a limit takes the set's plan away.
void write_plan(const set_rows& rows, const std::string& set, members::rate_plan plan);

} // namespace glocal::actors
