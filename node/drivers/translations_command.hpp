#pragma once
// The text that a class's `translations` command reads and prints: what its function has made of which flow.
//
// Threading: any thread.

#include "actors/edge/shared/vnf_driver.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace glocal::node {

/// The command's input: a tuple on each line.
[[nodiscard]] std::string translation_questions(const std::vector<five_tuple>& translated);
/// Its output: lines of `ORIGINAL = TRANSLATED`. All other lines are skipped.
[[nodiscard]] actors::translation_report read_translations(std::string_view output);

} // namespace glocal::node
