#pragma once
// What the tests of files compare.

#include "actors/members/member_file.hpp"

#include <sstream>

namespace glocal::members {

/// The members as a list, or `LINE: cause`.
inline std::string read_as_list(const std::string& text, const csv_columns& columns = {}) {
  std::istringstream file{text};
  std::string out;
  const auto bad = read_member_file(file, columns, [&](std::size_t, const member& one) {
    append_line(out, one.view());
    return true;
  });
  return bad ? std::to_string(bad->line) + ": " + bad->why : out;
}

} // namespace glocal::members
