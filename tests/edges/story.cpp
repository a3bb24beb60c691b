#include "tests/edges/story.hpp"

#include "actors/edge/messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/store/names.hpp"
#include "base/log.hpp"

#include <caf/send.hpp>

#include <stdexcept>

namespace glocal::edges {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {

namespace names = actors::edge_names;
using stage = connection::phase;

constexpr milliseconds idle_timeout = 10s, established_timeout = 100s, lease_ttl = 5s, between_questions = 250ms;
const std::vector<std::vector<std::string>> all_chains{{"fw"},  {"fw", "opt"}, {"opt", "fw"},
                                                       {"opt"}, {"fw", "nat"}, {"nat", "opt"}};
/// So many of the hosts are at "a" or "b". One more is in the Internet.
constexpr std::size_t roamers = 3;
constexpr std::size_t enough_flows = 1024;
constexpr dataplane::lcore_channel::sizes tiny_rings{.commands = 8, .events = 8};

/// What may be out, besides edges and instances: rows go with a lease, or are not written yet.
const std::string rows = "rows";
std::string flows_of(const std::string& edge) {
  return "flows of " + edge;
}

template <class Value>
const Value& any(sim::dice& dice, const std::vector<Value>& of) {
  return of[dice.below(of.size())];
}

std::string cluster_text(sim::dice& dice) {
  const auto capacity = dice.chance(0.1) ? 32 : enough_flows;
  const auto* const hard_timeout = dice.chance(0.05) ? "hard_timeout: 7s, " : "";
  const auto* const when_down = dice.chance(0.3) ? "pass" : "drop";
  auto out = fmt::format(R"(
cluster: drawn
management: 10.255.0.0/24
underlay: {{mtu: 1700, routers: [core]}}
flow: {{idle_timeout: {}ms, established_timeout: {}ms, closed_linger: 2s, capacity: {}, {}paths: 4096, neighbours: 2048}}
store: {{lease_ttl: {}ms}}
vnf_classes:
  - {{name: fw, setup: ["true"], transfer: {{export: export, import: import}}}}
  - {{name: nat, setup: ["true"], transfer: {{export: export, import: import}}, rewrites: true}}
  - {{name: opt, setup: ["true"], stateful: false, when_down: {}}}
nodes:
)",
                         idle_timeout.count(), established_timeout.count(), capacity, hard_timeout, lease_ttl.count(),
                         when_down);
  int number = 0;
  for (const auto& edge : all_edges) {
    out += fmt::format(
        "  - {{name: {0}, roles: [edge], lcores: {2}, control: '10.255.0.{1}:7400', underlay: {{router: core, rloc: "
        "172.16.{1}.2/30, gateway: 172.16.{1}.1}}",
        edge, ++number, dice.chance(0.15) ? 2 : 1);
    if (edge == "net")
      out += ", attachments: [{name: hosts, gateway: 203.0.113.1/24, prefixes: [0.0.0.0/0], interface: eth1}]";
    else if (edge != "dc")
      out += fmt::format(
          ", attachments: [{{name: hosts, gateway: 10.{}.0.1/24, roaming: [10.{}.0.0/24], interface: eth1}}]", number,
          3 - number);
    out += "}\n";
  }
  for (int store = 1, stores = dice.chance(0.3) ? 3 : 1; store <= stores; ++store)
    out += fmt::format("  - {{name: s{0}, roles: [store, mano], control: '10.255.0.2{0}:7400'}}\n", store);
  out += "instances:\n";
  for (const auto* instance : {"fw-1", "fw-2", "fw-3", "nat-1", "nat-2", "opt-1", "opt-2"})
    out += fmt::format("  - {{name: {}, class: {}, node: {}}}\n", instance,
                       std::string_view{instance, std::strlen(instance) - 2}, any(dice, all_edges));
  out += "services:\n";
  for (const auto* protocol : {"tcp", "udp"})
    out +=
        fmt::format("  - {{name: {0}, match: [{{protocol: {0}, destination_ports: 80}}], chain: [{1}], policy: {2}}}\n",
                    protocol, fmt::join(any(dice, all_chains), ", "),
                    any<std::string>(dice, {"least-loaded", "round-robin", "consistent", "locality"}));
  return out;
}

node::cluster_config loaded(const std::string& text) {
  spdlog::debug("{}", text);
  auto config = node::load_cluster(text, "drawn.yaml");
  if (!config)
    throw std::logic_error{to_string(config.error().front())};
  return std::move(*config);
}

template <class... Values>
void tell(const simulated_cluster& at, fmt::format_string<Values...> what, Values&&... values) {
  spdlog::debug("{} ms: {}", at.now().count(), fmt::format(what, std::forward<Values>(values)...));
}

} // namespace

