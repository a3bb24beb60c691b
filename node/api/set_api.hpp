#pragma once
// Sets over HTTP (docs/subscribers.md). Any node serves the GETs, and store and MANO nodes the POSTs. `members` is a
// text with one member on each line.
//
// GET  sets[?name=N]                      sizes, and the services that name each set
// GET  sets/members?name=N[&limit=K]      the members as text, streamed
// GET  sets/find?address=A | ?label=L     the members of all sets around an address, or with a label
// GET  sets/edge                          on an edge: what it has in force
// POST sets/upload {"upload", "members"}  a piece of a long list; the first gets the id for the others
// POST sets/load, sets/add, sets/remove {"name", "upload", "members"}
// POST sets/change {"name", "add", "remove"}
// POST sets/plan {"name", "down", "up"}
// POST sets/delete {"name"}

#include "node/api/own_rights.hpp"
#include "node/api/store_caller.hpp"
#include "node/sets/set_followers.hpp"

namespace glocal::node {

[[nodiscard]] set_rows set_rows_of(const store_caller& caller);

/// Also starts the node's RADIUS server and the upkeep of sets, which end with the handlers.
/// REQUIRES: `config` outlives the handlers, and `to` has /metrics. @error for the operator.
[[nodiscard]] expected<void, std::string> add_set_api(api_handlers& to, const store_caller& caller,
                                                      const cluster_config& config, const node_config& self,
                                                      const own_rights& rights);

void add_edge_set_api(api_handlers& to, std::shared_ptr<const set_followers> followers);

} // namespace glocal::node
