#pragma once
// Reads members or subscribers' records from a file as people have them: a list with one on each line, a ClassBench
// filter set, or CSV (RFC 4180, with commas, semicolons or tabs). The text is UTF-8, with or without a byte order mark,
// and lines end in LF, CRLF or CR. Memory does not grow with the file.
//
// Threading: one file by one thread.

#include "actors/members/record_line.hpp"

#include <functional>
#include <istream>
#include <vector>

namespace glocal::members {

/// A line that can't be taken, from 1.
struct bad_line {
  std::size_t line = 0;
  std::string why;
};

enum class file_content : std::uint8_t { members, names, records };

/// Each is a name in the first row, or a number from 1. Of records, `members` have the addresses and `label` the name;
/// one that is empty is found by its heading (usual_headings.hpp), and `no_column` says that there is none.
struct csv_columns {
  static constexpr std::string_view no_column = "-";

  /// Those that have members. None: the file is a list.
  std::vector<std::string> members{};
  /// Empty: there are no labels.
  std::string label{};
  /// Of the rates of a plan. Empty: no limit.
  std::string down{}, up{};
  std::string sets{}, site{};
  /// With `names`, lines and the cells of `members` are plain names.
  file_content has = file_content::members;

  bool operator==(const csv_columns&) const = default;
};

/// Gives each member and its line to `take`, while that says true. @return the first bad line; none is read after it.
/// @param notes gets what the user should know of a file that is read all the same; may be null.
[[nodiscard]] std::optional<bad_line> read_member_file(std::istream& file, const csv_columns& columns,
                                                       const std::function<bool(std::size_t line, const member&)>& take,
                                                       std::vector<std::string>* notes = nullptr);

struct record_file_notes {
  /// As of read_member_file().
  std::vector<std::string> for_user{};
  /// The last line has a record, and no end.
  bool ends_within_line = false;
};
/// The same of a file of records.
[[nodiscard]] std::optional<bad_line>
read_record_file(std::istream& file, csv_columns columns,
                 const std::function<bool(std::size_t line, const record_line&)>& take,
                 record_file_notes* notes = nullptr);

} // namespace glocal::members
