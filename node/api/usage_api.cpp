#include "node/api/usage_api.hpp"

#include "actors/subscribers/usage_totals.hpp"
#include "base/cluster_clock.hpp"

#include <format>
#include <sstream>

namespace glocal::node {
namespace {

actors::usage_period usage_period_in(const std::string& text) {
  const bool is_month = text.size() == std::string_view{"2027-01"}.size();
  const auto whole = is_month ? text + "-01" : text;
  std::istringstream in{whole};
  std::chrono::year_month_day date{};
  if (!(in >> std::chrono::parse("%F", date)) || std::format("{:%F}", date) != whole)
    throw api_refusal{400, "'" + text + "' is no month or day; write 2027-01 or 2027-01-08", "invalid"};
  return {date.year() / date.month(), is_month ? std::nullopt : std::optional{date.day()}};
}

std::string usage_period_text(const actors::usage_period& period) {
  return period.day ? std::format("{:%F}", period.month / *period.day) : std::format("{:%Y-%m}", period.month);
}

} // namespace

api::subscriber_volume_list answer_with_usage(const actors::set_rows& rows, const subscriber_settings& settings,
                                              const api_call& call) {
  const auto today =
      actors::usage_calendar{settings.time_zone}.day_of(floor<std::chrono::seconds>(cluster_clock::now()));
  const auto period = call.query.contains("period") ? usage_period_in(call.query.at("period"))
                                                    : actors::usage_period{today.year() / today.month()};
  api::subscriber_volume_list out{{}, settings.time_zone, std::format("{:%F}", today)};
  for (const auto& [of, time, bytes] : call.query.contains("label")
                                           ? actors::usage_by_day(rows, settings.names, call.query.at("label"), period)
                                           : actors::usage_of_all(rows, settings.names, period))
    out.usage.push_back({of.label, of.tenant, usage_period_text(time), bytes.down, bytes.up});
  return out;
}

api::subscriber_hour_list answer_with_hours(const actors::set_rows& rows, const subscriber_settings& settings,
                                            const api_call& call) {
  if (!call.query.contains("label"))
    throw api_refusal{400, "ask for subscribers/hours?label=LABEL", "invalid"};
  const actors::usage_calendar calendar{settings.time_zone};
  api::subscriber_hour_list out{{}, settings.time_zone};
  for (const auto& [of, hour, bytes] : actors::usage_by_hour(rows, settings.names, call.query.at("label"), calendar,
                                                             floor<std::chrono::seconds>(cluster_clock::now())))
    out.usage.push_back({{of.label, of.tenant, calendar.text_of(hour), bytes.down, bytes.up},
                         std::chrono::milliseconds{hour.time_since_epoch()}.count()});
  return out;
}

} // namespace glocal::node
