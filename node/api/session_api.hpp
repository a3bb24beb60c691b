#pragma once
// `GET flows/sessions` (docs/api.md): whether a flow would outlive the instances that it crosses.

#include "dataplane/wire/flow_projection.hpp"
#include "node/api/store_caller.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

void add_session_api(api_handlers& to, const store_caller& caller, dataplane::flow_projection flow_key);

} // namespace glocal::node
