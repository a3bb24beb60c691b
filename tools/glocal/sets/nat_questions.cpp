#include "tools/glocal/sets/nat_questions.hpp"

#include "actors/members/csv_row.hpp"
#include "actors/members/usual_headings.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace glocal::cli {
namespace {

using members::line_problem;

enum class asked : std::uint8_t { address, port, date, time, from, to, zone, reference };
/// In that order: the letters of the headings, each between blanks. Those of times may be followed by `utc`.
constexpr std::array<std::string_view, 8> headings_of_questions{
    " address ip ipv4 ipaddress public publicip publicaddress source sourceip sourceaddress src srcip ",
    " port publicport sourceport srcport sport ",
    " date ",
    " time timestamp datetime at timesource ",
    " from start starttime since firstseen ",
    " to end endtime until lastseen ",
    " zone timezone tz ",
    " reference ref id ticket ticketid case caseid "};

class question_columns {
public:
  /// @throws line_problem
  explicit question_columns(const members::cell_list& headings) : width_{headings.size()} {
    for (std::size_t place = 0; place < headings.size(); ++place) {
      auto letters = members::letters_of(headings[place]);
      const bool is_utc = letters.ends_with("utc");
      letters.resize(letters.size() - (is_utc ? 3 : 0));
      const auto* known = std::ranges::find_if(headings_of_questions,
                                               [&](std::string_view all) { return all.contains(' ' + letters + ' '); });
      if (known == headings_of_questions.end())
        continue;
      auto& own = places_.at(static_cast<std::size_t>(known - headings_of_questions.begin()));
      if (own && &own != &place_of(asked::reference))
        throw line_problem{fmt::format("the columns '{}' and '{}' mean the same; rename the one that is not meant",
                                       headings[*own], headings[place])};
      own = own.value_or(place);
      is_in_utc_ |= is_utc;
    }
    if (!place_of(asked::address))
      throw line_problem{"the first row must have the headings, and none of them is 'address', 'ip' or 'source ip'"};
    if (!place_of(asked::time) && !place_of(asked::date) && !(place_of(asked::from) && place_of(asked::to)))
      throw line_problem{"the headings must include 'time', or both 'from' and 'to'"};
  }

  /// @throws line_problem
  [[nodiscard]] nat_question question_in(const members::cell_list& row, std::optional<clock_zone> zone) const {
    for (auto place = width_; place < row.size(); ++place)
      if (!members::cell_at(row, place).empty())
        throw line_problem{"it has more cells than there are headings; put a cell with a separator in double quotes"};
    const auto cell = [&](asked which) {
      return std::string{members::cell_at(row, place_of(which).value_or(SIZE_MAX))};
    };
    if (const auto own = cell(asked::zone); is_in_utc_ || !own.empty())
      zone = or_problem(clock_zone::named(is_in_utc_ ? "UTC" : own));
    const auto date = cell(asked::date), moment = cell(asked::time), from = cell(asked::from), to = cell(asked::to);
    const auto time_of = [&](const std::string& text) {
      return or_problem(time_in(members::trimmed(date + ' ' + text), zone));
    };
    if (from.empty() != to.empty() || (!from.empty() && !moment.empty()))
      throw line_problem{"give either a time, or both 'from' and 'to'"};
    nat_question out{.outer = socket_text(cell(asked::address), cell(asked::port)),
                     .from = time_of(from.empty() ? moment : from),
                     .to = time_of(to.empty() ? moment : to),
                     .reference = cell(asked::reference)};
    if (out.to < out.from)
      throw line_problem{"'to' is before 'from'"};
    return out;
  }

private:
  [[nodiscard]] const std::optional<std::size_t>& place_of(asked which) const {
    return places_.at(std::to_underlying(which));
  }

  template <class Value>
  static Value or_problem(expected<Value, std::string> read) {
    if (!read)
      throw line_problem{std::move(read.error())};
    return *read;
  }

  /// The port may stand behind the address too.
  static std::string socket_text(const std::string& cell, std::string port) {
    const auto colon = std::min(cell.find(':'), cell.size());
    const auto address = parse_ip(cell.substr(0, colon));
    if (!address || !address->is_v4() || colon + 1 == cell.size())
      throw line_problem{"'" + cell + "' is no IPv4 address; only those are behind a NAT"};
    if (const auto own = colon < cell.size() ? cell.substr(colon + 1) : port; port.empty() || port == own)
      port = own;
    else
      throw line_problem{fmt::format("it has two ports, {} and {}", own, port)};
    if (port.empty())
      return to_string(*address);
    std::uint16_t number = 0;
    const auto* end = port.data() + port.size();
    if (const auto read = std::from_chars(port.data(), end, number);
        read.ec != std::errc{} || read.ptr != end || number == 0)
      throw line_problem{"'" + port + "' is no port; leave the cell empty if the port is not known"};
    return fmt::format("{}:{}", to_string(*address), number);
  }

  std::array<std::optional<std::size_t>, headings_of_questions.size()> places_{};
  std::size_t width_;
  bool is_in_utc_ = false;
};

} // namespace

expected<std::vector<nat_question>, members::bad_line> read_nat_questions(std::istream& file,
                                                                          const std::optional<clock_zone>& zone) {
  members::line_reader lines{file};
  std::optional<question_columns> columns;
  std::optional<char> separator;
  std::vector<nat_question> out;
  std::size_t at = 1;
  try {
    for (std::string line; lines.next(line); at = lines.number() + 1) {
      if (!columns && line.size() == 5 && line.starts_with("sep=")) { // a hint for Excel
        separator = line.back();
        continue;
      }
      if (line.starts_with("# "))
        continue;
      const char between = separator.value_or(members::separator_of(line));
      const auto row = members::cells_of(line, between, lines);
      if (std::ranges::all_of(row, [](const auto& cell) { return members::trimmed(cell).empty(); }))
        continue;
      separator = between;
      if (!columns)
        columns.emplace(row);
      else if (out.size() == most_nat_questions)
        throw line_problem{fmt::format("a file may have {} questions; split it", most_nat_questions)};
      else
        out.emplace_back(columns->question_in(row, zone)).line = at;
    }
  } catch (line_problem& problem) {
    return unexpected{members::bad_line{at, std::move(problem.why)}};
  }
  if (out.empty())
    return unexpected{members::bad_line{1, "the file has no questions"}};
  return out;
}

} // namespace glocal::cli
