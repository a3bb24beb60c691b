#pragma once
// How a MANO node asks another node for its status (node/api/health_exchange.hpp). The report is JSON.

#include "runtime/actor/message.hpp"

namespace glocal::node {

inline constexpr std::string_view health_reporter_name = "health";

namespace health_kind {
inline constexpr std::uint16_t question = runtime::kind_ranges::inspect, report = runtime::kind_ranges::inspect + 1;
} // namespace health_kind

} // namespace glocal::node
