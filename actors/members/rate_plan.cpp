#include "actors/members/rate_plan.hpp"

#include "actors/members/member.hpp"
#include "actors/members/member_errors.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>

namespace glocal::members {
namespace {

std::string in_lower_case(std::string_view text) {
  std::string out{text};
  std::ranges::transform(out, out.begin(), [](unsigned char each) { return std::tolower(each); });
  return out;
}

/// In kbit/s; 0 if it is none. A capital B without `it` is bytes.
double value_of_unit(std::string_view unit) {
  constexpr std::array<double, 3> values{1, 1e3, 1e6};
  const auto lower = in_lower_case(unit);
  const auto prefix = lower.empty() ? std::string_view::npos : std::string_view{"kmg"}.find(lower[0]);
  if (prefix == std::string_view::npos)
    return 0;
  const auto rest = unit.substr(1), lower_rest = std::string_view{lower}.substr(1);
  const bool is_bits =
      rest.empty() || rest == "b" || rest == "bps" || rest == "b/s" || lower_rest == "bit" || lower_rest == "bit/s";
  return is_bits ? values.at(prefix) : 0;
}

/// Where a comment begins that follows a blank; else the size.
std::size_t comment_after_blank(std::string_view text) noexcept {
  return std::min({text.find(" # "), text.find("\t# "), text.find(" ;"), text.find("\t;"), text.size()});
}

} // namespace

rate_plan lower_of(rate_plan one, rate_plan other) noexcept {
  const auto lower = [](std::uint32_t a, std::uint32_t b) { return a == 0 || b == 0 ? a + b : std::min(a, b); };
  return {lower(one.down_kbps, other.down_kbps), lower(one.up_kbps, other.up_kbps)};
}

expected<std::uint32_t, std::string> parse_rate(std::string_view text, double unit_kbps) {
  text = trimmed(text);
  if (text.empty() || in_lower_case(text) == "unlimited")
    return 0U;
  std::string digits{text.substr(0, text.find_first_not_of("0123456789.,"))};
  const auto unit = trimmed(text.substr(digits.size()));
  // Before three digits a comma may as well separate thousands.
  if (const auto comma = digits.find(','); comma != std::string::npos && digits.size() - comma != 4)
    digits[comma] = '.';
  double number = 0;
  const auto* end = digits.data() + digits.size();
  const auto read = std::from_chars(digits.data(), end, number);
  const auto factor = unit.empty() ? unit_kbps : value_of_unit(unit);
  if (read.ec != std::errc{} || read.ptr != end || (factor == 0 && (number != 0 || !unit.empty())))
    return unexpected{in_quotes(text) + " is not a rate in bits a second with its unit, such as 512k, 50M or 1G"};
  const auto kbps = std::round(number * factor);
  if (number != 0 && (kbps < least_rate_kbps || kbps > most_rate_kbps))
    return unexpected{"the rate " + in_quotes(text) + " is not between 8 kbit/s and 100 Gbit/s"};
  return static_cast<std::uint32_t>(kbps);
}

double unit_in_heading(std::string_view heading) {
  while (!heading.empty()) {
    const auto word = heading.substr(0, heading.find_first_of(" _-()[]"));
    if (const auto value = value_of_unit(word); value != 0 && word.size() > 2)
      return value;
    heading.remove_prefix(std::min(word.size() + 1, heading.size()));
  }
  return 0;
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
  const auto at = line.rfind(down_key);
  if (at == std::string_view::npos || at == 0)
    return rate_plan{};
  const auto before = line.substr(0, at), first = trimmed(line).substr(0, 1);
  // After a tab it follows a label as append_line() writes it, which may have a comment's sign.
  const bool is_field = before.back() == '\t' || (before.back() == ' ' && comment_after_blank(before) == at);
  if (!is_field || first == "#" || first == ";")
    return rate_plan{};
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

} // namespace glocal::members
