#include "node/config/flow_sizing.hpp"

#include <algorithm>
#include <bit>

namespace glocal::node {

flow_settings sized_flow_settings(const cluster_config& config, const node_config& self, machine_size machine) {
  // A flow takes about 780 bytes in the switch, the flow file and the actors. The table gets a 32nd of the node's
  // memory, because the VNFs need theirs. A larger one than the bound slows restarts down.
  constexpr std::uint64_t flow_bytes = 780, memory_parts = 32, most_flows = 1u << 21;
  // A new flow costs about 30 us of processor time, so one tenant can take three quarters of it. More processors than
  // the bound do not help one switch agent.
  constexpr std::uint32_t port_rate = 10'000, tenant_rate = 25'000;
  constexpr std::size_t most_processors = 16;

  const auto sharing = static_cast<std::size_t>(std::ranges::count_if(config.nodes, [&](const node_config& other) {
    return !self.uses_real_devices() || other.control.address == self.control.address;
  }));
  const auto nodes = std::max<std::size_t>(sharing, 1);
  const auto processors =
      static_cast<std::uint32_t>(std::min(machine.processors / (self.cpus.empty() ? nodes : 1), most_processors));
  // A power of two, so that the flow file still fits when the machine's memory differs a little after a restart.
  const auto flows = static_cast<std::uint32_t>(
      std::bit_floor(std::min<std::uint64_t>(machine.memory_bytes / nodes / memory_parts / flow_bytes, most_flows)));

  auto out = config.flow;
  if (!out.states_capacity)
    out.capacity = std::max(out.capacity, flows);
  if (!out.states_port_rate)
    out.new_flows_per_port = std::max(out.new_flows_per_port, processors * port_rate);
  if (!out.states_tenant_rate)
    out.new_flows_per_tenant = std::max(out.new_flows_per_tenant, processors * tenant_rate);
  return out;
}

} // namespace glocal::node
