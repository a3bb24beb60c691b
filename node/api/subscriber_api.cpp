#include "node/api/subscriber_api.hpp"

#include "actors/members/member.hpp"
#include "actors/subscribers/edge_meters.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/holder_history.hpp"
#include "base/cluster_clock.hpp"
#include "dataplane/southbound/place.hpp"
#include "node/answers/flows.hpp"
#include "node/api/body_fields.hpp"
#include "node/http/request_body.hpp"

#include <charconv>
#include <format>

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

} // namespace

std::optional<members::rate_plan> plan_if_limited(members::rate_plan plan) {
  return plan.has_limit() ? std::optional{plan} : std::nullopt;
}

api::holding_time time_held(const actors::tenure& held) {
  return {held.since, held.is_open() ? std::nullopt : std::optional{held.until}};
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

std::optional<std::int64_t> time_asked_for(const api_call& call, const std::string& key) {
  const auto at = call.query.find(key);
  if (at == call.query.end())
    return std::nullopt;
  actors::unix_ms when = 0;
  const auto* end = at->second.data() + at->second.size();
  if (const auto read = std::from_chars(at->second.data(), end, when); read.ec != std::errc{} || read.ptr != end)
    throw api_refusal{400, "'" + key + "' must be milliseconds since 1970", "invalid"};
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
  if (const auto best = at ? actors::holder_at(history, *at) : std::nullopt)
    out.name = best->held.label;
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
