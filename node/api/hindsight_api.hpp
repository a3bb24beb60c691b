#pragma once
// What an edge has done lately: GET drops, and GET flows/decision (docs/api.md).

#include "actors/edge/shared/decision_log.hpp"
#include "dataplane/southbound/drop_log.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

void add_hindsight_api(api_handlers& to, std::shared_ptr<dataplane::drop_log> drops,
                       std::shared_ptr<const actors::decision_log> decisions);

} // namespace glocal::node
