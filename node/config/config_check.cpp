// Second pass over a cluster file: what the values mean to each other.
#include "actors/model/driver_traits.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "node/config/config_arms.hpp"
#include "node/config/config_catalogue.hpp"
#include "node/config/config_lisp.hpp"
#include "node/config/config_names.hpp"
#include "node/config/config_openflow.hpp"
#include "node/config/config_routing.hpp"
#include "node/config/config_store.hpp"
#include "node/config/interface_names.hpp"
#include "node/config/set_names.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

namespace glocal::node {
namespace {

/// A subnet of the management network or the underlay, which must not overlap another.
struct claim {
  ip_prefix prefix;
  std::string owner;
  yaml_path path;
};

class checker : name_checker {
public:
  checker(const cluster_config& config, config_report& report) : name_checker{report}, config_{config} {}

  void check() {
    collect_names();
    check_roles();
    check_nodes();
    check_underlay();
    check_attachments();
    for (std::size_t i = 0; i < config_.nodes.size(); ++i)
      check_devices(i);
    check_arms(config_, report_);
    check_instances();
    check_catalogue(config_, report_, config_.vnf_classes.size(), config_.services.size());
    if (!config_.sets.empty())
      check_set_names(config_, report_, config_.services.size(), sets_declared_in(config_),
                      "if it is meant, add it to 'sets'");
    check_store(config_, report_);
    check_lisp(config_, report_);
    check_routing(config_, report_);
    check_openflow(config_, report_);
  }

private:
  void collect_names() {
    // Nodes, routers, hosts and instances become namespaces that `glocal exec` finds by name: one space for all.
    std::map<std::string_view, std::string> places;
    for (std::size_t i = 0; i < config_.underlay.routers.size(); ++i) {
      const auto& router = config_.underlay.routers[i];
      take(places, router, "a router", {"underlay", "routers", i}, "router");
      routers_.emplace(router, i);
    }
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      const auto& node = config_.nodes[i];
      take(places, node.name, "a node or router", {"nodes", i, "name"}, "node");
      nodes_.emplace(node.name, i);
      if (node.name == "ca") // also without TLS: 'glocal certs issue' does not ask for it
        report_.error({"nodes", i, "name"},
                      "a node can't be named 'ca': ca.crt and ca.key are the certificate authority's files",
                      "choose another name");
      std::map<std::string_view, std::string> attachments;
      for (std::size_t j = 0; j < node.attachments.size(); ++j) {
        const auto& attachment = node.attachments[j];
        take(attachments, attachment.name, "an attachment of this node", {"nodes", i, "attachments", j, "name"},
             "attachment");
        if (attachment.host)
          take(places, attachment.host->name, "a node, router or host", {"nodes", i, "attachments", j, "host", "name"},
               "host");
      }
    }
    for (std::size_t i = 0; i < config_.links.size(); ++i) {
      const auto& link = config_.links[i];
      take(places, link.name, "a node, router, link or host", {"links", i, "name"}, "link");
      for (std::size_t j = 0; j < link.hosts.size(); ++j)
        take(places, link.hosts[j].name, "a node, router, link or host", {"links", i, "hosts", j, "name"}, "host");
    }
    for (std::size_t i = 0; i < config_.vnf_classes.size(); ++i)
      classes_.emplace(config_.vnf_classes[i].name, i);
    for (std::size_t i = 0; i < config_.instances.size(); ++i)
      take(places, config_.instances[i].name, "a node, router, host or instance", {"instances", i, "name"}, "instance");
    for (auto* known : {&routers_, &nodes_, &classes_})
      known->erase("");
  }

  void check_roles() {
    std::size_t stores = 0, edges = 0, manos = 0;
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      const auto& node = config_.nodes[i];
      stores += node.has(role::store);
      edges += node.has(role::edge);
      manos += node.has(role::mano);
    }
    if (config_.nodes.empty())
      return; // reported by the first pass
    const auto lacks = [&](std::string_view what) {
      report_.error({"nodes"}, "no node has the role " + quoted(what),
                    "add " + quoted(what) + " to the roles of a node");
    };
    if (edges == 0)
      lacks("edge");
    if (stores == 0)
      lacks("store");
    if (manos == 0)
      lacks("mano");
  }

