// How full the blocks of an edge's carrier-grade NATs are, for its API and its metrics.
#pragma once

#include "node/drivers/vnf_drivers.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

/// GET nat/edge [?address=SUBSCRIBER]. REQUIRES: `to` has /metrics.
void add_nat_report(api_handlers& to, const std::string& node, const std::shared_ptr<const vnf_drivers>& drivers);

} // namespace glocal::node
