#pragma once
// Serves the routes of node/answers/records.hpp. Any node serves the GETs. Store and MANO nodes check the POSTs, and
// give them to their record keeper (actors/subscribers/record_keeper.hpp).

#include "node/api/set_api.hpp"

namespace glocal::node {

/// As add_set_api(), which calls it.
void add_record_api(api_handlers& to, const store_caller& caller, const cluster_config& config,
                    const own_rights& rights, const set_tools* tools);

} // namespace glocal::node
