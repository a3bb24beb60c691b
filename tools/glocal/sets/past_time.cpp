#include "tools/glocal/sets/past_time.hpp"

#include "actors/members/member.hpp"

#include <algorithm>
#include <ctime>
#include <sstream>

namespace glocal::cli {
namespace {

using shown_time = std::chrono::local_time<std::chrono::milliseconds>;

bool is_all_digits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

/// `+1`, `-05`, `+0530` or `+05:30`.
std::optional<std::chrono::minutes> offset_in(std::string_view text) {
  constexpr int most_hours = 14;
  if (!text.starts_with('+') && !text.starts_with('-'))
    return std::nullopt;
  std::string digits{text.substr(1)};
  if (digits.size() >= 4 && digits[digits.size() - 3] == ':')
    digits.erase(digits.size() - 3, 1);
  if (!is_all_digits(digits) || digits.size() > 4)
    return std::nullopt;
  const int number = std::stoi(digits) * (digits.size() <= 2 ? 100 : 1), hours = number / 100, minutes = number % 100;
  if (hours > most_hours || minutes >= 60)
    return std::nullopt;
  return std::chrono::minutes{(text.starts_with('-') ? -1 : 1) * ((hours * 60) + minutes)};
}

/// What the clocks showed, and the text behind it.
std::optional<std::pair<shown_time, std::string>> shown_time_in(std::string text) {
  constexpr std::size_t date_bytes = 10;
  if (text.size() > date_bytes && text[4] == '-' && text[date_bytes] == ' ')
    text[date_bytes] = 'T';
  // <chrono> reads no more digits than milliseconds have.
  if (const auto point = text.find('.'); point != std::string::npos)
    if (const auto end = std::min(text.find_first_not_of("0123456789", point + 1), text.size()); end > point + 4)
      text.erase(point + 4, end - point - 4);
  for (const auto* form : {"%FT%T", "%FT%R", "%a, %d %b %Y %T", "%d %b %Y %T", "%d/%b/%Y:%T"}) {
    std::istringstream in{text};
    if (shown_time read; in >> std::chrono::parse(form, read))
      return std::pair{read, std::string{std::istreambuf_iterator{in}, {}}};
  }
  return std::nullopt;
}

} // namespace

expected<clock_zone, std::string> clock_zone::named(std::string_view name) {
  clock_zone out;
  const bool has_utc = name.starts_with("UTC") || name.starts_with("utc") || name.starts_with("GMT");
  out.offset_ =
      name == "Z" || (has_utc && name.size() == 3) ? std::chrono::minutes{0} : offset_in(name.substr(has_utc ? 3 : 0));
  try {
    if (!out.offset_ && name.contains('/'))
      out.rules_ = std::chrono::locate_zone(name);
  } catch (const std::runtime_error&) {
    out.rules_ = nullptr;
  }
  if (!out.offset_ && out.rules_ == nullptr)
    return unexpected{"'" + std::string{name} + "' names no one time zone; write UTC, +01:00 or Europe/Berlin"};
  return out;
}

expected<wall_ms, std::string> clock_zone::to_utc(shown_time shown) const {
  const wall_ms as_if_utc{shown.time_since_epoch()};
  if (offset_)
    return as_if_utc - *offset_;
  if (rules_ != nullptr) {
    const auto found = rules_->get_info(shown);
    if (found.result == std::chrono::local_info::unique)
      return as_if_utc - found.first.offset;
    return unexpected{"the clocks of " + std::string{rules_->name()} +
                      (found.result == std::chrono::local_info::ambiguous ? " showed it twice" : " skipped it") +
                      "; add its offset, as in +01:00"};
  }
  const auto seconds =
      std::chrono::floor<std::chrono::seconds>(as_if_utc); // mktime() knows $TZ, which <chrono> does not
  const std::time_t count = seconds.time_since_epoch().count();
  std::tm parts{};
  ::gmtime_r(&count, &parts);
  parts.tm_isdst = -1;
  return wall_ms{std::chrono::seconds{std::mktime(&parts)}} + (as_if_utc - seconds);
}

expected<wall_ms, std::string> time_in(std::string_view text, const std::optional<clock_zone>& zone) {
  constexpr std::size_t most_digits = 10;
  constexpr wall_ms latest = std::chrono::sys_days{std::chrono::year{2200} / 1 / 1};
  const auto refused = [&](const std::string& why) {
    return unexpected{"'" + std::string{text} + "' is not a time" + why};
  };
  const auto no_time = refused("; write 2027-01-08T14:30:00Z, '2027-01-08 15:30' or seconds since 1970");
  const auto is_in_range = [&](auto when) { return when >= wall_ms{} && when <= latest; };
  if (const auto digits = text.substr(text.starts_with('@') ? 1 : 0);
      digits.size() >= most_digits - 1 && digits.size() <= most_digits && is_all_digits(digits)) {
    const wall_ms read{std::chrono::seconds{std::stoll(std::string{digits})}};
    return is_in_range(read) ? expected<wall_ms, std::string>{read} : no_time;
  }
  const auto read = shown_time_in(std::string{text});
  if (!read || !is_in_range(wall_ms{read->first.time_since_epoch()}))
    return no_time;
  auto meant = zone;
  if (const auto own = members::trimmed(read->second); !own.empty()) {
    const auto named = clock_zone::named(own);
    if (!named)
      return refused(": " + named.error());
    meant = *named;
  }
  if (!meant)
    return refused(" without its zone; add that, or a column 'zone', or pass --zone");
  const auto out = meant->to_utc(read->first);
  if (!out)
    return refused(": " + out.error());
  return is_in_range(*out) ? out : no_time;
}

} // namespace glocal::cli
