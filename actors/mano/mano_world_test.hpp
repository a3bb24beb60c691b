#pragma once
// The central MANO against a real store (one node, in memory), digests, and whole edges whose switches only record what
// they are told and whose instances exist by being asked for. Virtual time, one message at a time.

#include "actors/edge/steering/path_keeper.hpp"
#include "actors/edge/tests/edge_world_test.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace glocal::actors::testing {

/// An edge with all its actors but service modules' traffic.
struct mano_edge {
  runtime::transport at;
  caf::actor client, supervisor;
  recorded_switch fast_path;
  std::shared_ptr<imagined_driver> driver = std::make_shared<imagined_driver>();
  /// Of the VNF host alone.
  vnf_host_settings of_host;
  std::shared_ptr<path_tags> tags = of_host.tags;
};

struct mano_world {
  explicit mano_world(const std::vector<std::string>& edge_names = {"dc1", "dc2"}, bool checks_functions = false) {
    store_node_settings node_settings;
    node_settings.ring = ring;
    node_settings.config_register = process_register::factory(std::make_shared<process_register::values>());
    const auto node = simulation.own(
        simulation.system().spawn<store_node>(node_settings, s1, memory_disks{}.storage(ring->slot_count())));
    s1.directory->add(std::string{store_node_name}, node);
    s1_client = make_client(s1);
    digest_settings digests;
    digests.ring = ring;
    digests.node = "s1";
    simulation.own(simulation.system().spawn<digest_actor>(digests, s1_client));
    for (const auto& name : edge_names)
      add_edge(name, checks_functions);
    pass(1s);
  }

  /// 172.16.N.2 for the Nth edge.
  [[nodiscard]] static ip_address rloc_of(std::size_t number) { return ip_address::v4(0xac100002u | number << 8); }

  void add_edge(const std::string& name, bool checks_functions) {
    auto& edge = edges[name];
    edge.at = simulation.node(name);
    edge.client = make_client(edge.at);
    edge.fast_path.has_device = [&edge](const std::string& device) { return edge.driver->has_device(device); };
    const auto rloc = rloc_of(edges.size());
    const store::lease_id lease = 100 + edges.size();
    edge.at.directory->add(std::string{store_cache_name},
                           simulation.own(simulation.system().spawn<state_cache>(
                               state_cache_settings{.transport = edge.at}, edge.client)));
    std::vector<runtime::child_spec> children;
    const auto add = [&](const std::string& child, std::function<caf::actor(caf::local_actor&, caf::actor)> start) {
      runtime::child_spec spec;
      spec.name = spec.registered_as = child;
      spec.start = [start = std::move(start)](caf::local_actor& parent) {
        return start(parent, caf::actor_cast<caf::actor>(&parent));
      };
      children.push_back(std::move(spec));
    };
    add(edge_names::switch_agent(name), [&edge, name](caf::local_actor& parent, const caf::actor&) {
      switch_agent_settings settings;
      settings.node = name;
      return parent.spawn<switch_agent>(settings, edge.fast_path, edge.client, edge.at.directory);
    });
    add(edge_names::controller(name), [&edge, name, lease](caf::local_actor& parent, const caf::actor& supervisor) {
      edge_controller_settings settings;
      settings.node = name;
      settings.lease = lease;
      return parent.spawn<edge_controller>(settings, supervisor, edge.client, edge.at.directory);
    });
    add(edge_names::path_keeper(name), [&edge, name](caf::local_actor& parent, const caf::actor&) {
      path_keeper_settings settings;
      settings.node = name;
      return parent.spawn<path_keeper>(settings, edge.fast_path.statistics(), edge.client, edge.at.directory);
    });
    add(edge_names::vnf_host(name), [=, &edge](caf::local_actor& parent, const caf::actor& supervisor) {
      vnf_host_settings settings{edge.of_host};
      settings.node = name;
      settings.rloc = rloc;
      settings.lease = lease;
      settings.first_port = 8;
      settings.detached_driver = false;
      settings.checks_functions = checks_functions;
      return parent.spawn<vnf_host>(settings, edge.driver, edge.fast_path.statistics(), supervisor, edge.client,
                                    edge.at.directory);
    });
    edge.supervisor = simulation.own(simulation.system().spawn<runtime::supervisor>(
        "edge/" + name, runtime::supervisor_options{}, std::move(children), edge.at.directory));
  }

