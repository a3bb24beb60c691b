#include "node/router/router_plan.hpp"

#include "base/hash.hpp"
#include "node/config/config_routing.hpp"

#include <map>

namespace glocal::node {
namespace {

/// BGP wants a number that is unique in the AS, and not 0 (RFC 6286).
ip_address router_id_of(const node_config& self) {
  const auto& rloc = self.underlay_ports().front()->rloc.address;
  return rloc.is_v4() ? rloc : ip_address::v4(static_cast<std::uint32_t>(hash_text(to_string(rloc))) | 1u);
}

} // namespace

ip_address routed_attachment::own_address_for(const ip_address& peer) const {
  if (is_v6_link_local(peer))
    return link_local_of(config->gateways).value_or(ip_address{});
  std::optional<ip_address> of_family;
  for (const auto& own : config->gateways) {
    if (own.subnet().contains(peer))
      return own.address;
    if (own.address.family == peer.family && (!of_family || is_v6_link_local(*of_family)))
      of_family = own.address;
  }
  return of_family.value_or(ip_address{});
}

std::vector<router_plan> plan_routers(const cluster_config& config, const node_config& self) {
  constexpr std::uint32_t first_table = 1000;
  std::map<model::tenant_id, std::vector<routed_attachment>> by_tenant;
  auto port = self.underlay_ports().size(); // as edge_ports_of() counts
  for (const auto& attachment : self.attachments) {
    if (attachment.has_daemons()) {
      auto& all = by_tenant[attachment.tenant];
      const auto number = static_cast<std::uint32_t>(all.size());
      all.push_back({&attachment, static_cast<dataplane::port_id>(port), "a" + std::to_string(number),
                     control_interface(self, attachment), first_table + number});
    }
    ++port;
  }
  std::vector<router_plan> out;
  out.reserve(by_tenant.size());
  for (auto& [tenant, attachments] : by_tenant)
    out.push_back({tenant, router_namespace_name(config, self, std::to_string(tenant)), router_id_of(self),
                   std::move(attachments), own_prefixes_of(config, tenant), file_rules_of(config, {})});
  return out;
}

std::string router_namespace_name(const cluster_config& config, const node_config& self, const std::string& tenant) {
  return "router." + config.name + "." + self.name + "." + tenant;
}

} // namespace glocal::node
