#include "tests/edges/large_network.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/recipe.hpp"
#include "actors/store/client/store_client.hpp"
#include "base/log.hpp"
#include "tests/edges/light_edge.hpp"

#include <malloc.h>

#include <stdexcept>

namespace glocal::edges {
namespace {

using namespace std::chrono_literals;
using network = large_network;

/// Of each edge: hosts that talk, connections that last, and brief ones that begin in each second.
constexpr std::size_t talkers = 20, lasting_connections = 10, brief_connections = 2;
constexpr std::size_t first_service_port = 30'000;
constexpr auto talk_period = 250ms;

std::string service_name(std::size_t edge) {
  return fmt::format("service{}", edge);
}

std::string rloc_of(std::size_t edge) {
  return fmt::format("172.16.{}.{}", edge / 100, 2 * (edge % 100));
}

std::string subnet_of(std::size_t edge) {
  return fmt::format("10.{}.{}", edge / 250, edge % 250);
}

std::string address_of(std::size_t host) {
  return fmt::format("100.{}.{}.{}", 64 + (host + 1) / 65'536, (host + 1) / 256 % 256, (host + 1) % 256);
}

/// Half keep state.
std::vector<model::vnf_instance> instances_at(std::size_t edge) {
  std::vector<model::vnf_instance> out;
  for (std::size_t i = 0; i < network::instances_per_edge; ++i) {
    const auto* kind = 2 * i < network::instances_per_edge ? "fw" : "opt";
    out.push_back({fmt::format("{}{}-{}", kind, edge, i), fmt::format("{}{}", kind, edge / network::region),
                   network::edge_name(edge), parse_ip(rloc_of(edge)).value()});
  }
  return out;
}

node::cluster_config cluster_of(const network::size& of) {
  std::string nodes, classes, instances, services;
  for (std::size_t i = 0; i < network::stores; ++i)
    nodes += fmt::format("  - {{name: {}, roles: [store, mano], control: '10.255.9.{}:7400'}}\n",
                         network::store_name(i), i + 1);
  for (std::size_t i = 0; i < of.real_edges; ++i) {
    if (i % network::region == 0)
      classes += fmt::format("  - {{name: fw{0}, setup: ['true']}}\n"
                             "  - {{name: opt{0}, setup: ['true'], stateful: false}}\n",
                             i / network::region);
    services += fmt::format("  - {{name: {0}, match: [{{protocol: tcp, destination_ports: {1}}}], "
                            "chain: [fw{2}, opt{2}]}}\n",
                            service_name(i), first_service_port + i, i / network::region);
    nodes +=
        fmt::format("  - {{name: {}, roles: [edge], control: '10.255.{}.{}:7400', "
                    "underlay: {{router: core, rloc: {}/31, gateway: 172.16.{}.{}}}, attachments: "
                    "[{{name: hosts, interface: eth1, gateway: {}.1/24, roaming: [100.64.0.0/10]}}]}}\n",
                    network::edge_name(i), i / 250, 1 + i % 250, rloc_of(i), i / 100, 2 * (i % 100) + 1, subnet_of(i));
    for (const auto& each : instances_at(i))
      instances += fmt::format("  - {{name: {}, class: {}, node: {}}}\n", each.name, each.vnf_class, each.node);
  }
  auto config = node::load_cluster(
      fmt::format("cluster: large\nmanagement: 10.255.0.0/16\nunderlay: {{mtu: 1700, routers: [core]}}\n{}"
                  "flow: {{idle_timeout: 20s, closed_linger: 2s, capacity: 4096, paths: 4096, neighbours: 2048}}\n"
                  "vnf_classes:\n{}nodes:\n{}instances:\n{}services:\n{}",
                  of.cache.empty() ? "" : "store: {cache: " + of.cache + "}\n", classes, nodes, instances, services),
      "large.yaml");
  if (!config)
    throw std::logic_error{to_string(config.error().front())};
  return std::move(*config);
}

/// Of any region.
model::vnf_class class_named(const node::cluster_config& config, const std::string& name) {
  auto out = *std::ranges::find(config.vnf_classes, name.starts_with("fw"), &model::vnf_class::stateful);
  out.name = name;
  return out;
}

std::size_t heap_in_use() {
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

} // namespace

std::string large_network::edge_name(std::size_t number) {
  return fmt::format("e{}", number);
}

std::string large_network::store_name(std::size_t number) {
  return fmt::format("s{}", number);
}

large_network::large_network(size of, std::uint64_t seed)
    : size_{std::move(of)}, dice_{seed}, cluster_{cluster_of(size_), {}, seed, users_} {
  users_.cluster = &cluster_;
  users_.is_lost = [this](const std::string& instance) { return lost_.contains(instance); };
  for (const auto& service : cluster_.config.services)
    users_.services[service.name] = {service};
  for (std::size_t edge = 0; edge < size_.real_edges; ++edge)
    for (std::size_t i = 0; i < talkers; ++i)
      users_.hosts.push_back({address_of(edge + size_.edges * i * (hosts_per_edge / talkers)), edge_name(edge)});
  cluster_.simulation.network().set_faults([this](const runtime::frame_event& frame) {
    for (const auto* node : {&frame.from, &frame.to}) {
      auto& counted = messages_[*node];
      counted = {counted.messages + 1, counted.bytes + frame.bytes};
    }
    return runtime::frame_verdict{};
  });
  for (std::size_t edge = 0; edge < size_.real_edges; ++edge) // they join a network that is large already
    cluster_.kill(edge_name(edge));
  cluster_.pass(7s);
  for (auto edge = size_.real_edges; edge < size_.edges; ++edge)
    start_light_edge(edge);
  fill_catalogue();
  fill_store();
  is_busy_ = true;
  for (std::size_t edge = 0; edge < size_.real_edges; ++edge) {
    cluster_.start(edge_name(edge));
    cluster_.pass(edge < region ? 500ms : 10ms);
  }
  cluster_.pass(15s);
  for (std::size_t edge = 0; edge < size_.real_edges; ++edge)
    for (std::size_t i = 0; i < lasting_connections; ++i)
      begin_connection(edge, false);
}

/// The services and classes of light edges are in no cluster file.
void large_network::fill_catalogue() {
  std::map<std::string, std::string> edits;
  for (auto edge = size_.real_edges; edge < size_.edges; ++edge) {
    auto service = cluster_.config.services.front();
    service.name = service_name(edge);
    const auto port = static_cast<std::uint16_t>(first_service_port + edge);
    service.matches.front().destination_ports = {port, port};
    service.chain = {instances_at(edge).front().vnf_class, instances_at(edge).back().vnf_class};
    edits[model::keys::service(service.name)] = model::encode(service);
    for (const auto& name : service.chain)
      edits[model::keys::vnf_class(name)] = model::encode(class_named(cluster_.config, name));
  }
  if (!edits.empty() && !cluster_.edit_catalogue(edits))
    throw std::logic_error{"the store does not take the services"};
}

void large_network::fill_store() {
  constexpr std::size_t rows_at_once = 1000;
  store::batch rows;
  for (std::size_t host = 0; host < size_.edges * hosts_per_edge; ++host) {
    const auto edge = host % size_.edges;
    const model::eid_mapping row{0,
                                 ip_prefix::make(parse_ip(address_of(host)).value(), 32),
                                 edge_name(edge),
                                 parse_ip(rloc_of(edge)).value(),
                                 std::nullopt,
                                 "hosts"};
    rows.emplace_back(store::put_op{store::table::mappings, model::keys::mapping(0, row.eid), model::encode(row), 0});
    if (rows.size() >= rows_at_once)
      write(rows);
  }
  for (auto edge = size_.real_edges; edge < size_.edges; ++edge) {
    for (auto row : instances_at(edge)) {
      row.recipe = recipe_of(class_named(cluster_.config, row.vnf_class));
      rows.emplace_back(store::put_op{store::table::instances, row.name, model::encode(row), 0});
    }
    if (rows.size() >= rows_at_once)
      write(rows);
  }
  write(rows);
}

void large_network::write(store::batch& rows) {
  if (!rows.empty() && !cluster_.execute_all(std::exchange(rows, {})))
    throw std::logic_error{"the store does not take the rows"};
}

void large_network::start_light_edge(std::size_t number) {
  auto& simulation = cluster_.simulation;
  const auto name = edge_name(number);
  const light_edge_settings settings{
      .name = name,
      .resolver = store_name(number % stores),
      .service = service_name(number),
      .prefix = {0, ip_prefix::make(parse_ip(subnet_of(number) + ".0").value(), 24), name,
                 parse_ip(rloc_of(number)).value()},
      .instances = instances_at(number),
      // The far end of each connection that begins here, and of each that ends here.
      .needed_hosts =
          [this] {
            std::vector<ip_address> out(is_busy_ ? 2 * brief_connections : 0);
            std::ranges::generate(out, [this] { return any_host(); });
            return out;
          },
      .arriving_host =
          [this] { return is_busy_ && dice_.below(region) == 0 ? std::optional{any_host()} : std::nullopt; },
      .transport = simulation.node(name)};
  const auto client = cluster_.start_store_client(settings.transport);
  settings.transport.directory->add(actors::edge_names::vnf_host(name),
                                    simulation.own(simulation.system().spawn<light_edge>(settings, client)));
}

/// One that does not talk.
ip_address large_network::any_host() {
  constexpr auto between_talkers = hosts_per_edge / talkers;
  const auto nth = dice_.below(talkers) * between_talkers + 1 + dice_.below(between_talkers - 1);
  return parse_ip(address_of(dice_.below(size_.edges) + size_.edges * nth)).value();
}

void large_network::begin_connection(std::size_t edge, bool is_brief) {
  const auto client = edge * talkers + dice_.below(talkers);
  const auto server = (client + 1 + dice_.below(users_.hosts.size() - 1)) % users_.hosts.size();
  connection made{.client = client, .server = server, .service = service_name(edge), .is_brief = is_brief};
  made.tuple.protocol = ip_protocol::tcp;
  made.tuple.source = parse_ip(users_.hosts[client].address).value();
  made.tuple.destination = parse_ip(users_.hosts[server].address).value();
  made.tuple.source_port = static_cast<std::uint16_t>(1024 + users_.connections.size());
  made.tuple.destination_port = static_cast<std::uint16_t>(first_service_port + edge);
  users_.connections.push_back(std::move(made));
}

void large_network::roam() {
  auto& host = users_.hosts[dice_.below(users_.hosts.size())];
  host.edge = edge_name(dice_.below(size_.real_edges));
  spdlog::debug("{} ms: {} roams to {}", cluster_.now().count(), host.address, host.edge);
  users_.announce(host);
}

void large_network::live(std::chrono::seconds span) {
  for (auto second = 0s; second < span; ++second) {
    const bool is_all_up = std::ranges::all_of(cluster_.machines, [](const auto& each) { return !!each.second.top; });
    for (std::size_t edge = 0; edge < size_.real_edges; ++edge) {
      for (std::size_t i = 0; i < brief_connections; ++i)
        begin_connection(edge, true);
      if (edge % region == 0 && is_all_up)
        roam();
    }
    for (auto passed = 0ms; passed < 1s; passed += talk_period) {
      for (auto& each : users_.connections)
        if (std::ranges::any_of(each.instances, users_.is_lost))
          each.is_excused_until = cluster_.now() + talk_period;
      users_.talk();
      cluster_.pass(talk_period);
    }
  }
}

void large_network::suffer_failures() {
  auto moved = model::decode<model::vnf_instance>(
                   cluster_.execute(store::get_op{store::table::instances, instances_at(1).back().name})
                       .value()
                       .found.value()
                       .value)
                   .value();
  moved.next_node = edge_name(2);
  (void)cluster_.execute(store::put_op{store::table::instances, moved.name, model::encode(moved), 0}).value();
  const auto dead = instances_at(3).front();
  lost_.insert(dead.name);
  cluster_.machines.at(dead.node).functions->running.at(dead.name).is_dead = true;
  live(5s);
  if (!cluster_.machines.at(moved.next_node).functions->alive(moved.name))
    users_.wrongs.push_back(moved.name + " has not moved");

  for (const auto& instance : instances_at(4))
    lost_.insert(instance.name);
  for (const auto& [node, span] : {std::pair{edge_name(4), 1s}, {store_name(dice_.below(stores)), 8s}}) {
    spdlog::debug("{} ms: {} is killed", cluster_.now().count(), node);
    cluster_.kill(node);
    live(span);
    cluster_.start(node);
    live(5s);
  }
  for (auto passed = 0ms; passed < 3s; passed += talk_period) { // the last ones end
    users_.talk();
    cluster_.pass(talk_period);
  }
}

void large_network::rest(std::chrono::seconds span) {
  is_busy_ = false;
  for (auto& each : users_.connections)
    each.is = std::max(each.is, connection::phase::closing);
  users_.talk();
  cluster_.pass(span);
}

std::vector<std::string> large_network::findings() const {
  auto out = users_.wrongs;
  for (const auto& each : users_.connections)
    if (each.is != connection::phase::over && cluster_.now() - each.answered > 2s)
      out.push_back("no answer comes on " + to_string(each.tuple));
  out.resize(std::min<std::size_t>(out.size(), 10));
  return out;
}

std::size_t large_network::end_and_weigh(const std::string& node) {
  auto& machine = cluster_.machines.at(node);
  const auto before = heap_in_use();
  cluster_.kill(node);
  machine.eids = {};
  return before - std::min(before, heap_in_use());
}

} // namespace glocal::edges
