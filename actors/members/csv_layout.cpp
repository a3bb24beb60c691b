#include "actors/members/csv_layout.hpp"

#include "actors/members/address_forms.hpp"
#include "actors/members/member_errors.hpp"
#include "base/escape.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace glocal::members {

namespace {

std::string_view cell_at(const cell_list& row, std::size_t place) noexcept {
  return place < row.size() ? trimmed(row[place]) : std::string_view{};
}

std::string column_name(std::size_t place) {
  return "column " + std::to_string(place + 1);
}

auto is_heading(std::string_view name) {
  return [name](const std::string& cell) {
    return std::ranges::equal(trimmed(cell), name,
                              [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
  };
}

/// LibreQoS has added columns over time, also between these.
bool are_libreqos_headings(const cell_list& row) {
  return std::ranges::all_of(std::array{"Circuit ID", "Device ID", "IPv4", "IPv6"},
                             [&](const char* name) { return std::ranges::any_of(row, is_heading(name)); });
}

/// A mistyped address must not pass for a heading: each has a dot or a colon, or begins with a digit.
bool may_be_heading(std::string_view cell) noexcept {
  return !cell.empty() && cell != "any" && cell.find_first_of(".:=") == std::string_view::npos &&
         std::isdigit(static_cast<unsigned char>(cell.front())) == 0;
}

} // namespace

expected<csv_layout, std::string> csv_layout::of(const csv_columns& wanted, const cell_list& first_row) {
  csv_layout out;
  out.width_ = first_row.size();
  out.is_libreqos_ = are_libreqos_headings(first_row);
  const auto if_there = [&](const char* name) { return std::ranges::any_of(first_row, is_heading(name)) ? name : ""; };
  if (wanted.members.empty())
    return out.is_libreqos_
               ? of({{"IPv4", "IPv6"}, "Circuit ID", if_there("Download Max Mbps"), if_there("Upload Max Mbps")},
                    first_row)
               : unexpected{std::string{"these are not the headings of ShapedDevices.csv"}};
  for (const auto& column : wanted.members) {
    const auto place = out.place_of(column, first_row);
    if (!place)
      return unexpected{place.error()};
    out.members_.push_back(*place);
  }
  if (!wanted.label.empty()) {
    const auto place = out.place_of(wanted.label, first_row);
    if (!place)
      return unexpected{place.error()};
    out.label_ = *place;
  }
  for (const auto& [column, into] : {std::pair{&wanted.down, &out.down_}, {&wanted.up, &out.up_}}) {
    if (column->empty())
      continue;
    const auto place = out.place_of(*column, first_row);
    if (!place)
      return unexpected{place.error()};
    const auto heading = cell_at(first_row, *place);
    *into = rate_column{*place, may_be_heading(heading) ? unit_in_heading(heading) : 0};
  }
  out.has_header_ = out.is_by_name_ || std::ranges::all_of(out.members_, [&](std::size_t place) {
                      return may_be_heading(cell_at(first_row, place));
                    });
  return out;
}

bool csv_layout::has_member(const cell_list& row) const {
  return std::ranges::any_of(members_, [&](std::size_t place) {
    return begins_with_address(cell_at(row, place)) || parse_member(cell_at(row, place), {});
  });
}

bool csv_layout::is_data(const cell_list& row) const {
  const bool begins_with_member = std::ranges::contains(members_, 0U) && !cell_at(row, 0).empty();
  return !begins_with_member && (has_member(row) || row.size() == width_);
}

rate_plan csv_layout::plan_in(const cell_list& row) const {
  const auto rate_in = [&](const std::optional<rate_column>& column) -> std::uint32_t {
    if (!column)
      return 0;
    if (column->place >= row.size())
      throw line_problem{"the row ends before " + column_name(column->place) + ", which has a rate"};
    const auto read = parse_rate(row[column->place], column->unit_kbps);
    if (!read)
      throw line_problem{column_name(column->place) + ": " + read.error()};
    return *read;
  };
  return {rate_in(down_), rate_in(up_)};
}

void csv_layout::each_member(const cell_list& row, const member_sink& take) const {
  const member_sink with_rates = [&](const member& one) { with_plan(plan_in(row), take)(one); };
  if (has_header_ && row.size() > width_)
    check_not_shifted(row);
  bool has_any = false;
  for (const auto place : members_) {
    const auto cell = cell_at(row, place);
    if (cell.empty())
      continue;
    if (has_any && cell.starts_with("255.") && parse_ip(cell).transform(is_usual_netmask).value_or(false))
      throw line_problem{column_name(place) + ": " + in_quotes(cell) +
                         " is a netmask; put it in the cell of its address"};
    if (const auto read = each_member_of_cell(cell, label_ ? cell_at(row, *label_) : std::string_view{},
                                              down_ || up_ ? with_rates : take);
        !read)
      throw line_problem{column_name(place) + ": " + read.error()};
    has_any = true;
  }
  // LibreQoS lists devices that get their addresses from RADIUS. A row that is cut off or shifted is none of those.
  if (!has_any && !(is_libreqos_ && row.size() > std::ranges::max(members_) && row.size() <= width_))
    throw line_problem{column_name(members_.front()) + " is empty"};
}

/// A separator that lacks its quotes pushes addresses out of their column. Other columns may have addresses of their
/// own, such as a gateway's, so only those count that are known to have none.
void csv_layout::check_not_shifted(const cell_list& row) const {
  for (const auto place : members_)
    if (const auto next = place + 1; !std::ranges::contains(members_, next) &&
                                     (is_libreqos_ || next >= width_ || next == label_) &&
                                     begins_with_address(cell_at(row, next)))
      throw line_problem{"the row has more cells than there are headings, and " + in_quotes(cell_at(row, next)) +
                         " is in " + column_name(next) + "; put a cell that has the separator in double quotes"};
}

expected<std::size_t, std::string> csv_layout::place_of(std::string_view column, const cell_list& first_row) {
  std::size_t number = 0;
  if (const auto read = std::from_chars(column.data(), column.data() + column.size(), number);
      read.ptr == column.data() + column.size() && number > 0)
    return number - 1;
  if (const auto count = std::ranges::count_if(first_row, is_heading(column)); count != 1) {
    std::string names;
    for (const auto& name : first_row)
      if (names.size() < 300)
        append_escaped(names.append(names.empty() ? "" : ", "), trimmed(name).substr(0, 60), escape_quotes::no);
    return unexpected{(count == 0 ? "there is no column '" : "there are several columns '") + std::string{column} +
                      "'; the first row has: " + names};
  }
  is_by_name_ = true;
  return static_cast<std::size_t>(std::ranges::find_if(first_row, is_heading(column)) - first_row.begin());
}

} // namespace glocal::members
