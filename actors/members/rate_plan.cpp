#include "actors/members/rate_plan.hpp"

#include "actors/members/member.hpp"
#include "actors/members/member_errors.hpp"
#include "base/written_number.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>

namespace glocal::members {
namespace {

std::string in_lower_case(std::string_view text) {
  std::string out{text};
  std::ranges::transform(out, out.begin(), [](unsigned char each) { return std::tolower(each); });
  return out;
}

/// In kbit/s; 0 if it is none. A capital B without `it` is bytes, unless the `ps` is in capitals too.
double value_of_unit(std::string_view unit) {
  constexpr std::array<double, 4> values{1, 1e3, 1e6, 1e-3};
  const auto lower = in_lower_case(unit);
  const auto prefix = lower.empty() ? std::string_view::npos : std::string_view{"kmg"}.find(lower[0]);
  const std::size_t skipped = prefix == std::string_view::npos ? 0 : 1;
  const auto rest = unit.substr(skipped), lower_rest = std::string_view{lower}.substr(skipped);
  const bool is_bits =
      (skipped == 1 && (rest.empty() || rest == "b")) || rest == "bps" || rest == "BPS" || rest == "b/s" ||
      std::ranges::contains(std::array<std::string_view, 5>{"bit", "bits", "bit/s", "bits/s", "bit/sec"}, lower_rest);
  return is_bits ? values.at(skipped == 1 ? prefix : values.size() - 1) : 0;
}

bool is_ascii_digit(char each) noexcept {
  return each >= '0' && each <= '9';
}

/// The first word of a heading ends at a separator, or before the unit of `DownMbps`.
std::size_t end_of_word(std::string_view heading) noexcept {
  const auto end = std::min(heading.find_first_of(" _-()[],:\t\n\xc2\xa0"), heading.size());
  for (std::size_t at = 1; at < end; ++at)
    if (std::string_view{"KMG"}.contains(heading[at]) && std::islower(static_cast<unsigned char>(heading[at - 1])) != 0)
      return at;
  return end;
}

/// Whether it has the word `down` or `up`, in any case, with `=` and a number.
bool names_a_rate(std::string_view text) {
  for (auto sign = text.find('='); sign != std::string_view::npos; sign = text.find('=', sign + 1)) {
    const auto before = trimmed(text.substr(0, sign)), value = trimmed(text.substr(sign + 1));
    const auto key = in_lower_case(before.substr(before.find_last_of(" \t,;=") + 1));
    if ((key == "down" || key == "up") && !value.empty() && is_ascii_digit(value.front()))
      return true;
  }
  return false;
}

} // namespace

std::size_t comment_after_blank(std::string_view text) noexcept {
  return std::min({text.find(" # "), text.find("\t# "), text.find(" ;"), text.find("\t;"), text.size()});
}

rate_plan lower_of(rate_plan one, rate_plan other) noexcept {
  const auto lower = [](std::uint32_t a, std::uint32_t b) { return a == 0 || b == 0 ? a + b : std::min(a, b); };
  return {lower(one.down_kbps, other.down_kbps), lower(one.up_kbps, other.up_kbps)};
}

expected<double, std::string> kbps_in(std::string_view text, double unit_kbps) {
  text = trimmed(text);
  if (text.empty())
    return unexpected{std::string{"a rate is missing; write one such as 50M, or unlimited"}};
  if (in_lower_case(text) == "unlimited")
    return 0.0;
  const auto number = read_number(text);
  const auto unit = number ? trimmed(number->rest) : "";
  const auto factor = unit.empty() ? unit_kbps : value_of_unit(unit);
  if (!number || (factor == 0 && (number->value != 0 || !unit.empty())))
    return unexpected{in_quotes(text) + " is not a rate in bits a second with its unit, such as 512k, 50M or 1G"};
  if (number->is_ambiguous)
    return unexpected{in_quotes(text) + " may have decimals or a thousands separator; write thousands without a " +
                      "separator, and decimals with fewer or more than three digits"};
  return number->value * factor;
}

bool is_in_range(double kbps) noexcept {
  return kbps == 0 || (std::round(kbps) >= least_rate_kbps && std::round(kbps) <= most_rate_kbps);
}

expected<std::uint32_t, std::string> parse_rate(std::string_view text, double unit_kbps) {
  const auto kbps = kbps_in(text, unit_kbps);
  if (!kbps)
    return unexpected{kbps.error()};
  if (!is_in_range(*kbps))
    return unexpected{"the rate " + in_quotes(trimmed(text)) + " is not between 8 kbit/s and 100 Gbit/s"};
  return static_cast<std::uint32_t>(std::round(*kbps));
}

double unit_in_heading(std::string_view heading) {
  double out = 0;
  for (std::string_view former; !heading.empty();) {
    const auto word = heading.substr(0, end_of_word(heading));
    heading.remove_prefix(std::max<std::size_t>(word.size(), 1));
    if (const auto value = value_of_unit(word); value != 0 && word.size() > 2) {
      // `kbps (was Mbps)` and `100 kbps` do not say what a bare number is.
      if ((out != 0 && out != value) || former.ends_with('0'))
        return 0;
      out = value;
    }
    former = word.empty() ? former : word;
  }
  return out;
}

std::string rate_text(std::uint32_t kbps) {
  constexpr std::uint32_t mega = 1000, giga = 1'000'000;
  return kbps == 0          ? "unlimited"
         : kbps % giga == 0 ? std::to_string(kbps / giga) + 'G'
         : kbps % mega == 0 ? std::to_string(kbps / mega) + 'M'
                            : std::to_string(kbps) + 'k';
}

std::string plan_text(rate_plan plan) {
  return "down=" + rate_text(plan.down_kbps) + " up=" + rate_text(plan.up_kbps);
}

expected<rate_plan, std::string> take_plan(std::string_view& line) {
  constexpr std::string_view down_key = "down=", up_key = "up=";
  if (const auto first = trimmed(line).substr(0, 1); !line.contains('=') || first == "#" || first == ";")
    return rate_plan{};
  // After a tab it follows a label as append_line() writes it, which may have a comment's sign, or look like a plan.
  const auto after_tab = line.rfind("\tdown=");
  const auto uncommented = line.substr(0, comment_after_blank(line));
  const auto blank = after_tab != std::string_view::npos ? after_tab : uncommented.rfind(" down=");
  if (after_tab == std::string_view::npos && names_a_rate(uncommented.substr(0, blank)) &&
      (blank == std::string_view::npos || line.substr(blank).contains(up_key)))
    return unexpected{in_quotes(trimmed(uncommented)) +
                      " has rates in another form; end the line with both, once, as in 'down=50M up=10M'"};
  if (blank == std::string_view::npos)
    return rate_plan{};
  const auto at = blank + 1;
  const auto before = line.substr(0, at);
  auto rates = line.substr(at + down_key.size());
  rates = rates.substr(0, comment_after_blank(rates));
  const auto up_at = rates.find(up_key);
  if (up_at == std::string_view::npos)
    return unexpected{in_quotes(line.substr(at)) + " lacks the rate up; write both, as in 'down=50M up=10M'"};
  const auto down = parse_rate(rates.substr(0, up_at)), up = parse_rate(rates.substr(up_at + up_key.size()));
  if (!down || !up)
    return unexpected{down ? up.error() : down.error()};
  line = before;
  return rate_plan{*down, *up};
}

bool is_like_plan(std::string_view label) {
  return label.contains("down=") || names_a_rate(label);
}

} // namespace glocal::members
