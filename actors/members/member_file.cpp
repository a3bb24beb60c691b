#include "actors/members/member_file.hpp"

#include "actors/members/line_reader.hpp"
#include "base/escape.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

namespace glocal::members {

namespace {

using cell_list = std::vector<std::string>;

/// The one of comma, semicolon and tab that a row has most often outside quotes.
char separator_of(std::string_view row) {
  constexpr std::string_view separators = ",;\t";
  std::array<std::size_t, separators.size()> counts{};
  bool is_quoted = false;
  for (const char each : row)
    if (each == '"')
      is_quoted = !is_quoted;
    else if (const auto which = separators.find(each); which != std::string_view::npos && !is_quoted)
      ++counts[which];
  return separators[static_cast<std::size_t>(std::ranges::max_element(counts) - counts.begin())];
}

/// The cells of the row that begins with `line`. Reads on while a quote is open.
cell_list cells_of(std::string line, char separator, line_reader& lines) {
  cell_list out(1);
  bool is_quoted = false;
  for (std::size_t bytes = 0;;) {
    for (std::size_t at = 0; at < line.size(); ++at) {
      auto& cell = out.back();
      if (line[at] == '"' && is_quoted && at + 1 < line.size() && line[at + 1] == '"')
        cell += line[at++];
      else if (line[at] == '"' && (is_quoted || trimmed(cell).empty()))
        is_quoted = !is_quoted;
      else if (line[at] == separator && !is_quoted)
        out.emplace_back();
      else
        cell += line[at];
    }
    if (!is_quoted)
      return out;
    if ((bytes += line.size() + 1) > most_line_bytes || !lines.next(line))
      throw line_problem{"a quote that begins here is not closed"};
    out.back() += '\n';
  }
}

class csv_layout {
public:
  csv_layout(const csv_columns& wanted, const cell_list& first_row) {
    for (const auto& column : wanted.members)
      members_.push_back(place_of(column, first_row));
    if (!wanted.label.empty())
      label_ = place_of(wanted.label, first_row);
    // A mistyped address must not pass for a heading: each has a dot or a colon, or begins with a digit.
    has_header_ = has_header_ || std::ranges::all_of(members_, [&](std::size_t place) {
                    const auto cell = place < first_row.size() ? trimmed(first_row[place]) : std::string_view{};
                    return !cell.empty() && cell != "any" && cell.find_first_of(".:=") == std::string_view::npos &&
                           std::isdigit(static_cast<unsigned char>(cell.front())) == 0;
                  });
  }

  [[nodiscard]] bool has_header() const noexcept { return has_header_; }

  /// Of several columns, such as one for IPv4 and one for IPv6, some may be empty.
  [[nodiscard]] std::vector<member> members_in(const cell_list& row) const {
    const auto cell = [&](std::size_t place) { return place < row.size() ? trimmed(row[place]) : std::string_view{}; };
    std::vector<member> out;
    for (const auto place : members_) {
      if (cell(place).empty())
        continue;
      auto read = parse_member(cell(place), label_ ? cell(*label_) : std::string_view{});
      if (!read)
        throw line_problem{"column " + std::to_string(place + 1) + ": " + read.error()};
      out.push_back(std::move(*read));
    }
    if (out.empty())
      throw line_problem{"column " + std::to_string(members_.front() + 1) + " is empty"};
    return out;
  }

private:
  std::size_t place_of(std::string_view column, const cell_list& first_row) {
    std::size_t number = 0;
    if (const auto read = std::from_chars(column.data(), column.data() + column.size(), number);
        read.ptr == column.data() + column.size() && number > 0)
      return number - 1;
    const auto is_it = [&](const std::string& name) {
      return std::ranges::equal(trimmed(name), column,
                                [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
    };
    if (const auto count = std::ranges::count_if(first_row, is_it); count != 1) {
      std::string names;
      for (const auto& name : first_row)
        if (names.size() < 300)
          append_escaped(names.append(names.empty() ? "" : ", "), trimmed(name).substr(0, 60), escape_quotes::no);
      throw line_problem{(count == 0 ? "there is no column '" : "there are several columns '") + std::string{column} +
                         "'; the first row has: " + names};
    }
    has_header_ = true;
    return static_cast<std::size_t>(std::ranges::find_if(first_row, is_it) - first_row.begin());
  }

  std::vector<std::size_t> members_;
  std::optional<std::size_t> label_;
  bool has_header_ = false;
};

using member_taker = std::function<bool(std::size_t, const member&)>;

/// @param at the line that is being read.
void read_list(line_reader& lines, std::size_t& at, const member_taker& take) {
  for (std::string line; at = lines.number() + 1, lines.next(line);) {
    const auto read = parse_line(line);
    if (!read) {
      const bool is_like_csv = line.find('=') == std::string::npos && line.find_first_of(",;\"") != std::string::npos;
      throw line_problem{read.error() + (is_like_csv || at == 1
                                             ? "; if the file is CSV, name the column of addresses with --column"
                                             : "")};
    }
    if (const auto& one = *read; one && !take(at, *one))
      return;
  }
}

void read_csv(line_reader& lines, const csv_columns& columns, std::size_t& at, const member_taker& take) {
  std::optional<char> separator;
  std::optional<csv_layout> layout;
  for (std::string line; at = lines.number() + 1, lines.next(line);) {
    if (trimmed(line).empty() || line.starts_with("# "))
      continue;
    if (!separator && line.size() == 5 && line.starts_with("sep=")) { // a hint for Excel
      separator = line.back();
      continue;
    }
    if (!separator)
      separator = separator_of(line);
    const auto row = cells_of(line, *separator, lines);
    if (std::ranges::all_of(row, [](const auto& cell) { return trimmed(cell).empty(); }))
      continue;
    if (!layout && layout.emplace(columns, row).has_header())
      continue;
    for (const auto& one : layout->members_in(row))
      if (!take(at, one))
        return;
  }
}

} // namespace

std::optional<bad_line> read_member_file(std::istream& file, const csv_columns& columns,
                                         const std::function<bool(std::size_t line, const member&)>& take) {
  line_reader lines{file};
  std::size_t at = 0;
  try {
    columns.members.empty() ? read_list(lines, at, take) : read_csv(lines, columns, at, take);
    return {};
  } catch (line_problem& problem) {
    return bad_line{at, std::move(problem.why)};
  }
}

} // namespace glocal::members
