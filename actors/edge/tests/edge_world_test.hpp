#pragma once
// The actors of an edge against a real store (one node, in memory) and a switch that only records what it is told.
// Virtual time, one message at a time; nothing here depends on the machine.

#include "actors/catalogue/catalogue_edits_test.hpp"
#include "actors/digests/digest_actor.hpp"
#include "actors/edge/agent/switch_agent.hpp"
#include "actors/edge/service/edge_controller.hpp"
#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/mano/mano_actor.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/state/state_cache.hpp"
#include "actors/store/client/store_client.hpp"
#include "actors/store/disk/memory_storage.hpp"
#include "actors/store/membership/process_register.hpp"
#include "actors/store/server/store_node.hpp"
#include "dataplane/wire/drop_reason.hpp"
#include "runtime/actor/supervisor.hpp"
#include "runtime/sim/simulation.hpp"
#include <catch2/catch.hpp>
#include <deque>

namespace glocal::actors::testing {

using namespace std::chrono_literals;

/// Records commands; events are put in by the test.
class recorded_switch final : public dataplane::southbound {
public:
  expected<void, dataplane::submit_error> submit(dataplane::command&& order) override {
    if (is_busy)
      return unexpected{dataplane::submit_error::busy};
    if (rejects && rejects(order))
      return unexpected{dataplane::submit_error::invalid};
    if (const auto* added = std::get_if<dataplane::add_port>(&order)) {
      if (missing_devices.contains(added->port->id))
        return unexpected{dataplane::submit_error::no_device};
      ports[added->port->id] = added->port->device;
    } else if (const auto* removed = std::get_if<dataplane::remove_port>(&order))
      ports.erase(removed->id);
    if (const auto* check = std::get_if<dataplane::send_check>(&order))
      answer(*check);
    else if (const auto* news = std::get_if<dataplane::set_detours>(&order))
      detours = news->ways;
    else if (const auto* fence = std::get_if<dataplane::barrier>(&order))
      barriers.push_back(fence->id);
    else
      orders.push_back(std::move(order));
    return {};
  }
  /// Functions and other edges answer after half a millisecond, unless the test made them deaf.
  void answer(const dataplane::send_check& check) {
    auto& counted = counters->checks[check.slot];
    counted.sent.set(check.sequence);
    if (deaf.contains(check.into) || deaf_rlocs.contains(check.rloc))
      return;
    counted.answered.set(check.sequence);
    counted.answers.add();
    const auto afar = delays.find(check.rloc);
    counted.round_trip_ns.set(afar == delays.end() ? 500'000 : 2 * static_cast<std::uint64_t>(afar->second.count()));
    if (check.into == dataplane::no_port)
      return;
    counted.packets.add(2);
    counters->ports[check.into].tx_packets.add(2);
  }
  std::size_t poll(std::span<dataplane::event> out) override {
    std::size_t count = 0;
    for (; count < out.size() && !events.empty(); ++count) {
      out[count] = events.front();
      events.pop_front();
    }
    return count;
  }
  std::size_t poll_traces(std::span<dataplane::trace_record> out) override {
    std::size_t count = 0;
    for (; count < out.size() && !traces.empty(); ++count) {
      out[count] = traces.front();
      traces.pop_front();
    }
    return count;
  }
  dataplane::port_state state_of(dataplane::port_id id) const override {
    const bool is_lost = has_device && ports.contains(id) && !has_device(ports.at(id));
    return is_lost ? dataplane::port_state::lost : dataplane::port_state::open;
  }
  void arm() override {}
  bool has_mappings() const override { return !all<dataplane::set_mappings>().empty(); }
  bool empty() const override { return events.empty() && traces.empty(); }
  const dataplane::counters& statistics() const override { return *counters; }

  template <class Order>
  [[nodiscard]] std::vector<Order> all() const {
    std::vector<Order> out;
    for (const auto& order : orders)
      if (const auto* wanted = std::get_if<Order>(&order))
        out.push_back(*wanted);
    return out;
  }

  bool is_busy = false;
  /// Commands that it finds invalid; unset: none.
  std::function<bool(const dataplane::command&)> rejects;
  std::set<dataplane::port_id> missing_devices;
  /// The device of each open port, and whether one is there; unset: none is ever lost.
  std::map<dataplane::port_id, std::string> ports;
  std::function<bool(const std::string&)> has_device;
  /// `in` arms of functions that let nothing through, and edges that do not answer.
  std::set<dataplane::port_id> deaf;
  std::set<ip_address> deaf_rlocs;
  /// One way, by RLOC; 250 us to the others.
  std::map<ip_address, std::chrono::nanoseconds> delays;
  std::vector<dataplane::detour> detours;
  /// A test answers them, if it wants VLANs to be given again.
  std::vector<std::uint64_t> barriers;
  std::vector<dataplane::command> orders;
  std::deque<dataplane::event> events;
  std::deque<dataplane::trace_record> traces;
  std::unique_ptr<dataplane::counters> counters = std::make_unique<dataplane::counters>();
};

/// Instances that exist by being asked for.
class imagined_driver final : public vnf_driver {
public:
  expected<started_vnf, std::string> start(const model::vnf_instance& instance, const model::vnf_class&) override {
    if (broken.contains(instance.name))
      return unexpected{std::string{"no such image"}};
    on_start();
    running.insert(instance.name);
    started_vnf out;
    out.in.device = out.out.device = devices[instance.name] = instance.name + "#" + std::to_string(++starts);
    return out;
  }
  std::vector<surviving_vnf> take_survivors() override { return std::exchange(survivors, {}); }
  expected<void, std::string> stop(const std::string& instance) override {
    running.erase(instance);
    return {};
  }
  /// Writes what it was given last.
  expected<std::string, std::string> run(const std::string& instance, const std::string&,
                                         const std::string& input) override {
    if (!running.contains(instance))
      return unexpected{std::string{"does not run"}};
    if (!takes_state)
      return unexpected{std::string{"no such command"}};
    return input.empty() ? states[instance] : states[instance] = input;
  }
  bool alive(const std::string& instance) const override {
    return running.contains(instance) && !dead.contains(instance);
  }
  /// As in the kernel, one that is made anew is not the one that a former port was bound to.
  [[nodiscard]] bool has_device(const std::string& device) const {
    const auto instance = device.substr(0, device.find('#'));
    return running.contains(instance) && devices.at(instance) == device;
  }

