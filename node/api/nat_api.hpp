// Carrier-grade NATs over HTTP (docs/nat.md). Each function throws api_refusal or set_error.
#pragma once

#include "node/api/store_caller.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

/// GET nat
[[nodiscard]] api_answer answer_with_nats(const store_caller& caller);
/// GET nat/who?public=ADDRESS:PORT [&at=UNIX_MS]
[[nodiscard]] api_answer answer_with_port_users(const store_caller& caller, const api_call& call);
/// GET nat/forwards
[[nodiscard]] api_answer answer_with_forwards(const store_caller& caller);
/// POST nat/forwards/add {"protocol", "public", "to", "tenant"}
[[nodiscard]] api_answer add_forward(const store_caller& caller, const api_call& call);
/// POST nat/forwards/remove {"protocol", "public", "tenant"}
[[nodiscard]] api_answer remove_forward(const store_caller& caller, const api_call& call);

} // namespace glocal::node
