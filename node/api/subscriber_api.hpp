#pragma once
// Subscribers over HTTP (docs/subscribers.md). Each function throws api_refusal or set_error.

#include "actors/members/rate_plan.hpp"
#include "node/http/http_api.hpp"
#include "node/sets/set_rows.hpp"

#include <nlohmann/json_fwd.hpp>

namespace glocal::node {

class edge_subscribers;

/// The parameter `at` of a query, in milliseconds since 1970.
[[nodiscard]] std::optional<std::int64_t> time_asked_for(const api_call& call);
/// GET subscribers/holders?address=A | ?label=L [&at=UNIX_MS]
[[nodiscard]] api_answer answer_with_holders(const set_rows& rows, const api_call& call);
/// GET subscribers/usage?period=YYYY-MM[-DD] [&label=L]
[[nodiscard]] api_answer answer_with_usage(const set_rows& rows, const api_call& call);
/// GET subscribers/edge?wanted=ADDRESS|LABEL. @param subscribers null at an edge that has only borders.
void add_edge_subscriber_api(api_handlers& to, std::shared_ptr<const edge_subscribers> subscribers);
/// Null for one without a limit.
[[nodiscard]] nlohmann::ordered_json plan_json(members::rate_plan plan);
/// POST flows/end {"tenant", "prefixes", "tuples"}
[[nodiscard]] api_answer order_ending_of_flows(const set_rows& rows, const api_call& call);

} // namespace glocal::node
