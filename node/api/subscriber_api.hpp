#pragma once
// Subscribers over HTTP (docs/subscribers.md). Each function throws api_refusal or set_error.

#include "actors/members/name_rule.hpp"
#include "actors/sets/set_rows.hpp"
#include "node/answers/sets.hpp"
#include "node/http/http_api.hpp"

namespace glocal::actors {
class edge_meters;
struct tenure;
} // namespace glocal::actors

namespace glocal::node {

/// That parameter of a query, in milliseconds since 1970.
[[nodiscard]] std::optional<std::int64_t> time_asked_for(const api_call& call, const std::string& key = "at");
/// GET subscribers/holders?address=A | ?label=L [&at=UNIX_MS]
[[nodiscard]] api::address_holder_list answer_with_holders(const actors::set_rows& rows, members::name_rule names,
                                                           const api_call& call);
/// GET subscribers/edge?wanted=ADDRESS|LABEL. @param subscribers null at an edge that has only borders.
void add_edge_subscriber_api(api_handlers& to, std::shared_ptr<const actors::edge_meters> subscribers);
[[nodiscard]] std::optional<members::rate_plan> plan_if_limited(members::rate_plan plan);
[[nodiscard]] api::holding_time time_held(const actors::tenure& held);
/// POST flows/end {"tenant", "prefixes", "tuples"}
[[nodiscard]] api_answer order_ending_of_flows(const actors::set_rows& rows, const api_call& call);

} // namespace glocal::node
