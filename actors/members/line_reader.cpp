#include "actors/members/line_reader.hpp"

#include <algorithm>
#include <utility>

namespace glocal::members {

bool line_reader::next(std::string& line) {
  line.clear();
  ++number_;
  for (bool has_begun = false;; has_begun = true) {
    if (rest_.empty() && !refill()) {
      lacks_last_end_ |= has_begun && !line.empty();
      return has_begun && !line.empty();
    }
    if (std::exchange(follows_return_, false) && rest_.starts_with('\n'))
      rest_.remove_prefix(1);
    const auto end = static_cast<std::size_t>(
        std::ranges::find_if(rest_, [](char each) { return each == '\n' || each == '\r'; }) - rest_.begin());
    if (line.append(rest_.substr(0, end)).size() > most_line_bytes)
      throw line_problem{"the line is longer than 1 MiB"};
    const bool has_ended = end < rest_.size();
    follows_return_ = has_ended && rest_[end] == '\r';
    rest_.remove_prefix(end + (has_ended ? 1 : 0));
    if (has_ended)
      return true;
  }
}

bool line_reader::refill() {
  const bool is_first = block_.empty();
  block_.resize(std::size_t{64} << 10);
  file_.read(block_.data(), static_cast<std::streamsize>(block_.size()));
  if (file_.bad())
    throw line_problem{"the file can't be read"};
  rest_ = {block_.data(), static_cast<std::size_t>(file_.gcount())};
  if (is_first)
    check_beginning();
  return !rest_.empty();
}

void line_reader::check_beginning() {
  if (rest_.starts_with("\x1f\x8b"))
    throw line_problem{"the file is compressed; pipe it through zcat, and name - as the file"};
  if (rest_.starts_with("PK\x03\x04") || rest_.starts_with("\xd0\xcf\x11\xe0"))
    throw line_problem{"the file is a spreadsheet or an archive; save it as CSV"};
  if (rest_.starts_with("\xff\xfe") || rest_.starts_with("\xfe\xff") ||
      rest_.substr(0, 4).find('\0') != std::string_view::npos)
    throw line_problem{"the file is in UTF-16 or UTF-32, or is no text; save it as UTF-8"};
  if (rest_.starts_with("\xef\xbb\xbf"))
    rest_.remove_prefix(3);
}

} // namespace glocal::members
