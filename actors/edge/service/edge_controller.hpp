#pragma once
// Keeps one edge a citizen of the cluster: its lease, its EID mappings, and the modules of its tenants' services.
//
// Everything the edge publishes hangs on one lease that is renewed as one (docs/design.md, "Leases"). When the lease
// was lost all of it is published again. Service modules and rules go from one whole catalogue to the next; the MANO
// need not be there for an edge to start. A service that was removed keeps a module, without rules, for as long as the
// store has a path of it: its flows go on, and their rows need somebody. The catalogue of a new store is empty until a
// MANO has begun it with the cluster file's services. Until then the edge presumes those of its own file: "no services"
// would let their flows pass without their chains. For the same reason it keeps those that the store has lost.
//
// In a small cluster each service has a module from the start, so that it decides without the store what it may. In a
// large one the switch agent says which modules are needed.

#include "actors/catalogue/service_memory.hpp"
#include "actors/edge/service/chain_classes.hpp"
#include "actors/edge/service/former_leases.hpp"
#include "actors/edge/shared/decision_log.hpp"
#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/left_rows.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/client/paced_calls.hpp"
#include "actors/store/shared/names.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"
#include "runtime/transport/transport.hpp"
#include "store/api/own_lease.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

/// An edge's EIDs are forgotten when it has not renewed them for so long.
inline constexpr std::chrono::milliseconds eid_ttl = std::chrono::hours{1};

/// What the rows of a process's prefixes hang on. @param lease that of the process.
[[nodiscard]] inline store::lease_id eid_lease_of(const std::string& node, store::lease_id lease) {
  return store::node_lease(node, store::lease_use::eids, lease);
}

/// What the rows of a process's flows hang on, where other edges may take them over. @param lease that of the process.
[[nodiscard]] inline store::lease_id flow_lease_of(const std::string& node, store::lease_id lease) {
  return store::node_lease(node, store::lease_use::flows, lease);
}

struct edge_controller_settings {
  std::string node;
  store::lease_id lease = 0;
  std::chrono::milliseconds lease_ttl{10'000};
  /// Not 0 where other edges may take over this one's flows: their rows then hang on flow_lease_of(), which outlives
  /// the process by at least so long.
  std::chrono::milliseconds flows_outlive{0};
  /// As of former_leases. Empty where the rows that a former process has left may still be another edge's to take.
  std::filesystem::path leases_file;
  std::chrono::nanoseconds idle_timeout{0};
  /// As of service_module_settings.
  std::chrono::milliseconds decision_deadline{2000};
  std::size_t flow_capacity = 0;
  /// The EIDs attached here, and where hosts are that appear here.
  std::vector<model::eid_mapping> mappings;
  ip_address rloc;
  /// Of the cluster file.
  std::vector<model::service> presumed_services;
  /// As of service_memory.
  std::filesystem::path services_file;
  /// As of service_module_settings.
  runtime::transport transport;

  /// Those of its attachments. It has nothing of other tenants' services.
  std::set<model::tenant_id> tenants{0};
  /// So many services have a module whether or not they have flows, while the edge holds all paths.
  std::size_t most_modules_ahead = 256;
  /// One of its attachments leads to other networks.
  bool is_border = false;

  // The node's, which outlive the actor, and which its modules get. None is null.
  std::shared_ptr<trace_book> traces = std::make_shared<trace_book>();
  std::shared_ptr<edge_sets> sets = std::make_shared<edge_sets>();
  std::shared_ptr<decision_log> decisions = std::make_shared<decision_log>();
  std::shared_ptr<actors::left_rows> left_rows = std::make_shared<actors::left_rows>();
  /// Filled by the controller, between its other work.
  std::shared_ptr<flow_reserve> reserve = std::make_shared<flow_reserve>(0);
};

class edge_controller : public runtime::observed_actor {
public:
  /// @param supervisor starts and stops the service modules.
  edge_controller(caf::actor_config& config, edge_controller_settings settings, caf::actor supervisor,
                  caf::actor store_client, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct lasting_lease {
    store::lease_id id = 0;
    std::chrono::milliseconds ttl = eid_ttl;
    /// Last; none while it is not held.
    std::optional<std::chrono::steady_clock::time_point> renewed{};
  };

  void fill_reserve();
  void grant_lease();
  void renew_lease();
  void keep_eids();
  void keep(lasting_lease& lease);
  void lose_mappings();
  void publish_mappings();
  void tell_lease_regained();
  void welcome(const visitor_news& host);

  void follow_catalogue();
  void look_for_acceptance();
  void follow_path(const state_event& event);
  void follow_need(const module_needed& news);
  [[nodiscard]] bool is_presumed(const model::service& of_file) const;
  [[nodiscard]] std::map<std::string, model::service> wanted_services() const;
  void mark_stale();
  void reconcile();
  void start_module(const std::string& name, const service_binding& binding);
  void stop_module(const std::string& name);
  void bind();

  const edge_controller_settings settings_;
  const caf::actor supervisor_, store_client_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  state_client state_{*this, directory_->find(store_cache_name)};
  /// Rows of mappings: a lane for each attachment's visitors, and one for what is attached.
  paced_calls paced_{store_, [this] { return clock().now(); }};

  /// By key: of what is attached. And those that the store may lack.
  std::map<std::string, model::eid_mapping> mappings_;
  std::set<std::string> unpublished_;
  /// Calls with some of them that have no answer yet.
  std::size_t publishing_ = 0;
  bool lease_held_ = false, is_reconciled_ = false;
  /// Of what is attached: this process's, as the next may have other attachments. Of visitors: the edge's.
  lasting_lease eid_lease_, visitor_lease_, flow_lease_;
  former_leases former_leases_{settings_.leases_file, flow_lease_.id};
  /// Of the process's lease, since the flows have theirs. After a lease's time they are taken over.
  int renewals_ = 0;
  /// Keys of visitors' rows that are on their way to the store.
  std::set<std::string> welcoming_;
  /// Times the lease ran out.
  std::uint64_t leases_lost_ = 0;
  service_memory memory_{settings_.services_file};
  bool is_looking_for_acceptance_ = false, has_raised_alarm_ = false;
  /// Classes that rewrite, as the agent is told.
  std::set<std::string> rewriting_;
  std::vector<nat_class> nats_;
  bypass_terms bypass_;
  /// By service, of those that have any: its paths and their tenants.
  std::map<std::string, std::map<model::path_id, model::tenant_id>> paths_;
  std::map<model::path_id, std::string> service_of_;
  /// Services of this edge, by name.
  std::map<std::string, service_binding> bound_;
  /// Those whose module has to be started. They keep their rules meanwhile, or their traffic would pass.
  std::set<std::string> unstarted_;
  /// Of those with a module: what it is told of its classes.
  std::map<std::string, std::shared_ptr<chain_classes>> classes_of_;
  bool is_stale_ = false, are_paths_live_ = false, are_modules_on_demand_ = false;
  /// For modules that start.
  edges_unreachable unreachable_;
};

} // namespace glocal::actors
