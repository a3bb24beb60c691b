#include "tests/edges/drawn_cluster.hpp"

#include "base/log.hpp"

#include <stdexcept>

namespace glocal::edges {

namespace {

/// The addresses of one IP version.
struct family {
  bool is_v4 = true;

  [[nodiscard]] std::string address(std::string_view network, int subnet, int host) const {
    return is_v4 ? fmt::format("{}.{}.0.{}", network, subnet, host)
                 : fmt::format("2001:db8:{}:{}::{}", network, subnet, host);
  }
  /// As YAML has it.
  [[nodiscard]] std::string sized(std::string_view network, int subnet, int host) const {
    return fmt::format("'{}/{}'", address(network, subnet, host), is_v4 ? 24 : 64);
  }
};

constexpr std::string_view subscribers = "10", internet = "203";
constexpr int twin_tenant = 9;

std::vector<host> hosts_in(family eids, model::tenant_id tenant, const std::string& attachment) {
  return {{eids.address(subscribers, 1, 7), "a", attachment, tenant},
          {eids.address(subscribers, 1, 8), "a", attachment, tenant},
          {eids.address(subscribers, 2, 7), "b", attachment, tenant},
          {eids.address(internet, 1, 9), "net", attachment, tenant}};
}

std::string_view sometimes(sim::dice& dice, double chance, std::string_view text) {
  return dice.chance(chance) ? text : std::string_view{};
}

/// What several parts of the file have to agree on.
struct outline {
  size of = size::small;
  family eids;
  int tenant = 0;
  bool has_twins = false, has_three_tuples = false;
  /// Else no replies come to what has passed (docs/descriptors.md, "replies").
  bool has_entries_for_all = true;
};

outline draw_outline(sim::dice& dice, size of) {
  outline out{of, {dice.chance(0.7)}, dice.chance(0.3) ? 7 : 0};
  out.has_three_tuples = of == size::small && dice.chance(0.15);
  out.has_twins = !out.has_three_tuples && dice.chance(0.4);
  out.has_entries_for_all = !dice.chance(0.15);
  return out;
}

std::string flow_text(sim::dice& dice, const outline& it) {
  std::string out = "flow: {idle_timeout: 10s, established_timeout: 100s, closed_linger: 2s, ";
  out += it.has_three_tuples ? "key: 3-tuple, " : "";
  out += sometimes(dice, 0.05, "hard_timeout: 7s, ");
  out += it.has_entries_for_all ? "" : "exact_match: services, ";
  if (it.of == size::large)
    return out + "capacity: 16384, paths: 16384, neighbours: 2048}\n";
  return out + fmt::format("capacity: {}, paths: 4096, neighbours: 2048}}\n", dice.chance(0.1) ? 32 : enough_flows);
}

std::string classes_text(sim::dice& dice, const outline& it) {
  // The matches of 3-tuples have each subscriber at either end.
  const auto plain =
      fmt::format("setup: ['true']{}{}", it.of == size::large ? ", health: {period: 400ms, failures: 3}" : "",
                  it.has_three_tuples ? ", sides: false" : "");
  const auto common = fmt::format("{}, tenants: [{}]", plain, it.tenant);
  const auto* const transfer = ", transfer: {export: export, import: import}";
  const bool has_sessions = dice.chance(0.4);
  const std::string state = has_sessions ? ", sessions: true" : transfer;
  auto out =
      fmt::format("vnf_classes:\n  - {{name: fw, {}{}}}\n", common, has_sessions || dice.chance(0.7) ? state : "");
  out += fmt::format("  - {{name: nat, {}{}}}\n", it.has_three_tuples ? common : plain + ", rewrites: true", state);
  out += fmt::format("  - {{name: opt, {}, stateful: false{}", common, sometimes(dice, 0.3, ", when_down: pass"));
  out += sometimes(dice, it.of == size::small && !it.has_three_tuples ? 0.2 : 0, ", rewrites: true");
  const auto* const scale =
      it.of == size::small ? ", capacity: 4, scale: {min: 2, max: 5}" : ", capacity: 4, scale: {min: 62, max: 68}";
  return out + fmt::format("{}}}\n", sometimes(dice, 0.3, scale));
}

/// A class of 65 fits one hand while an instance is out. Of two NATs beside large classes, one has no VLANs for the
/// paths of both.
std::string instances_text(sim::dice& dice, size of) {
  std::string out = "instances:\n";
  for (const auto& [vnf_class, few] : {std::pair{"fw", 3}, {"nat", 2}, {"opt", 2}})
    for (int i = 1, count = of == size::small ? few : any<int>(dice, {few, 64, 65, 65, 80, 130}); i <= count; ++i)
      out += fmt::format("  - {{name: {0}-{1}, class: {0}, node: {2}}}\n", vnf_class, i, any(dice, all_edges));
  return out;
}

std::string nodes_text(sim::dice& dice, const outline& it) {
  const auto eids = it.eids;
  const family rlocs{dice.chance(0.8)};
  const auto way = [&](std::string_view network, int number) {
    return fmt::format("router: core, rloc: {}, gateway: '{}'", rlocs.sized(network, number, 2),
                       rlocs.address(network, number, 1));
  };
  std::string out = "nodes:\n";
  int number = 0;
  for (const auto& edge : all_edges) {
    ++number;
    out += fmt::format("  - {{name: {}, roles: [edge], lcores: {}, control: '10.255.0.{}:7400', underlay: {{{}", edge,
                       dice.chance(0.2) ? 2 : 1, number, way("172", number));
    out += dice.chance(0.2) ? fmt::format(", also: [{{{}}}]}}", way("173", number)) : "}";
    const auto attach = [&](const std::string& text) {
      out += fmt::format(",\n     attachments: [{{name: hosts, interface: eth1, tenant: {}, {}}}", it.tenant, text);
      if (it.has_twins)
        out += fmt::format(",\n       {{name: twins, interface: eth2, tenant: {}, {}}}", twin_tenant, text);
      out += "]";
    };
    if (edge == "net")
      attach(fmt::format("gateway: {}, prefixes: ['{}/0']", eids.sized(internet, 1, 1), eids.is_v4 ? "0.0.0.0" : "::"));
    else if (edge != "dc")
      attach(fmt::format("gateway: {}, roaming: [{}]", eids.sized(subscribers, number, 1),
                         eids.sized(subscribers, 3 - number, 0)));
    out += "}\n";
  }
  for (int store = 1, stores = dice.chance(0.3) ? 3 : 1; store <= stores; ++store)
    out += fmt::format("  - {{name: s{0}, roles: [store, mano], control: '10.255.0.2{0}:7400'}}\n", store);
  return out;
}

/// Of the connections to port 80, and not of their replies.
std::string matches_text(const outline& it, std::string_view protocol) {
  if (!it.has_three_tuples)
    return fmt::format("{{protocol: {}, destination_ports: 80}}", protocol);
  const auto hosts = hosts_in(it.eids, 0, "hosts");
  std::vector<std::string> out;
  for (std::size_t client = 0; client < roamers; ++client)
    for (const auto server : {roamers, (client + 1) % roamers})
      out.push_back(fmt::format("{{protocol: {0}, source: '{1}/{3}', destination: '{2}/{3}'}}", protocol,
                                hosts[client].address, hosts[server].address, it.eids.is_v4 ? 32 : 128));
  return fmt::format("{}", fmt::join(out, ", "));
}

std::string service_text(sim::dice& dice, const outline& it, std::string_view protocol) {
  const auto of = it.of;
  auto chain = draw_chain(dice);
  while (of == size::large && chain.size() == 1)
    chain = draw_chain(dice);
  if (chain.size() > 1 && dice.chance(0.3)) {
    auto& branch = chain[dice.below(chain.size())];
    branch = fmt::format("{{when: [{{source: {}}}], classes: {}}}", it.eids.sized(subscribers, 1, 0), branch);
  }
  auto policy = any<std::string>(dice, {"least-loaded", "round-robin", "consistent", "locality", "lowest-latency"});
  if (of == size::large && dice.chance(0.15))
    policy = "weighted";
  policy += sometimes(dice, 0.2, ", reuse: {by: source}");
  return fmt::format("  - {{name: {0}, tenant: {1}, match: [{5}], chain: [{2}], "
                     "policy: {{name: {3}}}{4}}}\n",
                     protocol, it.tenant, fmt::join(chain, ", "), policy,
                     sometimes(dice, it.has_entries_for_all ? 0.1 : 0, ", on_store_loss: pass"),
                     matches_text(it, protocol));
}

} // namespace

node::cluster_config draw_cluster(sim::dice& dice, size of) {
  const auto it = draw_outline(dice, of);
  std::string text = "cluster: drawn\nmanagement: 10.255.0.0/24\nunderlay: {mtu: 1700, routers: [core]}\n";
  text += fmt::format("store: {{lease_ttl: 5s{}}}\n", draw_cache(dice));
  text += flow_text(dice, it);
  text += classes_text(dice, it);
  text += nodes_text(dice, it);
  text += instances_text(dice, of);
  text += "services:\n";
  for (const auto* protocol : {"tcp", "udp"})
    text += service_text(dice, it, protocol);
  if (it.has_twins)
    text += fmt::format("  - {{name: {}, tenant: {}, match: [{}, {}], chain: [nat]}}\n", twin_service, twin_tenant,
                        matches_text(it, "tcp"), matches_text(it, "udp"));
  spdlog::debug("\n{}", text);
  auto config = node::load_cluster(text, "drawn.yaml");
  if (!config)
    throw std::logic_error{to_string(config.error().front())};
  return std::move(*config);
}

simulated_cluster::tuning draw_tuning(sim::dice& dice, size of) {
  simulated_cluster::tuning out;
  // All hosts send at the same instant, and a full ring is looked at every 10 ms: eight places would starve a crowd.
  if (dice.chance(0.3))
    out.rings = {.commands = of == size::small ? 8u : 32u, .events = of == size::small ? 8u : 128u};
  if (dice.chance(0.3))
    out.paths = {.paths_kept = 0, .pause = std::chrono::seconds{30}};
  return out;
}

std::string_view draw_cache(sim::dice& dice) {
  return any<std::string_view>(dice, {"", "", "", ", cache: off", ", cache: {entries: 1}", ", cache: {entries: 1}"});
}

std::vector<std::string> draw_chain(sim::dice& dice) {
  return any<std::vector<std::string>>(dice, {{"fw"},
                                              {"fw", "opt"},
                                              {"opt", "fw"},
                                              {"opt"},
                                              {"fw", "nat"},
                                              {"nat", "opt"},
                                              {"nat"},
                                              {"nat", "fw"},
                                              {"fw", "nat", "opt"},
                                              {"opt", "nat", "fw"},
                                              {"fw", "opt", "nat"}});
}

model::eid_mapping site_of(const node::cluster_config& config) {
  const auto& edge = *config.find_node("a");
  const auto& beside = edge.attachments.front();
  const auto host = parse_ip(family{beside.gateways.front().address.is_v4()}.address("192", 1, 5)).value();
  const auto rloc = parse_ip(family{edge.underlay->rloc.address.is_v4()}.address("172", 9, 2)).value();
  model::eid_mapping out{beside.tenant, ip_prefix::make(host, host.bits()), "", rloc, model::lisp_registration{}};
  out.registration->site = "branch";
  out.registration->rlocs = {rloc};
  return out;
}

std::vector<host> hosts_of(const node::cluster_config& config) {
  const family eids{config.find_node("a")->attachments.front().gateways.front().address.is_v4()};
  std::vector<host> out;
  for (const auto& attachment : config.find_node("a")->attachments)
    std::ranges::copy(hosts_in(eids, attachment.tenant, attachment.name), std::back_inserter(out));
  return out;
}

} // namespace glocal::edges
