#pragma once
// Which attachments of different edges can take each other's traffic.

#include "node/config/config.hpp"

#include <algorithm>
#include <set>

namespace glocal::node {

/// Those at other edges that have a prefix in common with it, or are borders as it is.
[[nodiscard]] inline auto attachments_beside(const cluster_config& config, const node_config& self,
                                             const attachment_config& attachment) {
  std::set<std::pair<const node_config*, const attachment_config*>> out;
  const std::set<ip_prefix> own{attachment.prefixes.begin(), attachment.prefixes.end()};
  const bool is_border = attachment.is_border();
  for (const auto& node : config.nodes)
    for (const auto& there : node.attachments)
      if (node.name != self.name && there.tenant == attachment.tenant &&
          ((is_border && there.is_border()) ||
           std::ranges::any_of(there.prefixes, [&](const auto& prefix) { return own.contains(prefix); })))
        out.emplace(&node, &there);
  return out;
}

} // namespace glocal::node
