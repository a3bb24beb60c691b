#pragma once
// The lines of a text file, which end in LF, CRLF or CR. A byte order mark is dropped, and a file that is no text in
// UTF-8 is refused by its first bytes.
//
// Threading: one file by one thread.

#include <istream>
#include <string>
#include <string_view>

namespace glocal::members {

/// Also of a row of CSV, whose cells may have line breaks.
inline constexpr std::size_t most_line_bytes = 1 << 20;

/// Thrown about the line that is being read, and caught by read_member_file().
struct line_problem {
  std::string why;
};

class line_reader {
public:
  explicit line_reader(std::istream& file) : file_{file} {}

  /// Without its end. False at the end of the file. @throws line_problem
  bool next(std::string& line);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const noexcept { return number_; }
  /// Whether the file has ended within a line.
  [[nodiscard]] bool lacks_last_end() const noexcept { return lacks_last_end_; }

private:
  bool refill();
  void check_beginning();

  std::istream& file_;
  std::string block_;
  std::string_view rest_;
  std::size_t number_ = 0;
  bool follows_return_ = false, lacks_last_end_ = false;
};

} // namespace glocal::members
