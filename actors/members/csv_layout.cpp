#include "actors/members/csv_layout.hpp"

#include "actors/members/address_forms.hpp"
#include "actors/members/member_errors.hpp"
#include "actors/members/usual_headings.hpp"
#include "base/escape.hpp"
#include "base/written_number.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace glocal::members {

namespace {

auto is_heading(std::string_view name) {
  return [name](const std::string& cell) {
    return std::ranges::equal(trimmed(cell), name,
                              [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
  };
}

std::vector<std::size_t> places_where(const cell_list& row, const auto& fits) {
  std::vector<std::size_t> out;
  for (std::size_t place = 0; place < row.size(); ++place)
    if (fits(row[place]))
      out.push_back(place);
  return out;
}

/// Those with that very heading, or else with its letters and digits.
std::vector<std::size_t> places_named(const cell_list& row, std::string_view name) {
  auto out = places_where(row, is_heading(name));
  if (const auto letters = letters_of(name); out.empty() && !letters.empty())
    out = places_where(row, [&](const auto& cell) { return letters_of(cell) == letters; });
  return out;
}

/// In ShapedDevices.csv the unit is Mbit/s, also where the heading leaves it out.
double unit_of_libreqos(std::string_view heading) {
  constexpr double mbit = 1000;
  const auto letters = letters_of(heading);
  for (const std::string_view rate : {"downloadmax", "uploadmax", "downloadmin", "uploadmin"})
    if (letters.starts_with(rate) && (letters == rate || letters.substr(rate.size()) == "mbps"))
      return mbit;
  return unit_in_heading(heading);
}

/// LibreQoS has added columns over time, also between these. Its own fallback is their place, which is then wrong.
/// @param out those that the user has named.
expected<csv_columns, std::string> with_columns_of_libreqos(csv_columns out, const cell_list& row) {
  if (out.members.empty())
    out.members = {"IPv4", "IPv6"};
  if (out.label.empty())
    out.label = "Circuit ID";
  constexpr std::array<std::string_view, 13> without_rates{
      "circuitid", "circuitname", "deviceid", "devicename", "parentnode", "parentnodeid", "anchornodeid",
      "id",        "mac",         "ipv4",     "ipv6",       "comment",    "sqm"};
  if (std::ranges::all_of(row,
                          [&](const auto& cell) { return std::ranges::contains(without_rates, letters_of(cell)); }))
    return out;
  for (const auto& [name, into] : {std::pair{"Download Max", &out.down}, {"Upload Max", &out.up}}) {
    if (!into->empty())
      continue;
    const auto places = places_where(row, [&](const auto& cell) {
      return letters_of(cell).starts_with(letters_of(name)) && unit_of_libreqos(cell) != 0;
    });
    if (places.size() != 1)
      return unexpected{std::string{"ShapedDevices.csv has "} + (places.empty() ? "no column '" : "several columns '") +
                        name + " Mbps', which gives the plans; correct the heading, or name the columns with " +
                        (out.has == file_content::records ? "" : "--column, --label-column, ") +
                        "--down-column and --up-column"};
    *into = std::to_string(places.front() + 1);
  }
  return out;
}

/// A mistyped address must not pass for a heading: each has a dot or a colon, or begins with a digit.
bool may_be_heading(std::string_view cell) noexcept {
  return !cell.empty() && cell != "any" && cell.find_first_of(".:=") == std::string_view::npos &&
         std::isdigit(static_cast<unsigned char>(cell.front())) == 0;
}

} // namespace

bool are_libreqos_headings(const cell_list& row) {
  return std::ranges::all_of(std::array{"Circuit ID", "Device ID", "IPv4", "IPv6"},
                             [&](const char* name) { return !places_named(row, name).empty(); });
}

expected<csv_layout, std::string> csv_layout::of(const csv_columns& wanted, const cell_list& first_row,
                                                 char separator) {
  csv_layout out;
  out.width_ = first_row.size();
  out.is_libreqos_ = are_libreqos_headings(first_row);
  out.has_ = wanted.has;
  const bool has_records = wanted.has == file_content::records, needs_headings = has_records || wanted.members.empty();
  if (needs_headings && !has_records && !out.is_libreqos_)
    return unexpected{std::string{"these are not the headings of ShapedDevices.csv"}};
  const auto columns = !needs_headings    ? wanted
                       : out.is_libreqos_ ? with_columns_of_libreqos(wanted, first_row)
                                          : with_usual_columns(wanted, first_row);
  if (const auto found = columns.and_then([&](const auto& all) { return out.find_places(all, first_row); }); !found)
    return unexpected{found.error()};
  if (has_records && !out.label_)
    return unexpected{std::string{"no column has a heading such as 'name' or 'username'; name one with --name-column"}};
  out.is_by_name_ |= *columns != wanted;
  // With semicolons a spreadsheet has saved it, in the numbers of its country.
  out.rates_.are_of_libreqos = out.is_libreqos_ && separator == ',';
  out.leaves_out_rates_ = (out.is_libreqos_ || has_records) && wanted.has != file_content::names &&
                          columns->down.empty() && columns->up.empty() &&
                          std::ranges::any_of(first_row, [](const auto& cell) { return unit_of_libreqos(cell) != 0; });
  out.has_header_ = out.is_by_name_ || out.may_be_headings(first_row);
  out.leaves_out_rates_ &= out.has_header_;
  return out;
}

expected<void, std::string> csv_layout::find_places(const csv_columns& wanted, const cell_list& first_row) {
  std::string problem;
  const auto find = [&](const std::string& column) -> std::optional<std::size_t> {
    if (column.empty() || (column == csv_columns::no_column && has_ == file_content::records))
      return {};
    const auto place = place_of(column, first_row);
    if (!place && problem.empty())
      problem = place.error();
    return place ? std::optional{*place} : std::nullopt;
  };
  const auto find_rate = [&](const std::string& column) {
    return find(column).transform([&](std::size_t place) {
      const auto heading = cell_at(first_row, place);
      return rate_columns::column{place, is_libreqos_           ? unit_of_libreqos(heading)
                                         : read_number(heading) ? 0
                                                                : unit_in_heading(heading)};
    });
  };
  for (const auto& column : wanted.members)
    if (const auto place = find(column))
      members_.push_back(*place);
  label_ = find(wanted.label);
  rates_ = {find_rate(wanted.down), find_rate(wanted.up)};
  sets_ = find(wanted.sets);
  site_ = find(wanted.site);
  if (members_.empty() && has_ != file_content::records && problem.empty())
    problem = "the column of members has no name";
  if (!problem.empty())
    return unexpected{std::move(problem)};
  return {};
}

/// Of columns that the user has given by their numbers. Any word may be a name, so of those only the usual count.
bool csv_layout::may_be_headings(const cell_list& first_row) const {
  const auto cell = [&](std::size_t place) { return cell_at(first_row, place); };
  if (has_ != file_content::names && !members_.empty() &&
      std::ranges::all_of(members_, [&](std::size_t place) { return may_be_heading(cell(place)); }))
    return true;
  if (has_ == file_content::members)
    return false;
  if (const auto rate = rates_.down ? rates_.down : rates_.up; rate && !cell(rate->place).empty())
    return !read_number(cell(rate->place)) && !kbps_in(cell(rate->place));
  return has_ == file_content::names ? is_heading_of_names(cell(members_.front())) : are_headings_of_records(first_row);
}

bool csv_layout::has_member(const cell_list& row) const {
  return std::ranges::any_of(members_, [&](std::size_t place) {
    return begins_with_address(cell_at(row, place)) || parse_member(cell_at(row, place), {});
  });
}

bool csv_layout::is_data(const cell_list& row) const {
  const bool begins_with_member = std::ranges::contains(members_, 0U) && !cell_at(row, 0).empty();
  return (!begins_with_member || has_ == file_content::names) && width_ > 1 &&
         (has_member(row) || row.size() == width_);
}

bool csv_layout::each_in_cells(const cell_list& row, std::string_view label, const member_sink& take) const {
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
    if (const auto read =
            has_ == file_content::names ? parse_name(cell).transform(take) : each_member_of_cell(cell, label, take);
        !read)
      throw line_problem{column_name(place) + ": " + read.error()};
    has_any = true;
  }
  return has_any;
}

void csv_layout::each_member(const cell_list& row, const member_sink& take) const {
  const member_sink with_rates = [&](const member& one) { with_plan(rates_.plan_in(row, width_), take)(one); };
  const bool has_any =
      each_in_cells(row, label_ ? cell_at(row, *label_) : std::string_view{}, rates_.has_any() ? with_rates : take);
  // LibreQoS lists devices that get their addresses from RADIUS. A row that is cut off or shifted is none of those.
  if (!has_any && !(is_libreqos_ && row.size() > std::ranges::max(members_) && row.size() <= width_))
    throw line_problem{column_name(members_.front()) + " is empty; each row needs " +
                       (has_ == file_content::names ? "a name" : "an address") +
                       ", and a line that is no data has to begin with '# '"};
}

void csv_layout::each_record(const cell_list& row, const record_sink& take) const {
  const auto cell = [&](std::optional<std::size_t> place) { return place ? cell_at(row, *place) : std::string_view{}; };
  if (const auto problem = problem_of_record_name(cell(label_)))
    throw line_problem{column_name(label_.value_or(0)) + ": " + *problem};
  const auto plan = rates_.has_any() ? rates_.plan_in(row, width_) : rate_plan{};
  if (row.size() > width_ && has_header_)
    check_not_shifted(row);
  const auto terms = parse_terms(cell(sets_), cell(site_)).transform(&record_terms::text);
  if (!terms)
    throw line_problem{terms.error()};
  const record_line whole{cell(label_), {}, plan, *terms};
  const auto take_address = [&whole, &take](const member& one) {
    if (!address_of(one.key))
      throw line_problem{in_quotes(text_of(one.key)) + " is not an address or a prefix"};
    take({whole.name, one.key, whole.plan, whole.terms});
  };
  if (!each_in_cells(row, {}, take_address))
    take(whole);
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
  // Names and sets have no form by which to tell that they are in another's column.
  for (auto place = width_; place < row.size() && has_ != file_content::members; ++place)
    if (!cell_at(row, place).empty())
      throw line_problem{"the row has more cells than there are headings; put a cell that has the separator in double "
                         "quotes"};
}

expected<std::size_t, std::string> csv_layout::place_of(std::string_view column, const cell_list& first_row) {
  std::size_t number = 0;
  if (const auto read = std::from_chars(column.data(), column.data() + column.size(), number);
      read.ptr == column.data() + column.size() && number > 0)
    return number - 1;
  const auto places = places_named(first_row, column);
  if (places.size() != 1) {
    std::string names;
    for (const auto& name : first_row)
      if (names.size() < 300)
        append_escaped(names.append(names.empty() ? "" : ", "), trimmed(name).substr(0, 60), escape_quotes::no);
    return unexpected{(places.empty() ? "there is no column '" : "there are several columns '") + std::string{column} +
                      "'; the first row has: " + names};
  }
  is_by_name_ = true;
  return places.front();
}

} // namespace glocal::members
