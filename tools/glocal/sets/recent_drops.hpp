#pragma once
// What edges have dropped lately of one subscriber.

#include "base/net.hpp"
#include "tools/glocal/answers.hpp"

namespace glocal::cli {

/// Entries {node, packet, reason, age_s, packets}, the latest first. @param blocks as of blocks_of_subscriber().
[[nodiscard]] nlohmann::json drops_of_subscriber(const node::cluster_state& state,
                                                 const std::vector<ip_prefix>& addresses, const nlohmann::json& blocks);
[[nodiscard]] std::string drops_table(const nlohmann::json& drops);

} // namespace glocal::cli