  std::set<std::string> running, broken, dead;
  std::map<std::string, std::string> states, devices;
  std::vector<surviving_vnf> survivors;
  std::function<void()> on_start = [] {};
  bool takes_state = true;
  std::size_t starts = 0;
};

/// Carries out one operation, and is done.
struct store_writer : runtime::observed_actor {
  store_writer(caf::actor_config& config, caf::actor client, store::operation op, std::shared_ptr<store::op_result> out)
      : runtime::observed_actor{config, "writer", "writer"}, store_{*this, std::move(client)}, op_{std::move(op)},
        out_{std::move(out)} {}
  caf::behavior make_behavior() override {
    store_.execute({op_}, [this](const expected<std::vector<store::op_result>, store::store_error>& done) {
      REQUIRE(done);
      *out_ = done->front();
    });
    return store_.handler();
  }
  actor_store store_;
  store::operation op_;
  std::shared_ptr<store::op_result> out_;
};

inline model::service web_service() {
  model::service out{"web", 0, 100, {{}}, {"firewall"}, policy::kind::least_loaded, model::fallback::drop};
  out.matches.back().destination_ports = {80, 80};
  return out;
}
inline const auto cookie_of_web = cookie_of(web_service());
inline const auto rloc_of_e1 = *parse_ip("172.16.1.2");
inline const auto rloc_of_dc = *parse_ip("172.16.2.2");

/// An edge "e1" and a store "s1". Instances run at "dc", which is not there: deciding needs only what is published.
struct world {
  explicit world(model::fallback on_store_loss = model::fallback::drop, std::size_t most_paths = 4096,
                 std::vector<model::eid_mapping> also_attached = {},
                 std::vector<known_edge> edges = {{"dc", {rloc_of_dc}}}) {
    web.on_store_loss = on_store_loss;

    store_node_settings node_settings;
    node_settings.ring = ring;
    node_settings.config_register = process_register::factory(std::make_shared<process_register::values>());
    const auto node = simulation.own(
        simulation.system().spawn<store_node>(node_settings, s1, memory_disks{}.storage(ring->slot_count())));
    s1.directory->add(std::string{store_node_name}, node);
    e1_client = make_client(e1);

    e1.directory->add(std::string{store_cache_name}, make_cache(e1, e1_client, std::move(edges)));

    edge_controller_settings controller;
    controller.traces = traces;
    controller.sets = sets;
    controller.reserve = reserve;
    controller.node = "e1";
    controller.tenants = {0, 7, 9};
    controller.transport = e1;
    controller.mappings = std::move(also_attached);
    controller.mappings.push_back({0, *parse_prefix("10.1.0.0/24"), "e1", rloc_of_e1});
    switch_agent_settings agent;
    agent.traces = traces;
    agent.accounts = accounts;
    agent.tags = tags;
    agent.sets = sets;
    agent.offers = offers;
    agent.node = "e1";
    agent.attachments = {{1, 0, {}, "subscribers"}, {2, 0, {}, "cafe"}};
    for (const auto& mapping : controller.mappings)
      agent.attachments.front().prefixes.push_back(mapping.eid);
    agent.most_visitors = 3;
    agent.paths_kept = 2;
    agent.most_paths = most_paths;
    for (const auto& attachment : agent.attachments) {
      auto& port = agent.ports.emplace_back();
      port.id = attachment.port;
      port.name = attachment.name;
      port.roaming = {*parse_prefix("10.0.0.0/8")};
    }
    std::vector<runtime::child_spec> children;
    const auto add = [&](const std::string& name, runtime::child_factory start) {
      runtime::child_spec spec;
      spec.name = spec.registered_as = name;
      spec.start = std::move(start);
      children.push_back(std::move(spec));
    };
    add(edge_names::switch_agent("e1"), [this, agent](caf::local_actor& parent) {
      return parent.spawn<switch_agent>(agent, fast_path, e1_client, e1.directory);
    });
    add(edge_names::controller("e1"), [this, controller](caf::local_actor& parent) mutable {
      controller.lease = lease;
      controller.presumed_services = services_of_the_file;
      return parent.spawn<edge_controller>(controller, caf::actor_cast<caf::actor>(&parent), e1_client, e1.directory);
    });
    supervisor = simulation.own(simulation.system().spawn<runtime::supervisor>("edge/e1", runtime::supervisor_options{},
                                                                               std::move(children), e1.directory));
    pass(1s);
  }

