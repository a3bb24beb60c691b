// The answers of node/answers/nat.hpp. Each function throws api_refusal or set_error.
#pragma once

#include "actors/members/name_rule.hpp"
#include "node/answers/nat.hpp"
#include "node/api/store_caller.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

[[nodiscard]] api::nat_list answer_with_nats(const store_caller& caller);
[[nodiscard]] api::nat_port_users answer_with_port_users(const store_caller& caller, members::name_rule names,
                                                         const api_call& call);
[[nodiscard]] api::nat_forward_list answer_with_forwards(const store_caller& caller);
[[nodiscard]] api_answer add_forward(const store_caller& caller, const api_call& call);
[[nodiscard]] api_answer remove_forward(const store_caller& caller, const api_call& call);

} // namespace glocal::node
