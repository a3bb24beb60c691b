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
[[nodiscard]] api::nat_forward_list answer_with_forwards(const store_caller& caller, members::name_rule names,
                                                         const api_call& call);
[[nodiscard]] api_answer add_forward(const store_caller& caller, members::name_rule names, const api_call& call);
[[nodiscard]] api_answer remove_forward(const store_caller& caller, const api_call& call);

/// Of the forwards that 0.3.0 has stored, which name none. Any number of nodes may call it. Cost: a scan of the
/// forwards.
/// @param complete_history is called first if there are such: it has to bring the sets' labels into the history.
void give_forwards_their_holders(const store_caller& caller, members::name_rule names,
                                 const std::function<void()>& complete_history);

} // namespace glocal::node
