#include "node/config/config_openflow.hpp"
#include "node/config/interface_names.hpp"

namespace glocal::node {
namespace {

void check_switch_session(const cluster_config& config, const openflow_config& of, const yaml_path& here,
                          config_report& report) {
  if (of.connect && of.listen)
    report.error(here, "the switch has both 'connect' and 'listen'", "give one: either side may open the session");
  else if (!of.connect && !of.listen && of.bridge.empty())
    report.error(here, "nothing says how the edge reaches this switch",
                 "add 'connect: ADDRESS:6653' or 'listen: ADDRESS:6653', or 'bridge' for a local Open vSwitch");
  else if (of.uses_tls() && !config.uses_tls())
    report.error(here, "the session with this switch needs the node's certificate, and TLS between nodes is off",
                 "set 'security: {tls: on}', or 'tls: off' here");
}

/// @param here the port's place in the file.
void check_switch_port(const openflow_config& of, const std::string& interface, const yaml_path& here,
                       config_report& report) {
  if (of.is_private && !interface.empty())
    report.error(here, "a private switch has only the links that 'glocal up' makes",
                 "describe a real one: 'openflow: {connect: ..., interface: ..., port: ...}'");
  else if (!of.is_private && (interface.empty() || is_driven_by_dpdk(interface)))
    report.error(here, "this edge has a switch, so 'interface' has to name a port of that switch",
                 "write the port's name or number; for 'glocal up', write 'openflow: private'");
  else if (!of.is_private && (interface == of.port || interface == of.tunnel))
    report.error(here, "port " + quoted(interface) + " is already the switch's 'port' or 'tunnel'",
                 "choose another port of the switch");
}

} // namespace

void check_openflow(const cluster_config& config, config_report& report) {
  for (std::size_t i = 0; i < config.nodes.size(); ++i) {
    const auto& node = config.nodes[i];
    if (!node.openflow)
      continue;
    if (!node.has(role::edge) && !node.roles.empty())
      report.error({"nodes", i, "switch"}, "only edges have a switch", "add the role 'edge' or remove 'switch'");
    check_switch_session(config, *node.openflow, {"nodes", i, "switch", "openflow"}, report);
    for (const auto* port : node.underlay_ports())
      check_switch_port(*node.openflow, port->interface, {"nodes", i, "underlay"}, report);
    for (std::size_t j = 0; j < node.attachments.size(); ++j) {
      check_switch_port(*node.openflow, node.attachments[j].interface, {"nodes", i, "attachments", j}, report);
      if (node.attachments[j].outer_vlan != 0)
        report.error({"nodes", i, "attachments", j, "outer_vlan"}, "a port of an OpenFlow switch can have one tag only",
                     "remove 'outer_vlan', or use an edge without 'switch'");
    }
  }
}

} // namespace glocal::node
