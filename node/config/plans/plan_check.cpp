#include "node/config/plans/plan_check.hpp"

#include "base/random.hpp"
#include "node/config/interface_names.hpp"
#include "node/config/plans/random_steps.hpp"

#include <algorithm>
#include <set>

namespace glocal::node {
namespace {

using selector_form = target_selector::form;

yaml_path below(yaml_path path, yaml_step step) {
  path.push_back(step);
  return path;
}

template <class Range, class Value>
bool is_among(const Range& all, const Value& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

class fault_checker {
public:
  fault_checker(const fault& what, const cluster_facts& facts, const yaml_path& where, config_report& report)
      : what_{what}, facts_{facts}, config_{facts.config}, where_{where}, report_{report} {}

  /// Reports the first thing that is wrong.
  bool check() {
    if (!facts_.is_lab && !config_.allows_faults)
      return wrong(kind_, "cluster " + quoted(config_.name) + " runs on real machines and does not allow faults",
                   "add 'faults: allowed' to its cluster file, and reload its nodes");
    if (!has_only_its_keys())
      return false;
    if (what_.kind == fault_kind::vnf)
      return check_instances();
    if (what_.kind == fault_kind::actor)
      return check_actor();
    std::vector<std::string> nodes;
    if (!find_nodes(what_.targets, kind_, nodes))
      return false;
    if (what_.kind == fault_kind::partition)
      return check_partition(nodes);
    return std::all_of(nodes.begin(), nodes.end(),
                       [&](const auto& name) { return check_node(*config_.find_node(name)); });
  }

private:
  bool wrong(std::string_view key, std::string message, std::string suggestion) {
    return report_.error(below(where_, key), std::move(message), std::move(suggestion));
  }

  bool has_only_its_keys() {
    using enum fault_kind;
    const auto kind = what_.kind;
    const auto modes = modes_of(kind);
    if (!what_.mode.empty() && !is_among(modes, what_.mode))
      return wrong("mode", quoted(kind_) + " has no mode " + quoted(what_.mode), suggest("", modes, "modes"));
    const auto& quality = what_.quality;
    const std::initializer_list<std::pair<std::string_view, bool>> misplaced{
        {"from", !what_.others.empty() && kind != partition},
        {"one_way", what_.is_one_way && kind != partition},
        {"flap", what_.flap.count() != 0 && kind != partition},
        {"node", !what_.node.empty() && kind != actor && kind != vnf},
        {"network", !what_.network.empty() && kind != partition && kind != link},
        {"down", what_.is_down && kind != link},
        {"delay", quality.delay.count() != 0 && kind != link && !what_.has_mode("slow")},
        {"jitter", quality.jitter.count() != 0 && kind != link},
        {"loss", quality.loss_ppm != 0 && kind != link},
        {"duplicate", quality.duplicate_ppm != 0 && kind != link},
        {"rate", quality.rate_bps != 0 && kind != link}};
    for (const auto& [key, is_misplaced] : misplaced)
      if (is_misplaced)
        return wrong(key, quoted(key) + " has no meaning for this " + quoted(kind_), "remove it");
    if (kind == link && what_.is_down != quality.is_perfect())
      return wrong(kind_,
                   what_.is_down ? "a link that is down has no delay, loss or rate" : "nothing happens to the link",
                   "give either 'down', or some of 'delay', 'jitter', 'loss', 'duplicate' and 'rate'");
    return true;
  }

  bool find_nodes(const std::vector<std::string>& targets, std::string_view key, std::vector<std::string>& out) {
    for (const auto& text : targets) {
      const auto target = parse_selector(text);
      const auto found = candidate_nodes(target, config_);
      if (found.empty() && target.what == selector_form::name) {
        std::vector<std::string_view> names{"one of store", "primary of slot 0", "active mano"};
        for (const auto& node : config_.nodes)
          names.push_back(node.name);
        return wrong(key, "there is no node " + quoted(text), suggest(text, names, "targets"));
      }
      if (found.empty())
        return wrong(key, "no node has the role " + quoted(target.word),
                     suggest(target.word, {"edge", "store", "mano", "lisp", "node"}, "roles"));
      if (target.what == selector_form::primary &&
          (config_.store.backend == store_backend::etcd || target.slot >= config_.store.slots))
        return wrong(key, "the store has no slot " + std::to_string(target.slot),
                     "'glocal store status' lists the slots");
      out.insert(out.end(), found.begin(), found.end());
    }
    return true;
  }

  bool check_node(const node_config& node) {
    if (what_.kind == fault_kind::disk && (!node.has(role::store) || config_.store.backend == store_backend::etcd))
      return wrong(kind_, "node " + quoted(node.name) + " keeps no store on its disk", "choose a store node");
    if (what_.kind == fault_kind::drain && !node.has(role::edge))
      return wrong(kind_, "node " + quoted(node.name) + " is no edge", "choose an edge");
    if (what_.kind != fault_kind::link)
      return true;
    const auto network = what_.network_at(node);
    if (network == "management")
      return facts_.is_lab || !what_.is_down ||
             wrong("down", "a real machine's management link can't be taken down", "use a partition");
    if (network == "underlay" && node.underlay)
      return has_kernel_underlay(node);
    std::vector<std::string_view> networks{"management"};
    if (node.underlay)
      networks.emplace_back("underlay");
    for (const auto& attachment : node.attachments) {
      if (attachment.name == network)
        return is_kernel_device(node, attachment.interface);
      networks.push_back(attachment.name);
    }
    return wrong("network", "node " + quoted(node.name) + " has no link " + quoted(network),
                 suggest(network, networks, "links"));
  }

  bool is_kernel_device(const node_config& node, const std::string& interface) {
    if (node.openflow && node.openflow->bridge.empty())
      return wrong(kind_,
                   interface + " is a port of the OpenFlow switch of " + quoted(node.name) + ", not of its kernel",
                   "disturb it with the switch's own commands");
    return !is_driven_by_dpdk(interface) ||
           wrong(kind_, "DPDK drives " + interface + " of " + quoted(node.name) + ", so the kernel can't disturb it",
                 "disturb the port of the switch that it is plugged into");
  }

  bool has_kernel_underlay(const node_config& node) {
    const auto ports = node.underlay_ports();
    return std::all_of(ports.begin(), ports.end(),
                       [&](const auto* port) { return is_kernel_device(node, port->interface); });
  }

  bool check_partition(const std::vector<std::string>& side) {
    const auto& network = what_.network;
    if (!network.empty() && network != "management" && network != "underlay" && network != "both")
      return wrong("network", "there is no network " + quoted(network),
                   suggest(network, {"management", "underlay", "both"}, "networks"));
    std::set<std::string> certain;
    for (const auto& text : what_.targets)
      if (const auto target = parse_selector(text);
          target.what == selector_form::name || target.what == selector_form::all_of)
        for (auto& name : candidate_nodes(target, config_))
          certain.insert(std::move(name));
    std::vector<std::string> other;
    if (!find_nodes(what_.others.empty() ? std::vector<std::string>{"all of node"} : what_.others, "from", other))
      return false;
    std::erase_if(other, [&](const auto& name) { return certain.contains(name); });
    const auto counts = [&](const std::string& name) {
      return network != "underlay" || config_.find_node(name)->underlay;
    };
    if (std::none_of(side.begin(), side.end(), counts) || std::none_of(other.begin(), other.end(), counts))
      return wrong(kind_,
                   network == "underlay" ? "a side of the partition has no edge" : "no node is on the other side",
                   "leave some on each side");
    const auto is_possible = [&](const std::string& name) { return has_kernel_underlay(*config_.find_node(name)); };
    const auto is_edge = [&](const std::string& name) { return config_.find_node(name)->underlay.has_value(); };
    return network == "management" || std::none_of(side.begin(), side.end(), is_edge) ||
           (std::all_of(side.begin(), side.end(), is_possible) && std::all_of(other.begin(), other.end(), is_possible));
  }

  bool check_instances() {
    if (!facts_.instances)
      return true;
    for (const auto& text : what_.targets) {
      const auto target = parse_selector(text);
      if (!candidate_instances(target, *facts_.instances).empty())
        continue;
      const bool is_named = target.what == selector_form::name;
      std::set<std::string_view> known;
      for (const auto& each : *facts_.instances)
        known.insert(is_named ? each.name : each.vnf_class);
      return wrong(kind_,
                   (is_named ? "there is no instance " : "there is no instance of a class ") + quoted(target.word),
                   suggest(target.word, {known.begin(), known.end()}, is_named ? "instances" : "classes"));
    }
    return true;
  }

  bool check_actor() {
    std::vector<std::string> nodes;
    if (what_.targets.size() != 1)
      return wrong(kind_, "a fault is about one actor", "give each a step of its own");
    if (!what_.node.empty() && !find_nodes({what_.node}, "node", nodes))
      return false;
    if (!facts_.nodes_of_actor)
      return true;
    const auto& name = what_.targets.front();
    const auto places = facts_.nodes_of_actor(name);
    if (places.empty())
      return wrong(kind_, "there is no actor " + quoted(name), "'glocal actors ls' lists them");
    if (what_.node.empty() && places.size() > 1)
      return wrong(kind_, "several nodes have an actor " + quoted(name), "give its 'node'");
    for (const auto& node : nodes)
      if (!is_among(places, node))
        return wrong("node", "node " + quoted(node) + " has no actor " + quoted(name),
                     suggest("", {places.begin(), places.end()}, "nodes that have it"));
    return true;
  }

  const fault& what_;
  const cluster_facts& facts_;
  const cluster_config& config_;
  const yaml_path& where_;
  config_report& report_;
  const std::string_view kind_ = to_string(what_.kind);
};

/// The nodes, where they are named, whose process has to run for the fault.
std::vector<std::string> processes_needed(const fault& what) {
  using enum fault_kind;
  if (what.kind == actor)
    return {what.node};
  return what.kind == kill || what.kind == pause || what.kind == disk ? what.targets : std::vector<std::string>{};
}

void check_times(fault_plan& plan, const cluster_config& config, config_report& report) {
  for (std::size_t i = 0; i < plan.steps.size(); ++i) {
    auto& step = plan.steps[i];
    if (step.at >= plan.duration || step.at + step.lasts.value_or(std::chrono::milliseconds{}) > plan.duration)
      report.error({"steps", i, step.at >= plan.duration ? "at" : "for"}, "the step does not end within the plan",
                   "raise 'duration'");
    if (!step.lasts)
      step.lasts = step.is_instant() ? std::chrono::milliseconds{0} : plan.duration - step.at;
  }
  for (std::size_t later = 0; later < plan.steps.size(); ++later)
    for (std::size_t earlier = 0; earlier < plan.steps.size(); ++earlier) {
      const auto &first = plan.steps[earlier], &second = plan.steps[later];
      const bool holds_process = first.kind == fault_kind::kill ||
                                 (first.kind == fault_kind::pause && second.kind != fault_kind::kill) ||
                                 (first.kind == fault_kind::disk && second.kind == fault_kind::disk);
      if (!holds_process || std::pair{first.at, earlier} >= std::pair{second.at, later} ||
          second.at > first.at + *first.lasts)
        continue;
      for (const auto& node : processes_needed(second))
        if (config.find_node(node) != nullptr && is_among(first.targets, node))
          report.error({"steps", later, "at"},
                       "node " + quoted(node) + " is still under the " + quoted(to_string(first.kind)) + " of step " +
                           std::to_string(earlier + 1),
                       "begin after that has ended");
    }
}

void check_traffic(plan_traffic& traffic, std::size_t index, const cluster_facts& facts, config_report& report) {
  const auto wrong = [&](std::string_view key, std::string message, std::string suggestion) {
    report.error({"traffic", index, key}, std::move(message), std::move(suggestion));
  };
  using enum traffic_kind;
  const auto kind = to_string(traffic.kind);
  if (traffic.kind == http && !traffic.text.starts_with("http://") && !traffic.text.starts_with("https://"))
    return wrong(kind, quoted(traffic.text) + " is not a URL", "write for example \"http://203.0.113.9/\"");
  const std::initializer_list<std::pair<std::string_view, bool>> misplaced{
      {"from", !traffic.from.empty() && traffic.kind == store},
      {"to", !traffic.to.empty() && !traffic.has_receiver()},
      {"protocol", traffic.protocol != "tcp" && traffic.kind != never},
      {"connections", traffic.connections != 0 && (traffic.kind == http || traffic.kind == never)}};
  for (const auto& [key, is_misplaced] : misplaced)
    if (is_misplaced)
      return wrong(key, quoted(key) + " has no meaning for " + quoted(kind), "remove it");
  constexpr std::uint32_t most_store_clients = 64; // a node serves no more connections
  if (traffic.kind == store && traffic.connections > most_store_clients)
    return wrong("connections", "there are too many store clients", "at most 64 are possible");
  if (traffic.kind == store)
    return;
  if (!facts.is_lab) {
    if (traffic.has_receiver() || !traffic.from.empty())
      wrong(traffic.has_receiver() ? kind : "from", "this needs the hosts of a lab",
            "on real machines use 'store', or 'http' without 'from'");
    return;
  }
  std::vector<std::string_view> hosts;
  const auto add_host = [&](const auto& host, const std::vector<ip_address>& loopback) {
    hosts.push_back(host.name);
    const auto& wanted = traffic.destination.address;
    if (traffic.to.empty() && traffic.has_receiver() &&
        (is_among(loopback, wanted) || std::ranges::count(host.addresses, wanted, &interface_address::address) > 0))
      traffic.to = host.name;
  };
  for (const auto& node : facts.config.nodes)
    for (const auto& attachment : node.attachments)
      if (attachment.host)
        add_host(*attachment.host, {});
  for (const auto& link : facts.config.links)
    for (const auto& host : link.hosts)
      add_host(host, host.loopback);
  if (!is_among(hosts, traffic.from))
    wrong("from",
          traffic.from.empty() ? "traffic in a lab needs a host in 'from'" : "there is no host " + quoted(traffic.from),
          suggest(traffic.from, hosts, "hosts"));
  else if (traffic.has_receiver() && traffic.to.empty())
    wrong(kind, "no host has the address " + to_string(traffic.destination.address),
          "correct it, or name the host in 'to'");
  else if (traffic.has_receiver() && !is_among(hosts, traffic.to))
    wrong("to", "there is no host " + quoted(traffic.to), suggest(traffic.to, hosts, "hosts"));
}

void settle_expectations(fault_plan& plan, config_report& report) {
  using enum traffic_kind;
  const auto has = [&](std::initializer_list<traffic_kind> kinds) {
    return std::any_of(plan.traffic.begin(), plan.traffic.end(),
                       [&](const auto& each) { return is_among(kinds, each.kind); });
  };
  const auto needs = [&](std::string_view key, bool is_expected, std::initializer_list<traffic_kind> kinds) {
    if (!is_expected || has(kinds))
      return;
    std::string words;
    for (const auto each : kinds)
      words += (words.empty() ? "" : " or ") + quoted(to_string(each));
    report.error({"expect", key}, "nothing measures " + quoted(key), "add traffic with " + words);
  };
  auto& expect = plan.expect;
  needs("longest_outage", expect.longest_outage.has_value(), {http, download, udp, store});
  needs("lost_writes", expect.lost_writes.has_value(), {store});
  needs("linearizable", expect.linearizable.has_value(), {store});
  needs("reset_connections", expect.reset_connections.has_value(), {http, download});
  needs("failed_requests", expect.failed_requests.has_value(), {http, udp, store});
  needs("forbidden_packets", expect.forbidden_packets.has_value(), {never});
  needs("one_chain_per_flow", expect.one_chain_per_flow.has_value(), {download, udp});
  if (expect.recovery && plan.steps.empty())
    report.error({"expect", "recovery"}, "nothing measures 'recovery'", "add a step to recover from");
  if (has({store})) {
    expect.lost_writes = expect.lost_writes.value_or(0);
    expect.linearizable = true;
  }
  if (has({never}))
    expect.forbidden_packets = expect.forbidden_packets.value_or(0);
}

void draw_steps(fault_plan& plan, const cluster_facts& facts, std::optional<std::uint64_t> seed,
                config_report& report) {
  auto& random = *plan.random;
  if (!plan.steps.empty())
    return void(report.error({"random"}, "a plan has either 'steps' or 'random'", "remove one of them"));
  // Short enough to type.
  random.seed = seed ? *seed : random.seed.value_or(random_bits() % 1'000'000'000);
  const auto possible = possible_fault_kinds(facts);
  for (const auto kind : random.kinds)
    if (!is_among(possible, kind))
      return void(report.error({"random", "kinds"},
                               kind == fault_kind::drain ? "drains are not drawn at random"
                                                         : "this cluster has no target for " + quoted(to_string(kind)),
                               "remove it"));
  plan.steps = random_steps(*random.seed, random.kinds.empty() ? possible : random.kinds, plan.duration, facts);
  if (plan.steps.empty())
    report.error({"duration"}, "the plan is too short for random faults", "give it 10s or more");
}

} // namespace

void check_fault(const fault& what, const cluster_facts& facts, const yaml_path& where, config_report& report) {
  (void)fault_checker{what, facts, where, report}.check();
}

void settle_plan(fault_plan& plan, const cluster_facts& facts, std::optional<std::uint64_t> seed,
                 config_report& report) {
  if (plan.random)
    draw_steps(plan, facts, seed, report);
  if (plan.steps.size() > max_plan_steps || plan.traffic.size() > max_plan_traffic)
    return void(report.error({plan.steps.size() > max_plan_steps ? "steps" : "traffic"},
                             "a plan has at most " + std::to_string(max_plan_steps) + " steps and " +
                                 std::to_string(max_plan_traffic) + " kinds of traffic",
                             "split it"));
  for (std::size_t i = 0; i < plan.steps.size(); ++i)
    check_fault(plan.steps[i], facts, plan.random ? yaml_path{"random"} : yaml_path{"steps", i}, report);
  check_times(plan, facts.config, report);
  std::set<std::string_view> names;
  for (std::size_t i = 0; i < plan.traffic.size(); ++i) {
    if (!names.insert(plan.traffic[i].name).second)
      report.error({"traffic", i, "name"}, "other traffic has the name " + quoted(plan.traffic[i].name),
                   "choose another name");
    check_traffic(plan.traffic[i], i, facts, report);
  }
  settle_expectations(plan, report);
}

} // namespace glocal::node