  void check_nodes() {
    const bool managed = config_.management.length != unreadable_length;
    if (managed && config_.management.length > config_.management.address.bits() - 2)
      report_.error({"management"},
                    "the management subnet " + quoted(to_string(config_.management)) + " has no room for nodes",
                    "use a shorter prefix: a /24 holds 254 nodes");
    std::map<ip_address, std::string_view> control;
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      const auto& node = config_.nodes[i];
      const auto& address = node.control.address;
      if (!address.is_unspecified()) {
        if (managed && !config_.management.contains(address))
          report_.error({"nodes", i, "control"},
                        quoted(to_string(address)) + " is outside the management subnet " +
                            to_string(config_.management),
                        "choose an address inside it");
        else if (managed && is_edge_of_subnet(config_.management, address))
          report_.error({"nodes", i, "control"},
                        quoted(to_string(address)) + " is the subnet's network or broadcast address",
                        "choose another address of " + to_string(config_.management));
        if (const auto [at, fresh] = control.emplace(address, node.name); !fresh)
          report_.error({"nodes", i, "control"},
                        quoted(to_string(address)) + " is already the control address of " + quoted(at->second),
                        "give every node its own address");
      }
      if (node.api)
        check_api(i);
      if (node.has(role::edge) && !node.underlay)
        report_.error({"nodes", i}, "an edge needs 'underlay'",
                      "add 'underlay: {router: ..., rloc: ..., gateway: ...}'");
      // A node whose roles could not be read has none, which says nothing about its ports.
      if (node.has(role::edge) || node.roles.empty())
        continue;
      if (node.underlay)
        report_.error({"nodes", i, "underlay"}, "only edges have an underlay port",
                      "add the role 'edge' or remove 'underlay'");
      if (!node.attachments.empty())
        report_.error({"nodes", i, "attachments"}, "only edges have attachments",
                      "add the role 'edge' or remove 'attachments'");
      if (node.resources != model::vnf_resources{})
        report_.error({"nodes", i, "resources"}, "only edges have VNF instances",
                      "add the role 'edge' or remove 'resources'");
      if (node.lcores != 1)
        report_.error({"nodes", i, "lcores"}, "only edges have lcores", "add the role 'edge' or remove 'lcores'");
    }
  }

  void check_api(std::size_t i) {
    const auto& node = config_.nodes[i];
    const auto& listen = node.api->listen;
    if (node.api->tls == tls_mode::on && !uses_tls_)
      report_.error({"nodes", i, "api", "tls"}, "HTTPS needs the node's certificate, and TLS between nodes is off",
                    "set 'security: {tls: on}'");
    if (listen.port == 0)
      return; // reported by the first pass
    if (!listen.is_loopback() && !node.api->has_token())
      report_.error({"nodes", i, "api"},
                    "the API at " + to_string(listen) + " can be reached from other machines and asks for no token",
                    "add 'token_file: PATH', or listen on 127.0.0.1:" + std::to_string(listen.port));
    if (listen.port == node.control.port && (listen.address == node.control.address || listen.address.is_unspecified()))
      report_.error({"nodes", i, "api", "listen"},
                    "the API of " + quoted(node.name) + " uses the same port as its 'control'",
                    "choose another port, for example 9100");
  }

  static bool is_edge_of_subnet(const ip_prefix& subnet, const ip_address& address) {
    if (address.bits() - subnet.length < 2)
      return false;
    if (address == subnet.address)
      return true;
    if (!address.is_v4())
      return false;
    const auto host_bits = ~std::uint32_t{0} >> subnet.length;
    return (address.v4_value() & host_bits) == host_bits;
  }

  /// Reports every claim inside an earlier one. Sorted, whatever encloses a prefix stands before it.
  void check_overlaps(std::vector<claim>& claims) {
    std::stable_sort(claims.begin(), claims.end(), [](const claim& a, const claim& b) {
      return std::tie(a.prefix.address.family, a.prefix.address, a.prefix.length) <
             std::tie(b.prefix.address.family, b.prefix.address, b.prefix.length);
    });
    std::vector<const claim*> enclosing;
    for (const auto& one : claims) {
      while (!enclosing.empty() && !enclosing.back()->prefix.contains(one.prefix))
        enclosing.pop_back();
      if (!enclosing.empty()) {
        const auto& other = *enclosing.back();
        report_.error(one.path, to_string(one.prefix) + " overlaps " + to_string(other.prefix) + " of " + other.owner,
                      "give each its own range");
      }
      enclosing.push_back(&one);
    }
  }

  /// The first is the node's `underlay`, the others stand in it.
  static yaml_path path_of_port(std::size_t node, std::size_t port) {
    return port == 0 ? yaml_path{"nodes", node, "underlay"} : yaml_path{"nodes", node, "underlay", "also", port - 1};
  }

  void check_underlay() {
    std::vector<claim> subnets;
    std::map<ip_address, std::string_view> rlocs;
    const ip_address* first_rloc = nullptr;
    if (config_.management.length != unreadable_length)
      subnets.push_back({config_.management, "the management network", {"management"}});
    const auto check_port = [&](const std::string& node, const underlay_port& port, const yaml_path& here) {
      const auto at = [&](std::string_view key) {
        auto path = here;
        path.emplace_back(key);
        return path;
      };
      if (port.router.empty() == port.interface.empty())
        report_.error(here,
                      port.router.empty() ? "the underlay port has neither 'router' nor 'interface'"
                                          : "the underlay port has both 'router' and 'interface'",
                      "give one: 'router' for 'glocal up' on one machine, 'interface' for a real network device");
      refers(routers_, port.router, at("router"), "router");
      const auto& rloc = port.rloc.address;
      if (rloc.is_unspecified())
        return;
      if (is_edge_of_subnet(port.rloc.subnet(), rloc))
        report_.error(at("rloc"), quoted(to_string(rloc)) + " is the broadcast address of its subnet",
                      "choose another address of " + to_string(port.rloc.subnet()));
      if (first_rloc == nullptr)
        first_rloc = &rloc;
      else if (rloc.family != first_rloc->family)
        report_.error(at("rloc"), "RLOCs of both IP versions in one underlay",
                      "use the version of " + to_string(*first_rloc));
      if (const auto [other, fresh] = rlocs.emplace(rloc, node); !fresh)
        report_.error(at("rloc"), quoted(to_string(rloc)) + " is already the RLOC of " + quoted(other->second),
                      "give every edge its own RLOC");
      if (!port.gateway.is_unspecified()) {
        if (port.gateway == rloc)
          report_.error(at("gateway"), "gateway and RLOC are the same address",
                        "the gateway is the router's address on this link");
        else if (!port.rloc.subnet().contains(port.gateway))
          report_.error(at("rloc"),
                        "the RLOC " + to_string(port.rloc) + " and its gateway " + to_string(port.gateway) +
                            " are not in one subnet",
                        "give both an address of one link subnet");
      }
      // Real devices may share a link; the launcher makes one link per edge.
      if (!port.router.empty())
        subnets.push_back({port.rloc.subnet(), "the link of " + quoted(node), at("rloc")});
    };
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      const auto ports = config_.nodes[i].underlay_ports();
      for (std::size_t k = 0; k < ports.size(); ++k)
        check_port(config_.nodes[i].name, *ports[k], path_of_port(i, k));
    }
    for (std::size_t i = 0; i < config_.underlay.links.size(); ++i) {
      const auto& link = config_.underlay.links[i];
      const bool first = refers(routers_, link.first, {"underlay", "links", i, "between", std::size_t{0}}, "router");
      const bool second = refers(routers_, link.second, {"underlay", "links", i, "between", std::size_t{1}}, "router");
      const bool known = first && second;
      if (known && link.first == link.second)
        report_.error({"underlay", "links", i, "between"}, "a link from " + quoted(link.first) + " to itself",
                      "name two routers");
      if (link.subnet.length == unreadable_length)
        continue;
      if (first_rloc != nullptr && link.subnet.address.family != first_rloc->family)
        report_.error({"underlay", "links", i, "subnet"}, "a link of another IP version than the RLOCs",
                      "use the version of " + to_string(*first_rloc));
      if (link.subnet.address.bits() - link.subnet.length < 1)
        report_.error({"underlay", "links", i, "subnet"}, to_string(link.subnet) + " has no room for two routers",
                      "use a /31, a /127 or a shorter prefix");
      subnets.push_back(
          {link.subnet, "the link " + link.first + "-" + link.second, {"underlay", "links", i, "subnet"}});
    }
    if (first_rloc != nullptr && !first_rloc->is_v4())
      check_carries_ipv6(config_.underlay.mtu, {"underlay", "mtu"});
    check_overlaps(subnets);
    check_connected();
  }

  void check_carries_ipv6(std::uint16_t mtu, const yaml_path& where) {
    if (mtu < least_ipv6_mtu)
      report_.error(where, "IPv6 needs an MTU of " + std::to_string(least_ipv6_mtu) + " or more",
                    "raise it, or use IPv4 alone here");
  }

  /// Every router that carries an edge can reach the first such one.
  void check_connected() {
    std::map<std::string_view, std::vector<std::string_view>> neighbours;
    for (const auto& link : config_.underlay.links) {
      neighbours[link.first].push_back(link.second);
      neighbours[link.second].push_back(link.first);
    }
    std::set<std::string_view> reached;
    const auto check_reached = [&](std::string_view router, yaml_path at) {
      if (!routers_.contains(router))
        return;
      at.emplace_back("router");
      if (reached.empty()) {
        std::vector<std::string_view> open{router};
        while (!open.empty()) {
          const auto next = open.back();
          open.pop_back();
          if (reached.insert(next).second)
            open.insert(open.end(), neighbours[next].begin(), neighbours[next].end());
        }
      }
      if (!reached.contains(router))
        report_.error(at, "no links lead from router " + quoted(router) + " to " + quoted(*reached.begin()),
                      "add 'links: [{between: [" + std::string{*reached.begin()} + ", " + std::string{router} +
                          "], subnet: ...}]' to the underlay");
    };
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      const auto ports = config_.nodes[i].underlay_ports();
      for (std::size_t k = 0; k < ports.size(); ++k)
        check_reached(ports[k]->router, path_of_port(i, k));
    }
  }

  void check_attachments() {
    std::map<std::pair<model::tenant_id, ip_address>, std::string> addresses;
    for (std::size_t i = 0; i < config_.nodes.size(); ++i) {
      for (std::size_t j = 0; j < config_.nodes[i].attachments.size(); ++j)
        check_attachment(i, j, addresses);
      check_prefixes(i);
    }
  }

  /// Several edges may have a prefix. Within one, only borders may: other hosts have one port that they may send by.
  void check_prefixes(std::size_t i) {
    const auto& attachments = config_.nodes[i].attachments;
    std::map<std::pair<model::tenant_id, ip_prefix>, std::size_t> owners;
    for (std::size_t j = 0; j < attachments.size(); ++j) {
      const auto& attachment = attachments[j];
      const bool is_border = attachment.is_border();
      for (std::size_t k = 0; k < attachment.prefixes.size(); ++k) {
        const auto& prefix = attachment.prefixes[k];
        const auto first = owners.emplace(std::pair{attachment.tenant, prefix}, j);
        const auto& other = attachments[first.first->second];
        if (!first.second && prefix.length != unreadable_length &&
            (&other == &attachment || !is_border || !other.is_border()))
          report_.error({"nodes", i, "attachments", j, "prefixes", k},
                        to_string(prefix) + " is already a prefix of attachment " + quoted(other.name) +
                            " of this edge",
                        "name it once, or give both attachments 'border: true'");
      }
    }
  }

  void check_attachment(std::size_t i, std::size_t j,
                        std::map<std::pair<model::tenant_id, ip_address>, std::string>& addresses) {
    const auto& node = config_.nodes[i];
    const auto& attachment = node.attachments[j];
    const yaml_path here{"nodes", i, "attachments", j};
    const auto at = [&](std::initializer_list<yaml_step> more) {
      auto path = here;
      path.insert(path.end(), more);
      return path;
    };
    const auto owner = "attachment " + quoted(attachment.name) + " of " + quoted(node.name);
    if (!attachment.link.empty() && (attachment.host || !attachment.interface.empty()))
      report_.error(at({"link"}), "the attachment has 'link', and 'host' or 'interface' too", "give one of the three");
    else if (attachment.link.empty() && attachment.host.has_value() == !attachment.interface.empty())
      report_.error(here,
                    attachment.host ? "the attachment has both 'host' and 'interface'"
                                    : "the attachment has neither 'host' nor 'interface'",
                    "give one: 'host' for 'glocal up' on one machine, 'interface' for a real network device");
    // Behind an underlay MTU out of range the default stands, which is large enough.
    if (attachment.mtu + encapsulation_room_bytes > config_.underlay.mtu)
      report_.error(at({"mtu"}),
                    "MTU " + std::to_string(attachment.mtu) + " leaves no room for encapsulation in the underlay's " +
                        std::to_string(config_.underlay.mtu),
                    "set underlay.mtu to at least " + std::to_string(attachment.mtu + encapsulation_room_bytes) +
                        " or this one to at most " + std::to_string(config_.underlay.mtu - encapsulation_room_bytes));
    if (std::ranges::any_of(attachment.prefixes, [](const auto& each) { return !each.address.is_v4(); }))
      check_carries_ipv6(attachment.mtu, at({"mtu"}));
    const auto claim_address = [&](const ip_address& address, std::string what, const yaml_path& path) {
      const auto [other, fresh] = addresses.emplace(std::pair{attachment.tenant, address}, std::move(what));
      if (!fresh)
        report_.error(path, quoted(to_string(address)) + " is already an address of " + other->second,
                      "choose a free address");
    };

    if (constexpr std::size_t most = dataplane::max_port_addresses; attachment.gateways.size() > most) {
      report_.error(at({"gateway", most}), "an attachment has at most " + std::to_string(most) + " gateways",
                    "give further subnets an attachment of their own, or reach them by 'via'");
      return; // what follows compares every gateway with every address
    }
    for (std::size_t k = 0; k < attachment.gateways.size(); ++k) {
      const auto& gateway = attachment.gateways[k];
      if (gateway.address.is_unspecified() || is_v6_link_local(gateway.address))
        continue;
      const auto path = at({"gateway", k});
      claim_address(gateway.address, "the gateway of " + owner, path);
      for (std::size_t other = 0; other < k; ++other)
        if (attachment.gateways[other].subnet().overlaps(gateway.subnet()) &&
            !attachment.gateways[other].address.is_unspecified())
          report_.error(path, "a second gateway in the subnet " + to_string(attachment.gateways[other].subnet()),
                        "one gateway per subnet");
      const bool inside = std::any_of(attachment.prefixes.begin(), attachment.prefixes.end(), [&](const auto& prefix) {
        return prefix.length == unreadable_length || prefix.contains(gateway.subnet());
      });
      if (!inside && !attachment.prefixes.empty())
        report_.error(path,
                      "the gateway's subnet " + to_string(gateway.subnet()) + " is not in the attachment's prefixes",
                      "add it to 'prefixes'");
    }
    for (std::size_t k = 0; k < attachment.via.size() && !report_.full(); ++k) {
      const auto& router = attachment.via[k];
      if (router.is_unspecified())
        continue;
      const auto is_beside = [&](const auto& gateway) {
        const bool is_on_link = is_v6_link_local(router) ? !gateway.address.is_v4() : gateway.subnet().contains(router);
        return gateway.address.is_unspecified() || (gateway.address != router && is_on_link);
      };
      if (std::ranges::none_of(attachment.gateways, is_beside))
        report_.error(at({"via", k}), to_string(router) + " is not another host in a gateway's subnet",
                      "write the router's own address in a gateway's subnet; a link-local one needs an IPv6 gateway");
      else if (&*std::ranges::find(attachment.via, router.family, &ip_address::family) != &router)
        report_.error(at({"via", k}), "a second router of one IP version", "keep one for IPv4 and one for IPv6");
    }
    if (attachment.gateways.empty())
      report_.error(at({"gateway"}), "an attachment needs a gateway",
                    "write an address of the edge, for example 10.1.0.1/24");
    if (attachment.prefixes.empty() && !attachment.gateways.empty())
      report_.error(at({"prefixes"}), "'prefixes' is empty",
                    "name some, or remove the key to use the gateways' subnets");
    if (attachment.host)
      for (std::size_t k = 0; k < attachment.host->addresses.size(); ++k) {
        const auto& address = attachment.host->addresses[k];
        if (address.address.is_unspecified())
          continue;
        const auto path = at({"host", "addresses", k});
        claim_address(address.address, "host " + quoted(attachment.host->name), path);
        const bool local =
            std::any_of(attachment.gateways.begin(), attachment.gateways.end(), [&](const auto& gateway) {
              return gateway.address.is_unspecified() || gateway.subnet() == address.subnet();
            });
        if (!local)
          report_.error(
              path, to_string(address) + " is not in the subnet of any gateway",
              attachment.gateways.empty() ? "" : "choose an address of " + to_string(attachment.gateways[0].subnet()));
      }
    if (attachment.host && attachment.host->addresses.empty())
      report_.error(at({"host"}), "a host needs an address", "write one of the gateway's subnet");
  }

  /// The ports of a node: not too many, and each in a VLAN of its own where they share a device.
  void check_devices(std::size_t i) {
    const auto& node = config_.nodes[i];
    const auto underlays = node.underlay_ports();
    if (const auto count = node.own_ports(); count > dataplane::max_ports)
      report_.error({"nodes", i, "attachments"},
                    std::to_string(count) + " ports, and an edge has at most " + std::to_string(dataplane::max_ports),
                    "give some to another edge; each VNF instance here takes two more");
    else if (node.cards() > dataplane::max_devices)
      report_.error({"nodes", i, "attachments"},
                    std::to_string(node.cards()) + " cards and virtual devices, and DPDK drives at most " +
                        std::to_string(dataplane::max_devices),
                    "use VLANs on one card, or name kernel devices instead");
    std::map<std::tuple<std::string_view, std::uint16_t, std::uint16_t>, std::string> owners;
    std::map<std::string_view, std::string_view> spellings;
    const auto claim_link = [&](const auto& port, std::string owner, yaml_path at, std::uint16_t outer_vlan = 0) {
      const std::string_view written = port.interface;
      if (written.empty() || written == "?") // none, or unreadable
        return;
      at.emplace_back("interface");
      const auto device = is_driven_by_dpdk(written) ? written.substr(0, written.find(',')) : written;
      if (const auto first = spellings.emplace(device, written).first->second; first != written)
        report_.error(at, "another port has this card as " + quoted(first), "write the same for all its ports");
      if (const auto [other, fresh] = owners.emplace(std::tuple{device, outer_vlan, port.vlan}, std::move(owner));
          !fresh)
        report_.error(at,
                      (port.vlan == 0 ? "" : "VLAN " + std::to_string(port.vlan) + " of ") + quoted(device) +
                          " is already used by " + other->second,
                      "ports that share a device need a 'vlan' each; one may have none");
    };
    for (std::size_t k = 0; k < underlays.size(); ++k)
      claim_link(*underlays[k], "an underlay port", path_of_port(i, k));
    for (std::size_t j = 0; j < node.attachments.size(); ++j)
      claim_link(node.attachments[j], "attachment " + quoted(node.attachments[j].name), {"nodes", i, "attachments", j},
                 node.attachments[j].outer_vlan);
  }

  void check_instances() {
    std::map<std::string_view, std::size_t> hosted, on_dpdk;
    std::vector<std::pair<std::size_t, std::size_t>> room;
    room.reserve(config_.nodes.size());
    for (const auto& node : config_.nodes)
      room.emplace_back(node.most_instances(), node.most_memif_instances());
    for (std::size_t i = 0; i < config_.instances.size(); ++i) {
      const auto& instance = config_.instances[i];
      const auto driver = refers(classes_, instance.vnf_class, {"instances", i, "class"}, "VNF class")
                              ? model::traits_of_driver(config_.vnf_classes[classes_.at(instance.vnf_class)].driver)
                              : model::driver_traits{};
      if (!refers(nodes_, instance.node, {"instances", i, "node"}, "node"))
        continue;
      const auto& node = config_.nodes[nodes_.at(instance.node)];
      const auto [most, most_on_dpdk] = room[nodes_.at(instance.node)];
      if (!node.has(role::edge) && !node.roles.empty())
        report_.error({"instances", i, "node"}, "node " + quoted(node.name) + " does not have the role 'edge'",
                      "VNF instances run at edges");
      else if (hosted[node.name]++ == most)
        report_.error({"instances", i, "node"},
                      "edge " + quoted(node.name) + " has room for " + std::to_string(most) + " instances",
                      "each takes two of its " + std::to_string(dataplane::max_ports) +
                          " ports; give this one to another edge");
      else if (driver.uses_dpdk_devices && on_dpdk[node.name]++ == most_on_dpdk)
        report_.error({"instances", i, "node"},
                      "edge " + quoted(node.name) + " has room for " + std::to_string(most_on_dpdk) + " instances on " +
                          std::string{driver.name},
                      "each takes two of DPDK's " + std::to_string(dataplane::max_devices) +
                          " devices; give this one to another edge");
    }
  }

  const cluster_config& config_;
  const bool uses_tls_ = config_.uses_tls();
  names routers_, nodes_, classes_;
};

} // namespace

void check_config(const cluster_config& config, config_report& report) {
  checker{config, report}.check();
}

} // namespace glocal::node
