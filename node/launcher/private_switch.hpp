#pragma once
// The Open vSwitch that `glocal up` makes for an edge with `switch: {openflow: private}`.
//
// Its two daemons run in the edge's namespace, on the userspace datapath, so they need no kernel module. Their sockets
// are in the sandbox's /run/openvswitch, so `glocal exec EDGE -- ovs-ofctl -O OpenFlow13 dump-flows EDGE-sw` reaches
// it. A monitor starts ovs-vswitchd again when that crashes.

#include "node/launcher/topology.hpp"

#include <filesystem>

namespace glocal::node {

/// Commands in order, for a sandbox that has the topology. @param directory gets the databases and logs.
/// @error for the operator.
[[nodiscard]] expected<std::vector<topology_step>, std::string>
plan_private_switches(const cluster_config& config, const std::filesystem::path& directory);

/// Gives the ports that the switch has now a receive queue of 4 MiB, as the edge's own have, or of net.core.rmem_max
/// without privileges. Open vSwitch has no setting for that, and the kernel's default holds some 90 frames, which a
/// few TCP connections overflow. Where the kernel refuses, they keep that. @param holder of the sandbox.
void deepen_queues(const openflow_config& of, int holder);

} // namespace glocal::node
