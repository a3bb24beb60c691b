#include "actors/members/csv_row.hpp"

#include "actors/members/member.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace glocal::members {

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

cell_list cells_of(std::string line, char separator, line_reader& lines) {
  constexpr std::size_t usual_cells = 16;
  cell_list out;
  out.reserve(usual_cells);
  if (!line.contains('"')) {
    for (const auto cell : std::views::split(line, separator))
      out.emplace_back(std::string_view{cell});
    out.resize(std::max<std::size_t>(out.size(), 1));
    return out;
  }
  out.emplace_back();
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

std::string_view cell_at(const cell_list& row, std::size_t place) noexcept {
  return place < row.size() ? trimmed(row[place]) : std::string_view{};
}

std::string column_name(std::size_t place) {
  return "column " + std::to_string(place + 1);
}

} // namespace glocal::members