story::story(std::uint64_t seed)
    : dice_{seed}, cluster{loaded(cluster_text(dice_)),
                           dice_.chance(0.3) ? tiny_rings : dataplane::lcore_channel::sizes{}, seed, users} {
  users.cluster = &cluster;
  users.is_lost = [this](const std::string& instance) {
    return is_out(instance) || std::ranges::any_of(all_edges, [&](const auto& edge) {
             return is_out(edge) && cluster.machines.at(edge).functions->running.contains(instance);
           });
  };
  users.hosts = {{"10.1.0.7", "a"}, {"10.1.0.8", "a"}, {"10.2.0.7", "b"}, {"203.0.113.9", "net"}};
  for (const auto& service : cluster.config.services)
    users.chains[service.name].insert(service.chain);
  for (const auto mishap :
       {&story::roam, &story::kill_actor, &story::cut_off, &story::slow_down, &story::be_late, &story::restart_edge,
        &story::stop_edge, &story::stop_store, &story::unplug, &story::break_function, &story::move_function,
        &story::end_or_start_function, &story::change_class, &story::change_service, &story::add_or_remove_service,
        &story::begin_many, &story::lengthen_wire})
    if (dice_.chance(0.25))
      mishaps_.push_back(mishap);
  pass(8s);
}

void story::step() {
  for (auto count = dice_.below(3); count > 0; --count)
    change_traffic();
  if (dice_.chance(0.25))
    mend();
  else if (!mishaps_.empty() && dice_.chance(0.6))
    (this->*any(dice_, mishaps_))();
  pass(any<milliseconds>(dice_, {0ms, 10ms, 50ms, 300ms, 300ms, 1s, 3s, 7s}));
}

void story::mend() {
  tell(cluster, "all is mended");
  cluster.simulation.network().heal();
  cluster.simulation.network().set_faults({});
  users.stuck.clear();
  for (auto& [name, machine] : cluster.machines) {
    machine.is_unplugged = machine.is_agent_late = machine.is_switch_late = false;
    machine.delay = nullptr;
    cluster.start(name);
  }
  for (auto& [what, until] : out_until_) // it takes a while until all know
    until = std::min(until, cluster.now() + (what == rows ? lease_ttl : 15s));
}

void story::pass(milliseconds span) {
  for (const auto end = cluster.now() + span; cluster.now() < end;) {
    if (cluster.now() >= next_question_) {
      next_question_ = cluster.now() + between_questions;
      excuse();
      users.talk();
      for (std::size_t i = 0; i < roamers && has_chatter; ++i)
        users.announce(users.hosts[i]);
    }
    cluster.pass(std::min(end, next_question_) - cluster.now());
  }
}

void story::begin_connection() {
  const auto& service = any(dice_, cluster.config.services);
  connection made{.client = dice_.below(roamers), .server = roamers, .service = service.name};
  if (dice_.chance(0.3))
    made.server = (made.client + 1) % roamers;
  made.tuple = parse_five_tuple(fmt::format("{} {}:{} > {}:80", service.name, users.hosts[made.client].address,
                                            1000 + users.connections.size(), users.hosts[made.server].address))
                   .value();
  tell(cluster, "{} begins", to_string(made.tuple));
  users.connections.push_back(std::move(made));
}

bool story::forgets_flows() const {
  return cluster.config.flow.capacity < enough_flows || cluster.config.flow.hard_timeout.count() > 0;
}

void story::change_traffic() {
  if (users.connections.empty() || dice_.chance(0.5))
    return begin_connection();
  auto& it = users.connections[dice_.below(users.connections.size())];
  if (it.is == stage::over) {
    tell(cluster, "{} begins again", to_string(it.tuple));
    it = {.client = it.client, .server = it.server, .tuple = it.tuple, .service = it.service};
  }
  if (it.is != stage::open)
    return;
  if (it.tuple.protocol != ip_protocol::tcp || dice_.chance(0.5)) {
    tell(cluster, "{} closes", to_string(it.tuple));
    it.is = stage::closing;
  } else if (cluster.now() >= it.silent_until) {
    it.silent_until = cluster.now() + any<milliseconds>(dice_, {3s, 15s, 30s});
    it.server_asks = dice_.chance(0.5);
    tell(cluster, "{} is silent until {} ms, then the {} asks", to_string(it.tuple), it.silent_until.count(),
         it.server_asks ? "server" : "client");
  }
}

