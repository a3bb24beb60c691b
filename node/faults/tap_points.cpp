#include "node/faults/tap_points.hpp"

#include "node/config/config_routing.hpp"

#include <algorithm>
#include <set>

namespace glocal::node {
namespace {

using node_list = std::vector<const node_config*>;

class point_list {
public:
  explicit point_list(const cluster_config& config) : config_{config} {}

  /// What the nodes `from` send to the nodes `to`.
  void add_management(const node_list& from, const node_list& to) {
    std::vector<ip_address> destinations;
    for (const auto* node : to)
      destinations.push_back(node->control.address);
    std::set<std::uint16_t> spared;
    for (const auto& node : config_.nodes)
      if (node.api)
        spared.insert(node.api->listen.port);
    for (const auto& node : config_.nodes)
      spared.erase(node.control.port);
    if (!destinations.empty())
      for (const auto* node : from)
        points.push_back({node->name, {}, node->control.address, 0, destinations, {spared.begin(), spared.end()}});
  }

  void add_underlay(const node_list& from, const node_list& to) {
    std::vector<ip_address> destinations;
    for (const auto* node : to)
      for (const auto* port : node->underlay_ports())
        destinations.push_back(port->rloc.address);
    if (destinations.empty())
      return;
    for (const auto* node : from)
      for (std::size_t i = 0; i < node->underlay_ports().size(); ++i)
        add_underlay_port(*node, i).destinations = destinations;
  }

  tap_point& add_underlay_port(const node_config& node, std::size_t index) {
    return points.emplace_back(
        tap_point{node.name, underlay_interface(config_, node.name, index), {}, node.underlay_ports()[index]->vlan});
  }

  void add_router_port(const underlay_port& port) { points.push_back({port.router, {}, port.gateway}); }

  void add_partition(const fault& what) {
    node_list side, other;
    const auto has = [](const auto& names, const node_config& node) {
      return std::find(names.begin(), names.end(), node.name) != names.end();
    };
    for (const auto& node : config_.nodes)
      if (has(what.targets, node))
        side.push_back(&node);
      else if (what.others.empty() || has(what.others, node))
        other.push_back(&node);
    const auto cut = [&](const node_list& from, const node_list& to) {
      if (what.network != "underlay")
        add_management(from, to);
      if (what.network != "management")
        add_underlay(from, to);
    };
    cut(side, other);
    if (!what.is_one_way)
      cut(other, side);
  }

  void add_link(const fault& what, bool is_lab) {
    const auto& node = *config_.find_node(what.targets.front());
    const auto network = what.network_at(node);
    node_list others;
    for (const auto& each : config_.nodes)
      if (&each != &node)
        others.push_back(&each);
    if (network == "management" && is_lab) {
      // The bridge's end alone goes down: the node's would lose its IPv6 address.
      points.push_back({{}, management_bridge_port(static_cast<std::size_t>(&node - config_.nodes.data()))});
      if (!what.is_down)
        points.push_back({node.name, {}, node.control.address});
    } else if (network == "management") {
      add_management({&node}, others);
      add_management(others, {&node});
    } else if (network == "underlay") {
      const auto ports = node.underlay_ports();
      for (std::size_t i = 0; i < ports.size(); ++i) {
        add_underlay_port(node, i);
        if (is_lab && !what.is_down)
          add_router_port(*ports[i]);
      }
      if (!is_lab && !what.is_down)
        add_underlay(others, {&node});
    } else {
      const auto& attachment = *std::ranges::find(node.attachments, network, &attachment_config::name);
      points.push_back({node.name, attachment_interface(config_, node.name, network), {}, attachment.vlan});
      if (is_lab && !what.is_down && attachment.host)
        points.push_back({attachment.host->name, "eth0"});
      if (is_lab && !what.is_down && !attachment.link.empty())
        points.push_back({attachment.link, shared_link_port(attachment)});
    }
  }

  /// The edges have the first ports of the link's bridge, in the order of the file.
  [[nodiscard]] std::string shared_link_port(const attachment_config& attachment) const {
    const auto all = attachments_on(config_, *std::ranges::find(config_.links, attachment.link, &shared_link::name));
    return "port" + std::to_string(std::ranges::find(all, &attachment) - all.begin());
  }

  /// All points from `first` on.
  void complete(std::size_t first, const link_quality& quality) {
    for (; first < points.size(); ++first) {
      auto& point = points[first];
      point.quality = quality;
      const auto* node = config_.find_node(point.place);
      point.has_offload = config_.flow.offloads && !point.interface.empty() && node != nullptr && !node->openflow;
    }
  }

  std::vector<tap_point> points;

private:
  const cluster_config& config_;
};

} // namespace

std::vector<tap_point> tap_points_of(const fault& what, const cluster_config& config, bool is_lab) {
  point_list out{config};
  link_quality quality{.loss_ppm = link_quality::all_ppm};
  if (what.kind == fault_kind::partition) {
    out.add_partition(what);
  } else if (what.kind == fault_kind::link) {
    out.add_link(what, is_lab);
    quality = what.quality;
  } else if (what.kind == fault_kind::vnf && !what.is_instant()) {
    const auto arms = vnf_arm_interfaces(what.targets.front());
    out.points = {{what.node, arms.in}, {what.node, arms.out}};
    if (what.has_mode("slow"))
      quality = {.delay = what.slowness()};
  }
  out.complete(0, quality);
  for (auto& point : out.points)
    point.flap = what.flap;
  return std::move(out.points);
}

std::vector<tap_point> tap_points_of_links(const cluster_config& config) {
  point_list out{config};
  for (const auto& node : config.nodes) {
    const auto ports = node.underlay_ports();
    for (std::size_t i = 0; i < ports.size(); ++i)
      if (!ports[i]->quality.is_perfect()) {
        out.add_underlay_port(node, i);
        out.add_router_port(*ports[i]);
        out.complete(out.points.size() - 2, ports[i]->quality);
      }
  }
  for (const auto& link : config.underlay.links)
    if (!link.quality.is_perfect()) {
      out.points.push_back({link.first, {}, link.address_of(0)});
      out.points.push_back({link.second, {}, link.address_of(1)});
      out.complete(out.points.size() - 2, link.quality);
    }
  return std::move(out.points);
}

std::vector<std::string> nodes_involved(const fault& what, const cluster_config& config) {
  if (what.kind == fault_kind::drain) // an edge may not order that itself
    return {config.nodes_with(role::mano).front()->name};
  if (what.kind != fault_kind::partition && what.kind != fault_kind::link)
    return what.targets_nodes() ? what.targets : std::vector{what.node};
  std::set<std::string> out;
  for (const auto& point : tap_points_of(what, config, false))
    out.insert(point.place);
  return {out.begin(), out.end()};
}

} // namespace glocal::node
