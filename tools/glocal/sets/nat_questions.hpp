#pragma once
// A CSV file of questions for `nat who`, as abuse desks get them (docs/nat.md). Threading: one file by one thread.

#include "actors/members/member_file.hpp"
#include "tools/glocal/sets/past_time.hpp"

namespace glocal::cli {

struct nat_question {
  /// `198.51.100.7:40001`, or an address alone.
  std::string outer;
  /// The same for a question about one moment.
  wall_ms from{}, to{};
  /// Of the file, from 1.
  std::size_t line = 0;
  /// What the file calls it, such as a ticket's number.
  std::string reference{};

  bool operator==(const nat_question&) const = default;
};

inline constexpr std::size_t most_nat_questions = 100'000;

/// All of them, or the first bad line. @param zone of the times for which the file names none. Cost: linear.
[[nodiscard]] expected<std::vector<nat_question>, members::bad_line>
read_nat_questions(std::istream& file, const std::optional<clock_zone>& zone);

} // namespace glocal::cli
