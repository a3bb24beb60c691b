#pragma once
// The store for programs that speak HTTP and JSON: /api/v1/store/… (docs/api.md). Any node serves all of it; it
// reaches the slots through this node's store client, as the node's own actors do.

#include "node/api/own_rights.hpp"
#include "node/api/store_caller.hpp"
#include "node/api/store_requests.hpp"
#include "node/http/http_api.hpp"
#include "runtime/transport/transport.hpp"
#include "store/api/types.hpp"

#include <caf/actor_system.hpp>

namespace glocal::node {

/// Adds the routes. REQUIRES: `system` outlives the handlers; store_watches is registered.
void add_store_api(api_handlers& to, caf::actor_system& system, runtime::transport transport, store::slot_id slot_count,
                   const own_rights& rights);

[[nodiscard]] expected<store::scan_page, store::store_error> read_page(const store_caller& caller,
                                                                       const store_scan& request);

/// A route that is `store/scan` of one table, with its rows as `shown` makes a JSON object of them.
[[nodiscard]] std::function<api_answer(const api_call&)>
page_by_page(store_caller caller, store::table of, nlohmann::json (*shown)(const std::vector<store::entry>&));

} // namespace glocal::node
