#include "node/api/subscriber_api.hpp"

#include "actors/members/member.hpp"
#include "dataplane/southbound/place.hpp"
#include "node/api/body_fields.hpp"
#include "node/http/request_body.hpp"
#include "node/subscribers/flow_endings.hpp"
#include "node/subscribers/holder_history.hpp"

#include <charconv>
#include <format>

namespace glocal::node {
namespace {

/// @param parse gives an expected value. @param what they have to be, for the user.
void read_selection(const nlohmann::json& body, const char* key, const auto& parse, const char* what, auto& into) {
  const auto now = std::chrono::ceil<std::chrono::milliseconds>(std::chrono::system_clock::now());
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

api_answer answer_with_holders(const set_rows& rows, const api_call& call) {
  auto query = call.query;
  const auto at = query.extract("at");
  unix_ms when = 0;
  const auto* end = at ? at.mapped().data() + at.mapped().size() : nullptr;
  if (const auto read = at ? std::from_chars(at.mapped().data(), end, when) : std::from_chars_result{};
      read.ec != std::errc{} || read.ptr != end)
    throw api_refusal{400, "'at' must be milliseconds since 1970", "invalid"};
  const auto address = parse_prefix(query.contains("address") ? query.at("address") : "");
  if (query.size() != 1 || (!address && !query.contains("label")))
    throw api_refusal{400, "ask for subscribers/holders?address=ADDRESS or subscribers/holders?label=LABEL", "invalid"};

  const auto history = address ? history_of(rows, *address) : history_of(rows, query.at("label"));
  auto holders = nlohmann::ordered_json::array();
  for (const auto& [prefix, held] : at ? held_at(history, when) : history)
    holders.push_back({{"address", members::text_of(members::key_of(prefix))},
                       {"label", held.label},
                       {"since_ms", held.since},
                       {"until_ms", held.is_open() ? nlohmann::ordered_json{} : nlohmann::ordered_json(held.until)}});
  return {.body = nlohmann::ordered_json{{"holders", std::move(holders)}}.dump()};
}

api_answer order_ending_of_flows(const set_rows& rows, const api_call& call) {
  const auto body = read_body<nlohmann::json>(call.body);
  model::flow_ending order{static_cast<model::tenant_id>(bounded_number(body, "tenant", dataplane::max_tenant, 0))};
  read_selection(body, "prefixes", parse_prefix, "an address or a prefix", order.prefixes);
  read_selection(body, "tuples", parse_five_tuple, "a 5-tuple", order.tuples);
  const auto count = order.prefixes.size() + order.tuples.size();
  if (count == 0)
    throw api_refusal{422, "name the flows to end by 'prefixes' or 'tuples'", "empty"};
  api_answer out{.body = nlohmann::json{{"prefixes", order.prefixes.size()}, {"tuples", order.tuples.size()}}.dump()};
  out.subject = count > 1                ? std::format("{} prefixes and tuples", count)
                : order.prefixes.empty() ? to_string(order.tuples.begin()->first)
                                         : to_string(order.prefixes.begin()->first);
  order_ending(rows, std::move(order));
  return out;
}

} // namespace glocal::node
