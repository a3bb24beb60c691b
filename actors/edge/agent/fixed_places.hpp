#pragma once
// What every edge knows of the others' attachments from the cluster file, and no row of the store says. A value.

#include "actors/edge/shared/own_locators.hpp"

#include <map>
#include <set>
#include <string>

namespace glocal::actors {

struct fixed_places {
  struct owner {
    std::string node, attachment;
    ip_address rloc;
  };

  /// Gateway addresses that one edge alone has, as host prefixes. See eid_route::is_edge_address.
  std::map<tenant_eid, owner> edge_addresses;
  /// See eid_route::is_behind_router.
  std::set<tenant_eid> behind_routers;
};

} // namespace glocal::actors
