#pragma once
// The actors of one edge, as its cluster file wants them: the same on a running node and in a replay.

#include "actors/edge/shared/edge_shared_state.hpp"
#include "actors/edge/vnf/vnf_host.hpp"
#include "dataplane/southbound/southbound.hpp"
#include "dataplane/switch/tables/switch_config.hpp"
#include "node/roles/edge_ports.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/supervisor.hpp"
#include "runtime/transport/transport.hpp"
#include "store/api/types.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

namespace glocal::node {

struct edge_surroundings {
  /// Both outlive the actors, as does `fast_path`.
  const cluster_config& config;
  const node_config& self;
  dataplane::southbound& fast_path;
  edge_ports ports;
  std::shared_ptr<actors::vnf_driver> driver;
  /// All that the edge publishes hangs on it.
  store::lease_id lease = 0;
  /// The node's store client, asked for when an actor is made: it may have been restarted.
  std::function<caf::actor()> client;
  /// The same without the cache that may be in front of it.
  std::function<caf::actor()> uncached_client;
  std::shared_ptr<runtime::directory> directory;
  actors::edge_shared_state shared;
  /// Where the cluster secret is kept. Empty where the switch has one of its own for good.
  std::filesystem::path secret_file{};
  /// As of actors::service_memory.
  std::filesystem::path services_file{};
  /// As of actors::former_leases.
  std::filesystem::path leases_file{};
  /// Off where nothing blocks and time is virtual.
  bool has_threads = true;
  /// Off where functions and the other edges' switches are imagined.
  bool checks_functions = true;
  /// To the active MANO, for services that it decides.
  runtime::transport transport{};
  /// Whether the device of a port has a link, as far as that is known. Any thread may call it.
  std::function<bool(const dataplane::port_config&)> has_carrier = [](const dataplane::port_config&) { return true; };
};

/// Children for the supervisor "edge/NAME", in the order of their start.
[[nodiscard]] std::vector<runtime::child_spec> edge_children(edge_surroundings in);

/// Bounds and clocks of the edge's switch.
[[nodiscard]] dataplane::switch_config switch_tables_of(const cluster_config& config);

} // namespace glocal::node
