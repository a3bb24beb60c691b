#pragma once
// Serves the routes of node/answers/sets.hpp and nat.hpp. Any node serves the GETs, and store and MANO nodes the POSTs.

#include "actors/sets/set_uploads.hpp"
#include "actors/subscribers/file_claims.hpp"
#include "node/api/own_rights.hpp"
#include "node/api/store_caller.hpp"
#include "node/sets/set_followers.hpp"

namespace glocal::node {

[[nodiscard]] actors::set_rows set_rows_of(const store_caller& caller);

/// What the handlers and the actors of a store or MANO node share to change sets. Each is thread-safe.
struct set_tools {
  std::shared_ptr<actors::set_editor> editor;
  std::shared_ptr<actors::set_uploads> uploads;
  std::shared_ptr<const actors::file_claims> claims;
};
/// REQUIRES: `config` outlives them.
[[nodiscard]] set_tools make_set_tools(const store_caller& caller, const cluster_config& config);

/// @param tools null at a node that may not change sets. REQUIRES: `config` outlives the handlers.
void add_set_api(api_handlers& to, const store_caller& caller, const cluster_config& config, const own_rights& rights,
                 const set_tools* tools);

void add_edge_set_api(api_handlers& to, std::shared_ptr<const set_followers> followers);

} // namespace glocal::node
