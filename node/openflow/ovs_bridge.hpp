#pragma once
// An Open vSwitch bridge on this machine, changed with ovs-vsctl(8): OpenFlow has no message that adds a port.
//
// Threading: any thread. A change starts a process, and waits for the switch for some seconds at most.

#include "base/os/descriptor.hpp"
#include "node/config/config.hpp"

namespace glocal::node {

/// Where the bridge takes OpenFlow sessions: beside its database's socket.
[[nodiscard]] std::string session_socket_of(const openflow_config& of);

/// A connection to that socket, which never blocks. @param root stands before its path. @error the kernel's reason.
[[nodiscard]] expected<descriptor, std::string> connect_to_bridge(const openflow_config& of,
                                                                  const std::string& root = {});

/// The command line for that bridge's database, to which commands are appended, each after `--`.
[[nodiscard]] std::vector<std::string> ovs_vsctl_for(const openflow_config& of);

/// Makes devices of this machine ports of the bridge, unless they are, and marks them as those of `instance`.
/// REQUIRES, of both: is_name(instance). @error for the operator.
[[nodiscard]] expected<void, std::string> add_bridge_ports(const openflow_config& of, const std::string& instance,
                                                           const arm_interfaces& devices);
/// Only those that have the mark: the operator's own ports may have any name.
void remove_bridge_ports(const openflow_config& of, const std::string& instance);

} // namespace glocal::node