/// Connections may get other instances only for the reasons that the documents name.
void story::excuse() {
  for (auto& it : users.connections) {
    const auto timeout = it.tuple.protocol == ip_protocol::tcp ? established_timeout : idle_timeout;
    if (it.roamed && it.answered > *it.roamed + 1s && !is_out(rows))
      it.roamed.reset();
    if (forgets_flows() || cluster.now() - it.answered > timeout - 1s || (it.roamed && is_out(rows)) ||
        is_out(flows_of(users.hosts[it.client].edge)) || std::ranges::any_of(it.instances, users.is_lost))
      it.is_excused_until = cluster.now() + between_questions;
  }
}

void story::put_out(const std::string& what) {
  out_until_[what] = milliseconds::max();
  excuse();
}

bool story::is_out(const std::string& what) const {
  return out_until_.contains(what) && cluster.now() < out_until_.at(what);
}

// --- Mishaps ---------------------------------------------------------------------------------------------------------

void story::roam() {
  const auto who = dice_.below(roamers);
  auto& host = users.hosts[who];
  host.edge = host.edge == "a" ? "b" : "a";
  tell(cluster, "{} roams to {}", host.address, host.edge);
  for (auto& it : users.connections)
    if (it.client == who || it.server == who)
      it.roamed = cluster.now();
  excuse();
}

void story::kill_actor() {
  const auto& edge = any(dice_, all_edges);
  const auto name =
      any<std::string>(dice_, {names::switch_agent(edge), names::controller(edge), names::service_module(edge, "tcp"),
                               names::service_module(edge, "udp"), names::path_keeper(edge), names::link_prober(edge),
                               names::vnf_host(edge), names::instance_mover(edge), "edge/" + edge,
                               std::string{actors::store_cache_name}, std::string{actors::store_client_name}});
  const auto& machine = cluster.machines.at(edge);
  if (const auto actor = machine.top ? machine.transport.directory->find(name) : caf::actor{};
      actor && cluster.now() >= next_kill_) {
    tell(cluster, "{} of {} is killed", name, edge);
    caf::anon_send_exit(actor, caf::exit_reason::kill);
    next_kill_ = cluster.now() + 3s; // else a supervisor might give up
  }
}

void story::cut_off() {
  const auto& edge = any(dice_, all_edges);
  tell(cluster, "{} is cut off from the store", edge);
  cluster.simulation.network().partition({{edge}, {"s1", "s2", "s3"}});
  put_out(rows);
}

void story::slow_down() {
  const auto edge = any(dice_, all_edges);
  const auto longest = any<std::size_t>(dice_, {50, 700, 2500});
  const auto loss = any<double>(dice_, {0, 0.05, 0.3});
  tell(cluster, "messages of {} take up to {} ms, and {} are lost", edge, longest, loss);
  put_out(rows);
  cluster.simulation.network().set_faults([=, this](const runtime::frame_event& frame) {
    return frame.from == edge || frame.to == edge
               ? runtime::frame_verdict{dice_.chance(loss), milliseconds{dice_.below(longest)}}
               : runtime::frame_verdict{};
  });
}

void story::lengthen_wire() {
  const auto& edge = any(dice_, all_edges);
  tell(cluster, "frames of {} take up to 50 ms", edge);
  cluster.machines.at(edge).delay = [this] { return milliseconds{dice_.below(50)}; };
}

void story::be_late() {
  const auto& edge = any(dice_, all_edges);
  auto& machine = cluster.machines.at(edge);
  const bool is_agent = dice_.chance(0.5);
  tell(cluster, "the {} of {} is late", is_agent ? "agent" : "switch", edge);
  (is_agent ? machine.is_agent_late : machine.is_switch_late) = true;
  if (!is_agent) // checks are orders, too
    put_out(edge);
}

void story::restart_edge() {
  const auto& edge = any(dice_, all_edges);
  tell(cluster, "{} starts again", edge);
  cluster.kill(edge);
  cluster.start(edge);
}

