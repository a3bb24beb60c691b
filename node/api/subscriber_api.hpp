#pragma once
// Subscribers over HTTP (docs/subscribers.md). Each function throws api_refusal or set_error.

#include "node/http/http_api.hpp"
#include "node/sets/set_rows.hpp"

namespace glocal::node {

/// GET subscribers/holders?address=A | ?label=L [&at=UNIX_MS]
[[nodiscard]] api_answer answer_with_holders(const set_rows& rows, const api_call& call);
/// POST flows/end {"tenant", "prefixes", "tuples"}
[[nodiscard]] api_answer order_ending_of_flows(const set_rows& rows, const api_call& call);

} // namespace glocal::node