  caf::actor make_client(const runtime::transport& where) {
    store_client_settings settings;
    settings.ring = ring;
    auto client = simulation.own(simulation.system().spawn<store_client>(settings, where));
    where.directory->add(std::string{store_client_name}, client);
    return client;
  }

  /// As somebody else would write it.
  store::op_result execute(store::operation operation) {
    auto out = std::make_shared<store::op_result>();
    simulation.own(simulation.system().spawn<store_writer>(s1_client, std::move(operation), out));
    pass(10ms);
    return *out;
  }
  template <class T>
  [[nodiscard]] std::optional<T> read(store::table table, const std::string& key) {
    const auto found = execute(store::get_op{table, key}).found;
    return found ? model::decode<T>(found->value) : std::nullopt;
  }
  [[nodiscard]] model::vnf_instance instance(const std::string& name) {
    return read<model::vnf_instance>(store::table::instances, name).value_or(model::vnf_instance{});
  }
  void describe(const std::string& name, const std::string& value) {
    REQUIRE(
        edit_catalogue([this](store::operation operation) { return execute(std::move(operation)); }, {{name, value}}));
  }
  [[nodiscard]] std::string descriptor(const std::string& name) {
    return read_descriptor([this](store::operation operation) { return execute(std::move(operation)); }, name);
  }
  /// Changes an instance's row as the API does.
  template <class Edit>
  void edit(const std::string& name, Edit change) {
    auto row = instance(name);
    REQUIRE(row.name == name);
    change(row);
    REQUIRE(execute(store::put_op{store::table::instances, name, model::encode(row), 0}).ok());
  }
  void put_path(model::path_id id, const std::vector<std::string>& instances) {
    const model::service_path path{id, "web", instances};
    REQUIRE(execute(store::put_op{store::table::paths, model::keys::path(id), model::encode(path), 0}).ok());
  }
  /// A packet of the path comes to that edge, which has it from then on.
  void miss_path(const std::string& node, model::path_id id) {
    dataplane::packet_in miss;
    miss.reason = dataplane::packet_in_reason::path_miss;
    miss.spi = id;
    miss.hold = 1;
    auto& edge = edges.at(node);
    edge.fast_path.events.push_back(miss);
    caf::anon_send(edge.at.directory->find(edge_names::switch_agent(node)), runtime::wake_atom_v);
  }
  [[nodiscard]] std::vector<std::string> path(model::path_id id) {
    return read<model::service_path>(store::table::paths, model::keys::path(id))
        .value_or(model::service_path{})
        .instances;
  }
  [[nodiscard]] std::vector<std::string> candidates(const std::string& vnf_class) {
    std::vector<std::string> out;
    const auto digest = read<model::class_digest>(store::table::digests, model::keys::digest(vnf_class));
    for (const auto& each : digest.value_or(model::class_digest{}).candidates)
      out.push_back(each.instance);
    std::sort(out.begin(), out.end());
    return out;
  }

  /// Another MANO, on a node of its own.
  caf::actor add_mano(const std::string& node, mano_settings settings) {
    const auto [at, fresh] = manos.try_emplace(node);
    if (fresh) {
      at->second = simulation.node(node);
      make_client(at->second);
    }
    settings.lease = ++last_lease;
    return simulation.own(simulation.system().spawn<mano_actor>(std::move(settings), at->second,
                                                                at->second.directory->find(store_client_name)));
  }

  void pass(std::chrono::milliseconds span) {
    simulation.run();
    simulation.advance(span);
  }

  /// What an actor says of itself under `key`.
  [[nodiscard]] std::string said(const caf::actor& who, const std::string& key) {
    simulation.observatory().refresh(0ms);
    simulation.run();
    for (const auto& record : simulation.observatory().snapshot())
      if (record.id == who.id())
        for (const auto& [name, value] : record.state)
          if (name == key)
            return to_string(value);
    return {};
  }

  runtime::simulation simulation;
  runtime::transport s1 = simulation.node("s1");
  std::shared_ptr<const store::hash_ring> ring =
      std::make_shared<const store::hash_ring>(*store::hash_ring::make({{"s1"}}, 16));
  caf::actor s1_client;
  std::map<std::string, mano_edge> edges;
  std::map<std::string, runtime::transport> manos;
  store::lease_id last_lease = 900;
};

} // namespace glocal::actors::testing
