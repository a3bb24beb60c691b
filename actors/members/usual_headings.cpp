#include "actors/members/usual_headings.hpp"

#include "actors/members/address_forms.hpp"

#include <algorithm>
#include <cctype>

namespace glocal::members {

namespace {

using heading_words = std::initializer_list<std::string_view>;

/// A file may have a person's name beside the login, and a street beside the IP address. So the second kind of each
/// counts only without the first.
constexpr heading_words login_headings{"username", "login", "subscriber"},
    name_headings{"name", "user", "customer", "account", "label"},
    ip_headings{"ip",          "ipv4",   "ipv6",       "ipaddress",       "ipv4address",
                "ipv6address", "prefix", "ipv6prefix", "framedipaddress", "delegatedipv6prefix"},
    address_headings{"address", "addresses"};

auto is_among(heading_words words) {
  return [words](std::string_view letters) { return std::ranges::contains(words, letters); };
}

/// `Down`, `Upload Mbps`, `download_speed (kbit/s)`; not `Updated` or `Download GB`.
auto is_rate_heading(std::string_view way) {
  return [way](std::string_view letters) {
    const auto skip_one = [&](heading_words words) {
      const auto* found = std::ranges::find_if(words, [&](auto word) { return letters.starts_with(word); });
      letters.remove_prefix(found == words.end() ? 0 : found->size());
      return found != words.end();
    };
    skip_one({"max", "rate", "speed"});
    if (!skip_one({way}))
      return false;
    skip_one({"load", "stream"});
    skip_one({"max", "rate", "speed"});
    return letters.empty() || (skip_one({"k", "m", "g"}) && is_among({"bps", "bit", "bits"})(letters));
  };
}

std::vector<std::string> columns_where(const cell_list& row, const auto& fits) {
  std::vector<std::string> out;
  for (std::size_t place = 0; place < row.size(); ++place)
    if (fits(letters_of(row[place])))
      out.push_back(std::to_string(place + 1));
  return out;
}

bool has_address(const cell_list& row) {
  return std::ranges::any_of(row, [](const auto& cell) { return begins_with_address(trimmed(cell)); });
}

} // namespace

std::string letters_of(std::string_view heading) {
  constexpr std::string_view no_break_space = "\xc2\xa0";
  std::string out;
  for (const unsigned char each : heading) {
    if (std::isalnum(each) != 0 || each >= 0x80)
      out += static_cast<char>(std::tolower(each));
    if (out.ends_with(no_break_space))
      out.resize(out.size() - no_break_space.size());
  }
  return out;
}

bool is_heading_of_names(std::string_view heading) {
  const auto letters = letters_of(heading);
  return is_among(login_headings)(letters) || is_among(name_headings)(letters);
}

bool are_headings_of_records(const cell_list& row) {
  return std::ranges::any_of(row, is_heading_of_names) && !has_address(row);
}

expected<csv_columns, std::string> with_usual_columns(csv_columns wanted, const cell_list& first_row) {
  if (has_address(first_row))
    return wanted;
  std::string problem;
  const auto find = [&](std::string& column, std::string_view option, const auto& fits) {
    const auto found = column.empty() ? columns_where(first_row, fits) : std::vector<std::string>{};
    if (found.size() > 1 && problem.empty())
      problem =
          "columns " + found[0] + " and " + found[1] + " may have the same; choose one with " + std::string{option};
    if (!found.empty())
      column = found.front();
  };
  const bool names_a_rate = !wanted.down.empty() || !wanted.up.empty();
  find(wanted.label, "--name-column", is_among(login_headings));
  find(wanted.label, "--name-column", is_among(name_headings));
  find(wanted.down, "--down-column", is_rate_heading("down"));
  find(wanted.up, "--up-column", is_rate_heading("up"));
  find(wanted.sets, "--sets-column", is_among({"sets", "set"}));
  find(wanted.site, "--site-column", is_among({"site"}));
  for (const auto words : {ip_headings, address_headings})
    if (wanted.members.empty())
      wanted.members = columns_where(first_row, is_among(words));
  if (problem.empty() && !names_a_rate && wanted.down.empty() != wanted.up.empty())
    problem = "only one column has the heading of a rate; name both with --down-column and --up-column";
  if (!problem.empty())
    return unexpected{std::move(problem)};
  return wanted;
}

} // namespace glocal::members