  caf::actor make_client(const runtime::transport& where) {
    store_client_settings settings;
    settings.ring = ring;
    auto client = simulation.own(simulation.system().spawn<store_client>(settings, where));
    where.directory->add(std::string{store_client_name}, client);
    return client;
  }

  caf::actor make_cache(const runtime::transport& where, const caf::actor& client, std::vector<known_edge> edges = {}) {
    return simulation.own(simulation.system().spawn<state_cache>(
        state_cache_settings{.edges = std::move(edges), .transport = where}, client));
  }
  /// Actors that start from now on find nothing cached, as in a new process.
  void empty_cache() { e1.directory->add(std::string{store_cache_name}, make_cache(e1, e1_client)); }
  [[nodiscard]] caf::actor cache() const { return e1.directory->find(store_cache_name); }

  void pass(std::chrono::milliseconds span) {
    simulation.run();
    simulation.advance(span);
  }

  /// As another node would write it.
  store::op_result execute(store::operation operation) {
    auto out = std::make_shared<store::op_result>();
    simulation.own(simulation.system().spawn<store_writer>(e1_client, std::move(operation), out));
    pass(10ms);
    return *out;
  }
  void put(store::table table, const std::string& key, const std::string& value) {
    REQUIRE(execute(store::put_op{table, key, value, 0}).ok());
  }

