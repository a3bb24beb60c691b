#include "node/config/config.hpp"

#include "base/hash.hpp"

#include "dataplane/southbound/port_config.hpp"
#include "node/config/config_store.hpp"
#include "node/config/interface_names.hpp"

#include <algorithm>
#include <set>

namespace glocal::node {
namespace {

/// IFNAMSIZ without the terminator.
constexpr std::size_t max_interface_name = 15;

template <class Range>
auto find_named(const Range& range, std::string_view name) noexcept -> decltype(range.data()) {
  const auto found = std::find_if(range.begin(), range.end(), [&](const auto& item) { return item.name == name; });
  return found == range.end() ? nullptr : &*found;
}

/// `name` if it leaves room for `suffix`, else its start, a dot (which no name has) and 30 bits of its hash.
std::string short_name(std::string_view name, std::string_view suffix) {
  constexpr std::string_view digits = "0123456789abcdefghijklmnopqrstuv";
  constexpr std::size_t hash_digits = 6;
  const auto room = max_interface_name - suffix.size();
  std::string out{name};
  if (out.size() > room) {
    out.resize(room - hash_digits - 1);
    out += '.';
    auto hash = hash_text(name);
    for (std::size_t i = 0; i < hash_digits; ++i, hash >>= 5)
      out += digits[hash & 31];
  }
  return out.append(suffix);
}

} // namespace

std::string to_string(const diagnostic& what) {
  auto out = what.file + ":";
  if (what.line != 0)
    out += std::to_string(what.line) + ":" + std::to_string(what.column) + ":";
  out += " error: " + what.message;
  if (!what.suggestion.empty())
    out += "\n  help: " + what.suggestion;
  return out;
}

bool endpoint::is_loopback() const noexcept {
  const auto& octets = address.octets;
  if (address.is_v4())
    return octets[0] == 127;
  return octets[15] == 1 && std::all_of(octets.begin(), octets.begin() + 15, [](auto octet) { return octet == 0; });
}

std::string to_string(const endpoint& where) {
  const auto host = to_string(where.address);
  return (where.address.is_v4() ? host : "[" + host + "]") + ":" + std::to_string(where.port);
}

std::string_view to_string(role what) noexcept {
  switch (what) {
  case role::edge: return "edge";
  case role::store: return "store";
  case role::mano: return "mano";
  case role::lisp: return "lisp";
  }
  return "?";
}

bool openflow_config::uses_tls() const noexcept {
  const auto& where = connect ? connect : listen;
  return where && (tls == tls_mode::automatic ? !where->is_loopback() : tls == tls_mode::on);
}

bool node_config::has(role wanted) const noexcept {
  return std::find(roles.begin(), roles.end(), wanted) != roles.end();
}

std::vector<ip_address> node_config::api_addresses() const {
  std::vector out{control.address};
  if (api && !api->listen.address.is_unspecified() && api->listen.address != control.address)
    out.push_back(api->listen.address);
  return out;
}

bool node_config::uses_real_devices() const noexcept {
  const auto ports = underlay_ports();
  return std::any_of(ports.begin(), ports.end(), [](const auto* port) { return !port->interface.empty(); }) ||
         std::any_of(attachments.begin(), attachments.end(), [](const auto& one) { return !one.interface.empty(); });
}

std::size_t node_config::cards() const {
  std::set<std::string_view> named;
  for (const auto* port : underlay_ports())
    named.insert(port->interface);
  for (const auto& port : attachments)
    named.insert(port.interface);
  if (openflow)
    named.insert(openflow->interface);
  return static_cast<std::size_t>(std::ranges::count_if(named, is_driven_by_dpdk));
}

std::size_t node_config::own_ports() const {
  const auto control_ports = std::ranges::count_if(attachments, &attachment_config::has_daemons);
  return underlay_ports().size() + attachments.size() + static_cast<std::size_t>(control_ports);
}

std::size_t node_config::most_instances() const {
  const std::size_t ports = dataplane::max_ports;
  return (ports - std::min(ports, own_ports())) / 2;
}

std::size_t node_config::most_memif_instances() const {
  return (dataplane::max_devices - std::min(dataplane::max_devices, cards())) / 2;
}

std::vector<const underlay_port*> node_config::underlay_ports() const {
  std::vector<const underlay_port*> out;
  if (underlay) {
    out.push_back(&*underlay);
    for (const auto& other : underlay->also)
      out.push_back(&other);
  }
  return out;
}

bool cluster_config::speaks_to_etcd(const node_config& node) const noexcept {
  const bool has_endpoints = store.where == store_register::etcd_local || store.where == store_register::etcd;
  return store.backend == store_backend::etcd || (has_endpoints && node.has(role::store));
}

bool cluster_config::has_managed_register() const {
  constexpr std::size_t members = 3;
  return store.where == store_register::automatic && nodes_with(role::store).size() >= members;
}

bool cluster_config::uses_tls() const noexcept {
  if (security.tls != tls_mode::automatic)
    return security.tls == tls_mode::on;
  return std::any_of(nodes.begin(), nodes.end(), [](const auto& node) { return node.uses_real_devices(); });
}

bool cluster_config::uses_tls(const api_config& api) const noexcept {
  return api.tls == tls_mode::automatic ? uses_tls() && !api.listen.is_loopback() : api.tls == tls_mode::on;
}

const node_config* cluster_config::find_node(std::string_view node) const noexcept {
  return find_named(nodes, node);
}

const model::vnf_class* cluster_config::find_class(std::string_view vnf_class) const noexcept {
  return find_named(vnf_classes, vnf_class);
}

const model::vnf_instance* cluster_config::find_instance(std::string_view instance) const noexcept {
  return find_named(instances, instance);
}

std::vector<const node_config*> cluster_config::nodes_with(role wanted) const {
  std::vector<const node_config*> out;
  for (const auto& node : nodes)
    if (node.has(wanted))
      out.push_back(&node);
  return out;
}

std::size_t cluster_config::replica_count() const {
  return std::min<std::size_t>(store.wanted_replicas.value_or(default_replicas), nodes_with(role::store).size());
}

std::vector<const node_config*> cluster_config::etcd_hosts() const {
  if (store.where != store_register::etcd_local)
    return {};
  auto out = nodes_with(role::store);
  out.resize(out.size() >= 3 ? 3 : std::min<std::size_t>(out.size(), 1));
  return out;
}

std::vector<std::string> cluster_config::etcd_endpoints() const {
  if (store.where == store_register::etcd)
    return store.etcd_endpoints;
  std::vector<std::string> out;
  for (const auto* host : etcd_hosts())
    out.push_back("http://" + to_string(endpoint{host->control.address, etcd_client_port}));
  return out;
}

std::vector<const model::vnf_instance*> cluster_config::instances_at(std::string_view node) const {
  std::vector<const model::vnf_instance*> out;
  for (const auto& instance : instances)
    if (instance.node == node)
      out.push_back(&instance);
  return out;
}

std::uint16_t cluster_config::largest_attachment_mtu() const noexcept {
  std::uint16_t largest = 0;
  for (const auto& node : nodes)
    for (const auto& attachment : node.attachments)
      largest = std::max(largest, attachment.mtu);
  return largest == 0 ? std::uint16_t{1500} : largest;
}

std::string underlay_interface(const cluster_config& config, std::string_view node, std::size_t port) {
  if (const auto* found = config.find_node(node))
    if (const auto ports = found->underlay_ports(); port < ports.size() && !ports[port]->interface.empty())
      return ports[port]->interface;
  return "underlay" + std::to_string(port);
}

std::string attachment_interface(const cluster_config& config, std::string_view node, std::string_view attachment) {
  const auto* found = config.find_node(node);
  std::size_t index = 0;
  if (found != nullptr)
    for (const auto& candidate : found->attachments) {
      if (candidate.name == attachment && !candidate.interface.empty())
        return candidate.interface;
      if (candidate.name == attachment)
        break;
      ++index;
    }
  return "attach" + std::to_string(index);
}

openflow_config private_switch_of(std::string_view node) {
  const auto bridge = short_name(node, "-sw");
  return {.is_private = true,
          .bridge = bridge,
          .database = "/run/openvswitch/" + bridge + ".db",
          .interface = "switch0",
          .port = "software0",
          .tunnel = "gpe0"};
}

arm_interfaces vnf_arm_interfaces(std::string_view instance) {
  return {short_name(instance, "-in"), short_name(instance, "-out")};
}

arm_interfaces mirror_wire_interfaces(std::string_view instance) {
  return {short_name(instance, "+in"), short_name(instance, "+out")};
}

} // namespace glocal::node
