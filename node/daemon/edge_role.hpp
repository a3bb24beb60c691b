#pragma once
// The role `edge` of a node: DPDK and the lcores, the VNF drivers, and the actors that control them.
//
// Invariants: the switch, the VNF instances and the shared state outlive every restart of the actors. The lock that
// keeps a second process away is taken first and released last.
// Threading: set up and closed by one thread; each factory runs in its supervisor.

#include "actors/lisp/split_port.hpp"
#include "base/os/descriptor.hpp"
#include "dataplane/dpdk/lcores.hpp"
#include "node/api/packet_trace.hpp"
#include "node/daemon/edge_offload.hpp"
#include "node/daemon/node_context.hpp"
#include "node/drivers/kernel_links.hpp"
#include "node/roles/edge_actors.hpp"
#include "node/telemetry/lasting_drops.hpp"
#include "node/telemetry/status.hpp"

#include <optional>

namespace glocal::actors {
class edge_meters;
class edge_usage;
} // namespace glocal::actors

namespace glocal::node {

struct api_handlers;
class edge_routers;
class host_filter;
class set_followers;
class vnf_drivers;

/// What the machine's kernel is to get nothing from: the VLANs of the edge's attachments and underlay ports on kernel
/// devices. An underlay port on the management network's own VLAN is left out, as no subscriber's frame arrives there.
[[nodiscard]] std::set<device_vlan> links_to_filter(const node_config& self);

class edge_role {
public:
  /// REQUIRES: `node` outlives the actors.
  explicit edge_role(const node_context& node) : node_{node} {}

  /// Makes sure that no other process runs this edge, and adopts the VNF instances that the last one left. From now on
  /// the calling thread, and all that it starts, keep off the processors that the lcores will be pinned to.
  /// @error for the operator.
  [[nodiscard]] expected<void, std::string> take_over();
  /// Starts DPDK and the lcores. REQUIRES: take_over() succeeded. @error for the operator.
  /// @param certificate the node's, or null.
  [[nodiscard]] expected<void, std::string> open(std::shared_ptr<realtime_threads> realtime,
                                                 std::shared_ptr<const runtime::tls_context> certificate);
  /// Keeps the traffic of the edge's interfaces from the machine's kernel, from now on and also after close().
  /// REQUIRES: take_over() succeeded, and the machine has the node's control address. @error for the operator.
  [[nodiscard]] expected<void, std::string> protect_host();
  /// Prepares to read sets. REQUIRES: open() succeeded, and the node has its transport.
  void open_sets(caf::actor_system& system);
  /// The xTR uses the Map-Server's port. Without one it opens its own when it first needs it.
  void share_lisp_port(const lisp::split_port& port) { lisp_port_ = port; }
  /// The cache and the supervisor "edge/NAME", for a rest-for-one supervisor that is restarted with the store client.
  [[nodiscard]] child_list children();

  /// Adds up the lcores' counters. Thread-safe.
  void sample() const;
  void add_status(status_sources& to) const;
  void add_trace(packet_trace_sources& to) const;
  /// GET vnf/logs?instance=NAME, and what the routing daemons know.
  void add_api(api_handlers& to) const;

  /// Whether close() stops the VNF instances, routing daemons and offloaded flows, or leaves them to the next process.
  void stop_instances_at_close(bool stops) noexcept { stops_instances_ = stops; }
  /// Stops the lcores, then the instances. REQUIRES: the actors have ended, and their system is still there.
  void close();

private:
  void reserve_processors();
  [[nodiscard]] store::lease_id lease() const;
  [[nodiscard]] caf::actor start_xtr(caf::local_actor& parent);

  const node_context& node_;
  descriptor lock_;
  std::vector<unsigned> lcore_cpus_;
  std::unique_ptr<dataplane::eal> environment_;
  std::shared_ptr<host_filter> filter_;
  std::shared_ptr<vnf_drivers> drivers_;
  std::shared_ptr<dataplane::drop_log> drops_;
  const std::shared_ptr<lasting_drops> lasting_drops_ = std::make_shared<lasting_drops>();
  std::shared_ptr<edge_routers> routers_;
  /// Its threads call the store client, so close() ends them while the actor system is there.
  std::shared_ptr<set_followers> sets_;
  /// The same. Null if the edge has only borders.
  std::shared_ptr<actors::edge_meters> meters_;
  std::shared_ptr<actors::edge_usage> usage_;
  bool stops_instances_ = true;
  std::optional<edge_memory> kept_;
  edge_offload offload_;
  std::unique_ptr<dataplane::lcores> lcores_;
  std::optional<lisp::split_port> lisp_port_;
};

} // namespace glocal::node
