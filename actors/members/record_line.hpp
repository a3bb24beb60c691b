#pragma once
// A line of a list of subscribers' records. It is a line of a set's list whose label is the name, with more fields:
//
//   10.1.0.7 dave down=50M up=10M sets=kids,gold site=North
//   name=erin sets=suspended
//
// The fields stand in any order. Several lines may be of one name.
// Invariant: each_record_of_line() reads back what append_record_line() writes of any line that it has given.
// Threading: pure functions. Errors are for the user.

#include "actors/members/member.hpp"

#include <functional>

namespace glocal::members {

/// A view of bytes that are elsewhere.
struct record_line {
  std::string_view name;
  /// The key of a fixed address or prefix; empty: none.
  std::string_view address{};
  rate_plan plan{};
  /// As record_terms::text() gives them.
  std::string_view terms{};

  bool operator==(const record_line&) const = default;
};

using record_sink = std::function<void(const record_line&)>;

/// A range gives several. A blank line and a comment give none.
[[nodiscard]] expected<void, std::string> each_record_of_line(std::string_view line, const record_sink& take);
/// With its end.
void append_record_line(std::string& to, const record_line& one);

/// What a labelled address or a name says of a record. The result is a view of both arguments.
[[nodiscard]] expected<record_line, std::string> record_line_of(const member& one, std::string_view terms);
/// Nothing for a name that a record can have.
[[nodiscard]] std::optional<std::string> problem_of_record_name(std::string_view name);
/// @param sets with commas, semicolons, bars or blanks between them.
[[nodiscard]] expected<record_terms, std::string> parse_terms(std::string_view sets, std::string_view site);
/// Puts the sets in their order, each once. @error they are more than a record can hold.
[[nodiscard]] expected<void, std::string> tidy_terms(record_terms& terms);

} // namespace glocal::members
