#pragma once
// Subscribers' usage over HTTP (docs/subscribers.md, "Usage"). Each function throws api_refusal or set_error.

#include "actors/sets/set_rows.hpp"
#include "node/answers/sets.hpp"
#include "node/config/config.hpp"
#include "node/http/http_api.hpp"

namespace glocal::node {

/// GET subscribers/usage [?period=YYYY-MM[-DD]] [&label=L]
[[nodiscard]] api::subscriber_volume_list answer_with_usage(const actors::set_rows& rows,
                                                            const subscriber_settings& settings, const api_call& call);
/// GET subscribers/hours?label=L
[[nodiscard]] api::subscriber_hour_list answer_with_hours(const actors::set_rows& rows,
                                                          const subscriber_settings& settings, const api_call& call);

} // namespace glocal::node
