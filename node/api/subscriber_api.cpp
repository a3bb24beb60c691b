#include "node/api/subscriber_api.hpp"

#include "actors/members/member.hpp"
#include "actors/subscribers/edge_meters.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/holder_history.hpp"
#include "actors/subscribers/usage_ledger.hpp"
#include "base/cluster_clock.hpp"
#include "dataplane/southbound/place.hpp"
#include "node/answers/flows.hpp"
#include "node/api/body_fields.hpp"
#include "node/http/request_body.hpp"

#include <charconv>
#include <format>
#include <sstream>

namespace glocal::node {
namespace {

/// @param parse gives an expected value. @param what they have to be, for the user.
void read_selection(const nlohmann::json& body, const char* key, const auto& parse, const char* what, auto& into) {
  const auto now = std::chrono::ceil<std::chrono::milliseconds>(cluster_clock::now());
  const auto all = body.value(key, nlohmann::json::array());
  if (!all.is_array())
    throw api_refusal{400, std::format("'{}' must be a list", key), "invalid"};
  for (const auto& each : all) {
    const auto read = parse(each.is_string() ? each.template get<std::string>() : "");
    if (!read)
      throw api_refusal{400, std::format("{} in '{}' is not {}", each.dump(), key, what), "invalid"};
    into[*read] = now;
  }
}

actors::usage_period period_in(const std::string& text) {
  const bool is_month = text.size() == std::string_view{"2027-01"}.size();
  const auto whole = is_month ? text + "-01" : text;
  std::istringstream in{whole};
  std::chrono::year_month_day date{};
  if (!(in >> std::chrono::parse("%F", date)) || std::format("{:%F}", date) != whole)
    throw api_refusal{400, "'" + text + "' is no month or day; write 2027-01 or 2027-01-08", "invalid"};
  return {date.year() / date.month(), is_month ? std::nullopt : std::optional{date.day()}};
}

} // namespace

std::optional<members::rate_plan> plan_if_limited(members::rate_plan plan) {
  return plan.has_limit() ? std::optional{plan} : std::nullopt;
}

api::holding_time time_held(const actors::tenure& held) {
  return {held.since, held.is_open() ? std::nullopt : std::optional{held.until}};
}

api::subscriber_volume_list answer_with_usage(const actors::set_rows& rows, const api_call& call) {
  const auto period = period_in(call.query.contains("period") ? call.query.at("period")
                                                              : std::format("{:%Y-%m}", cluster_clock::now()));
  const auto label = call.query.contains("label") ? std::optional{call.query.at("label")} : std::nullopt;
  // One subscriber's is by day.
  std::map<std::pair<actors::subscriber_name, unsigned>, actors::byte_counts> totals;
  actors::read_usage(rows, period, label,
                     [&](std::chrono::day day, const actors::subscriber_name& id, actors::byte_counts more) {
                       totals[{id, unsigned{label ? day : period.day.value_or(std::chrono::day{0})}}].add(more);
                     });
  const auto month = std::format("{:%Y-%m}", period.month);
  api::subscriber_volume_list out;
  for (const auto& [key, total] : totals)
    out.usage.push_back({.label = key.first.label,
                         .tenant = key.first.tenant,
                         .period = key.second != 0 ? std::format("{}-{:02}", month, key.second) : month,
                         .down_bytes = total.down,
                         .up_bytes = total.up});
  return out;
}

void add_edge_subscriber_api(api_handlers& to, std::shared_ptr<const actors::edge_meters> subscribers) {
  to.serve(api::set_routes.metered, [subscribers = std::move(subscribers)](const api_call& call) {
    if (!call.query.contains("wanted"))
      throw api_refusal{400, "ask for subscribers/edge?wanted=ADDRESS or subscribers/edge?wanted=LABEL", "invalid"};
    api::metered_subscriber_list out;
    for (const auto& one : subscribers ? subscribers->find(call.query.at("wanted"))
                                       : std::vector<actors::meter_book::subscriber_view>{}) {
      std::vector<std::string> addresses;
      std::ranges::transform(one.addresses, std::back_inserter(addresses),
                             [](const auto& each) { return members::text_of(members::key_of(each)); });
      out.subscribers.push_back({one.id.label, one.id.tenant, std::move(addresses), plan_if_limited(one.plan)});
    }
    return out;
  });
}

std::optional<std::int64_t> time_asked_for(const api_call& call) {
  const auto at = call.query.find("at");
  if (at == call.query.end())
    return std::nullopt;
  actors::unix_ms when = 0;
  const auto* end = at->second.data() + at->second.size();
  if (const auto read = std::from_chars(at->second.data(), end, when); read.ec != std::errc{} || read.ptr != end)
    throw api_refusal{400, "'at' must be milliseconds since 1970", "invalid"};
  return when;
}

api::address_holder_list answer_with_holders(const actors::set_rows& rows, members::name_rule names,
                                             const api_call& call) {
  const auto at = time_asked_for(call);
  auto query = call.query;
  query.erase("at");
  const auto address = parse_prefix(query.contains("address") ? query.at("address") : "");
  if (query.size() != 1 || (!address && !query.contains("label")))
    throw api_refusal{400, "ask for subscribers/holders?address=ADDRESS or subscribers/holders?label=LABEL", "invalid"};

  const auto history =
      address ? actors::history_of(rows, *address, {names}) : actors::history_of(rows, query.at("label"), {names});
  api::address_holder_list out;
  for (const auto& [prefix, held, from] : at ? actors::held_at(history, *at) : history)
    out.holders.push_back({members::text_of(members::key_of(prefix)), held.label, time_held(held)});
  return out;
}

api_answer order_ending_of_flows(const actors::set_rows& rows, const api_call& call) {
  const auto body = read_body<nlohmann::json>(call.body);
  model::flow_ending order{static_cast<model::tenant_id>(bounded_number(body, "tenant", dataplane::max_tenant, 0))};
  read_selection(body, "prefixes", parse_prefix, "an address or a prefix", order.prefixes);
  read_selection(body, "tuples", parse_five_tuple, "a 5-tuple", order.tuples);
  const auto count = order.prefixes.size() + order.tuples.size();
  if (count == 0)
    throw api_refusal{422, "name the flows to end by 'prefixes' or 'tuples'", "empty"};
  api_answer out{.body = fields::to_json(api::flow_end_order{order.prefixes.size(), order.tuples.size()})};
  out.subject = count > 1                ? std::format("{} prefixes and tuples", count)
                : order.prefixes.empty() ? to_string(order.tuples.begin()->first)
                                         : to_string(order.prefixes.begin()->first);
  actors::order_ending(rows, std::move(order));
  return out;
}

} // namespace glocal::node
