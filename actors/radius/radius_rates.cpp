#include "actors/radius/radius_rates.hpp"

#include "actors/members/member.hpp"
#include "actors/members/member_errors.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cctype>
#include <cmath>

namespace glocal::actors::radius {
namespace {

constexpr double kbit_in_bit = 0.001;

/// In kbit/s; 0 is no limit.
struct rate_pair {
  double first = 0, second = 0;
};

/// Two rates with a slash between them, or one for both. accel-ppp's `1,50000/2000` is for a time of day.
std::optional<rate_pair> pair_in(std::string_view text, double unit_kbps) {
  const auto slash = text.find('/');
  const auto first = members::kbps_in(text.substr(0, slash), unit_kbps);
  const auto second = slash == std::string_view::npos ? first : members::kbps_in(text.substr(slash + 1), unit_kbps);
  return first && second && !text.contains(',') ? std::optional{rate_pair{*first, *second}} : std::nullopt;
}

named_rates not_applied(const std::string& attribute, std::string_view why = "is not understood") {
  return {.problem = fmt::format("{} {}, and is not applied", attribute, why)};
}

constexpr std::string_view out_of_range = "is not between 8 kbit/s and 100 Gbit/s";

/// Gateways suspend with a rate such as `1k`, which must not become no limit.
named_rates nearest_plan(const std::string& attribute, double down_kbps, double up_kbps) {
  const auto nearest = [](double kbps) {
    return static_cast<std::uint32_t>(
        kbps == 0 ? 0 : std::clamp<double>(std::round(kbps), members::least_rate_kbps, members::most_rate_kbps));
  };
  const members::rate_plan plan{nearest(down_kbps), nearest(up_kbps)};
  if (members::is_in_range(down_kbps) && members::is_in_range(up_kbps))
    return {plan};
  return {plan, fmt::format("{} {}, so the plan is {}", attribute, out_of_range, plan_text(plan))};
}

/// `UP[/DOWN]` in bit/s, and then bursts.
named_rates of_mikrotik(const request& asked) {
  constexpr std::uint32_t mikrotik = 14'988;
  constexpr std::uint8_t rate_limit = 8;
  for (const auto value : asked.of_vendor(mikrotik, rate_limit))
    if (const auto text = text_in(value); !text.empty()) {
      const auto attribute = "Mikrotik-Rate-Limit " + members::in_quotes(text);
      const auto rates = pair_in(text.substr(0, text.find(' ')), kbit_in_bit);
      const auto bursts = members::trimmed(text.substr(std::min(text.find(' '), text.size())));
      // In `10 M` and `2M / 50M` the first word is not the whole rate.
      const bool is_whole = bursts.empty() || std::isdigit(static_cast<unsigned char>(bursts.front())) != 0;
      return rates && is_whole ? nearest_plan(attribute, rates->second, rates->first) : not_applied(attribute);
    }
  return {};
}

named_rates of_wispr(const request& asked) {
  constexpr std::uint32_t wispr = 14'122;
  constexpr std::uint8_t max_up = 7, max_down = 8;
  const auto down = asked.number_of_vendor(wispr, max_down), up = asked.number_of_vendor(wispr, max_up);
  if ((!down && !asked.of_vendor(wispr, max_down).empty()) || (!up && !asked.of_vendor(wispr, max_up).empty()))
    return not_applied("WISPr-Bandwidth-Max", "is no number of four bytes");
  if (!down && !up)
    return {};
  return nearest_plan(fmt::format("WISPr-Bandwidth-Max of {}/{} bit/s", down.value_or(0), up.value_or(0)),
                      down.value_or(0) * kbit_in_bit, up.value_or(0) * kbit_in_bit);
}

/// `DOWN/UP` in kbit/s. One number may be the name of a set or a filter, and `50/5` that of a plan in Mbit/s.
named_rates of_filter_id(const request& asked) {
  constexpr std::uint8_t filter_id = 11;
  named_rates out;
  for (const auto& [type, value] : asked.attributes) {
    const auto text = text_in(value);
    if (type != filter_id || !text.contains('/'))
      continue;
    const auto attribute = "Filter-Id " + members::in_quotes(text);
    const auto rates = pair_in(text, 1);
    if (rates && members::is_in_range(rates->first) && members::is_in_range(rates->second))
      return nearest_plan(attribute, rates->first, rates->second);
    if (rates)
      out = not_applied(attribute, out_of_range);
    else if (std::string_view{"0123456789/+-"}.contains(text.front()) || text.starts_with("unlimited"))
      out = not_applied(attribute);
  }
  return out;
}

} // namespace

named_rates rates_of(const request& asked) {
  named_rates out;
  for (const auto read : {of_mikrotik, of_wispr, of_filter_id}) {
    auto [plan, problem] = read(asked);
    if (out.problem.empty())
      out.problem = std::move(problem);
    if ((out.plan = plan))
      break;
  }
  return out;
}

} // namespace glocal::actors::radius
