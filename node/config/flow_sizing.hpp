#pragma once
// What a node fits to its machine: the flow table's capacity and the policers' rates, where the cluster file leaves
// them to it.
//
// Invariants: what the file states is kept, and nothing gets less than the defaults of flow_settings.
// Threading: pure functions.

#include "node/config/config.hpp"

#include <cstdint>

namespace glocal::node {

/// What the node's process may use.
struct machine_size {
  std::uint64_t memory_bytes = 0;
  std::size_t processors = 0;
};

/// The flow settings of `self`. It shares the machine equally with the nodes that have its control address, or with all
/// nodes if `glocal up` makes its devices. The processors of a `cpu_set` are its own.
[[nodiscard]] flow_settings sized_flow_settings(const cluster_config& config, const node_config& self,
                                                machine_size machine);

} // namespace glocal::node