  /// One change of the catalogue; an empty value removes a descriptor.
  void apply(const descriptor_edits& edits, bool seeds = false) {
    REQUIRE(edit_catalogue([this](store::operation operation) { return execute(std::move(operation)); }, edits, seeds));
  }
  void describe(const std::string& name, const std::string& value) { apply({{name, value}}); }

  /// What MANO, monitors and store nodes publish before the first flow.
  void publish_service() {
    put(store::table::instances, "fw-1", model::encode(model::vnf_instance{"fw-1", "firewall", "dc", rloc_of_dc}));
    put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-1", "dc", rloc_of_dc, 0, 0}}}));
    describe(model::keys::vnf_class("firewall"), model::encode(model::vnf_class{"firewall", "netns", true, {}}));
    describe(model::keys::service("web"), model::encode(web));
    pass(1s);
    fast_path.orders.clear();
  }

  dataplane::packet_in raise(const std::string& tuple,
                             dataplane::packet_in_reason reason = dataplane::packet_in_reason::rule,
                             dataplane::trace_id trace = 0) {
    dataplane::packet_in packet;
    packet.reason = reason;
    packet.in_port = 1;
    packet.tuple = *parse_five_tuple(tuple);
    packet.rule_cookie = cookie_of(web);
    packet.hold = ++last_hold;
    packet.trace = trace;
    tell(packet);
    return packet;
  }
  void tell(const dataplane::event& news) {
    fast_path.events.push_back(news);
    caf::anon_send(e1.directory->find(edge_names::switch_agent("e1")), runtime::wake_atom_v);
    pass(10ms);
  }

  std::optional<model::flow_record> published(const std::string& tuple) {
    const auto found =
        execute(store::get_op{store::table::flows, model::keys::flow(0, *parse_five_tuple(tuple))}).found;
    return found ? model::decode<model::flow_record>(found->value) : std::nullopt;
  }

  /// Of the edge's process: the next controller has them.
  store::lease_id lease = 77;
  std::vector<model::service> services_of_the_file;
  runtime::simulation simulation;
  runtime::transport e1 = simulation.node("e1"), s1 = simulation.node("s1");
  std::shared_ptr<const store::hash_ring> ring =
      std::make_shared<const store::hash_ring>(*store::hash_ring::make({{"s1"}}, 16));
  recorded_switch fast_path;
  std::shared_ptr<trace_book> traces = std::make_shared<trace_book>();
  std::shared_ptr<path_accounts> accounts = std::make_shared<path_accounts>();
  std::shared_ptr<path_tags> tags = std::make_shared<path_tags>();
  std::shared_ptr<edge_sets> sets = std::make_shared<edge_sets>();
  std::shared_ptr<edge_offers> offers = std::make_shared<edge_offers>();
  std::shared_ptr<flow_reserve> reserve = std::make_shared<flow_reserve>(2 * flow_reserve::chunk_flows);
  model::service web = web_service();
  caf::actor e1_client, supervisor;
  dataplane::hold_id last_hold = 0;
};

/// As a row is when it was written again for a flow that runs.
inline model::flow_record resumed(model::flow_record row) {
  row.is_resumed = true;
  return row;
}

inline constexpr const char* connection = "tcp 10.1.0.7:51514 > 203.0.113.9:80";

} // namespace glocal::actors::testing
