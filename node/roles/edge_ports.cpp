#include "node/roles/edge_ports.hpp"

#include "base/hash.hpp"
#include "node/config/config_routing.hpp"
#include "node/config/interface_names.hpp"
#include "node/config/shared_attachments.hpp"

#include <algorithm>
#include <string>

namespace glocal::node {

using dataplane::port_config;
using dataplane::port_kind;

namespace {

constexpr std::string_view pci = "pci:";

/// Whoever may come from elsewhere, and those at home here that may have been elsewhere.
std::vector<ip_prefix> roaming_at(const cluster_config& config, const attachment_config& here) {
  auto out = here.roaming;
  for (const auto& node : config.nodes)
    for (const auto& there : node.attachments)
      for (const auto& roaming : there.roaming)
        for (const auto& home : here.prefixes)
          // What is left over for 0.0.0.0/0 has no home there.
          if (there.tenant == here.tenant && home.length != 0 && home.overlaps(roaming))
            out.push_back(home.length > roaming.length ? home : roaming);
  return out;
}

void add_duties(port_config& port, const attachment_config& attachment) {
  auto& duties = port.duties;
  duties.link_local = link_local_of(attachment.gateways);
  duties.advertises = advertises_router(attachment);
  duties.shared = shared_addresses_of(attachment);
  duties.dhcp_servers = attachment.dhcp_servers;
  if (attachment.vrrp) {
    duties.vrrp_interval = attachment.vrrp->interval;
    duties.sent_vrrp_checksum = attachment.vrrp->checksum;
  }
  if (attachment.bgp)
    for (const auto& neighbour : attachment.bgp->neighbours)
      duties.bgp_neighbours.push_back(neighbour.address);
}

/// After all attachments, so that their ids do not depend on which have daemons.
void add_control_ports(edge_ports& to, const node_config& self) {
  for (std::size_t i = 0; i < self.attachments.size(); ++i) {
    const auto& attachment = self.attachments[i];
    if (!attachment.has_daemons())
      continue;
    port_config control;
    control.id = to.first_free++;
    control.name = attachment.name + ".control";
    control.kind = port_kind::control;
    control.device = port_device_of(control_interface(self, attachment));
    control.mac = dataplane::control_port_mac;
    control.tenant = attachment.tenant;
    control.mtu = attachment.mtu;
    control.duties.twin = to.attachments[i].port;
    to.ports[to.attachments[i].port].duties.twin = control.id;
    to.ports.push_back(std::move(control));
  }
}

/// Whether it is a border, and its tenant has another at any edge.
bool is_one_of_borders(const cluster_config& config, const node_config& self, const attachment_config& here) {
  if (!here.is_border())
    return false;
  for (const auto& node : config.nodes)
    for (const auto& there : node.attachments)
      if (there.tenant == here.tenant && (node.name != self.name || there.name != here.name) && there.is_border())
        return true;
  return false;
}

} // namespace

std::set<std::string> alternatives_to(const cluster_config& config, const node_config& self,
                                      const attachment_config& attachment) {
  std::set<std::string> out;
  for (const auto& [node, there] : attachments_beside(config, self, attachment))
    out.insert(node->name);
  return out;
}

edge_ports edge_ports_of(const cluster_config& config, const node_config& self) {
  edge_ports out;
  if (self.openflow)
    out.switch_link = port_device_of(self.openflow->interface);
  const auto device_or_switch_port = [&](const std::string& interface) {
    return self.openflow ? std::string{dataplane::switch_device} + interface : port_device_of(interface);
  };
  for (const auto* way : self.underlay_ports()) {
    const auto count = out.underlays.size();
    port_config underlay;
    underlay.id = out.first_free++;
    underlay.name = count == 0 ? "underlay" : "underlay-" + std::to_string(count + 1);
    underlay.kind = port_kind::underlay;
    underlay.device = device_or_switch_port(underlay_interface(config, self.name, count));
    underlay.vlan = way->vlan;
    underlay.addresses = {way->rloc};
    (way->gateway.is_v4() ? underlay.via_v4 : underlay.via_v6) = way->gateway;
    underlay.duties.link_local = link_local_of(underlay.addresses);
    underlay.mtu = config.underlay.mtu;
    out.underlays.push_back(underlay.id);
    out.ports.push_back(std::move(underlay));
  }
  for (const auto& attachment : self.attachments) {
    port_config port;
    port.id = out.first_free++;
    port.name = attachment.name;
    port.kind = port_kind::attachment;
    port.device = device_or_switch_port(attachment_interface(config, self.name, attachment.name));
    port.vlan = attachment.vlan;
    port.outer_vlan = attachment.outer_vlan;
    port.addresses = attachment.gateways;
    port.via_v4 = router_of(attachment, ip_family::v4);
    port.via_v6 = router_of(attachment, ip_family::v6);
    port.tenant = attachment.tenant;
    port.mtu = attachment.mtu;
    port.drops_unmatched = attachment.drops_unmatched;
    port.roaming = roaming_at(config, attachment);
    add_duties(port, attachment);
    port.is_border = is_one_of_borders(config, self, attachment);
    port.leads_outside = attachment.is_border();
    out.attachments.push_back({port.id,
                               attachment.tenant,
                               attachment.prefixes,
                               attachment.name,
                               port.is_border || !alternatives_to(config, self, attachment).empty(),
                               {attachment.priority, attachment.weight, model::locator_state::usable, port.is_border}});
    out.ports.push_back(std::move(port));
  }
  add_control_ports(out, self);
  constexpr std::uint16_t two_tags_bytes = 8;
  for (auto& port : out.ports)
    for (const auto& other : out.ports)
      if (other.device == port.device)
        port.device_mtu = std::max(
            port.device_mtu, static_cast<std::uint16_t>(other.mtu + (other.outer_vlan != 0 ? two_tags_bytes : 0)));
  return out;
}

std::vector<std::string> cards_of(const edge_ports& ports) {
  std::vector<std::string> out;
  if (ports.switch_link.starts_with(pci))
    out.push_back(ports.switch_link.substr(pci.size()));
  for (const auto& port : ports.ports)
    if (port.device.starts_with(pci) && std::ranges::find(out, port.device.substr(pci.size())) == out.end())
      out.push_back(port.device.substr(pci.size()));
  return out;
}

std::uint64_t fingerprint_of(const edge_ports& ports) {
  std::string text;
  for (const auto& port : ports.ports) {
    text += std::to_string(port.id) + ' ' + port.name + ' ' + port.device + ' ' + std::to_string(port.tenant);
    if (port.vlan != 0)
      text += " vlan " + std::to_string(port.vlan);
    if (port.outer_vlan != 0)
      text += " in " + std::to_string(port.outer_vlan);
    for (const auto& address : port.addresses)
      text += ' ' + to_string(address);
    text += '\n';
  }
  return hash_text(text);
}

dataplane::flow_file_config flow_file_of(const cluster_config& config, const edge_ports& ports, std::string path) {
  return {std::move(path), hash_text(config.name, static_cast<std::uint64_t>(config.flow.key)), ports.first_free};
}

} // namespace glocal::node