void story::stop_edge() {
  const auto& edge = any(dice_, all_edges);
  const bool is_cold = dice_.chance(0.5);
  tell(cluster, "{} is down{}", edge, is_cold ? ", and has lost its flows" : "");
  cluster.kill(edge);
  put_out(edge);
  put_out(rows);
  if (is_cold) {
    cluster.lose_flow_file(edge);
    put_out(flows_of(edge));
  }
}

void story::stop_store() {
  const auto& name = any(dice_, cluster.config.nodes_with(node::role::store))->name;
  tell(cluster, "{} is down", name);
  cluster.kill(name);
  put_out(rows);
}

void story::unplug() {
  const auto& edge = any(dice_, all_edges);
  tell(cluster, "the underlay of {} carries nothing", edge);
  cluster.machines.at(edge).is_unplugged = true;
  put_out(edge);
}

void story::break_function() {
  const auto& name = any(dice_, cluster.config.instances).name;
  const bool dies = dice_.chance(0.5);
  tell(cluster, "{} {}", name, dies ? "dies" : "is stuck");
  if (!dies)
    users.stuck.insert(name);
  else
    for (auto& [node, machine] : cluster.machines)
      if (machine.functions->running.contains(name))
        machine.functions->running.at(name).is_dead = true;
  put_out(name);
}

template <class Value, class Edit>
void story::edit(store::table table, const std::string& key, Edit change) {
  const auto got = cluster.execute(store::get_op{table, key});
  if (!got || !got->found)
    return;
  auto row = model::decode<Value>(got->found->value).value();
  change(row);
  (void)cluster.execute(store::compare_and_set_op{table, key, model::encode(row), got->found->version, 0});
}

void story::move_function() {
  edit<model::vnf_instance>(store::table::instances, any(dice_, cluster.config.instances).name, [&](auto& row) {
    const auto& to = any(dice_, all_edges);
    row.next_node = to != row.node && row.takes_flows() ? to : "";
    tell(cluster, "{} is to move to '{}'", row.name, row.next_node);
  });
}

/// The last of a class, so that another one stays.
void story::end_or_start_function() {
  const auto name = any<std::string>(dice_, {"fw-3", "nat-2", "opt-2"});
  const auto& at = *cluster.config.find_node(any(dice_, all_edges));
  model::vnf_instance fresh{name, name.substr(0, name.find('-')), at.name, at.underlay->rloc.address};
  fresh.phase = model::instance_phase::starting;
  const auto put = cluster.execute(store::put_if_absent_op{store::table::instances, name, model::encode(fresh), 0});
  if (put && put->ok())
    return tell(cluster, "{} is to start at {}", name, at.name);
  edit<model::vnf_instance>(store::table::instances, name, [&](auto& row) {
    tell(cluster, "{} is to end", name);
    row.phase = model::instance_phase::ending;
    row.next_node.clear();
  });
}

void story::change_class() {
  const auto& name = any(dice_, cluster.config.vnf_classes).name;
  tell(cluster, "class {} changes", name);
  edit<model::vnf_class>(store::table::catalogue, model::keys::vnf_class(name),
                         [](auto& row) { row.setup.emplace_back("true"); });
}

void story::begin_many() {
  for (int i = 0; i < 20 && users.connections.size() < 100; ++i)
    begin_connection();
}

void story::give_chain(model::service& to) {
  to.chain = any(dice_, all_chains);
  to.affinity = to.chain == std::vector<std::string>{"opt"} ? model::affinity::provisional : model::affinity::strict;
  users.chains[to.name].insert(to.chain);
  tell(cluster, "the flows of {} get the chain {}", to.name, fmt::join(to.chain, " "));
}

void story::change_service() {
  edit<model::service>(store::table::catalogue, model::keys::service(any(dice_, cluster.config.services).name),
                       [&](auto& row) { give_chain(row); });
}

/// It takes the new flows of another one, for as long as it is there.
void story::add_or_remove_service() {
  auto more = any(dice_, cluster.config.services);
  const auto key = model::keys::service("more-" + more.name);
  if (dice_.chance(0.5)) {
    tell(cluster, "{} goes", key);
    (void)cluster.execute(store::erase_op{store::table::catalogue, key});
    return;
  }
  give_chain(more);
  more.name = "more-" + more.name;
  ++more.priority;
  tell(cluster, "that is {}", key);
  (void)cluster.execute(store::put_op{store::table::catalogue, key, model::encode(more), 0});
}

} // namespace glocal::edges
