#pragma once
// Drives an edge's routing daemons (node/router/edge_routers.hpp), gives the switch agent their next hops, and the
// store their leases.
//
// Threading: it starts processes and waits for BIRD, so it has a thread of its own. A restart loses only the leases
// that the store lacks.

#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/shared/names.hpp"
#include "node/router/edge_routers.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

namespace glocal::node {

class router_actor : public runtime::observed_actor {
public:
  [[nodiscard]] static std::string name_at(const std::string& node) { return "edge/" + node + "/router"; }

  router_actor(caf::actor_config& config, std::string node, std::shared_ptr<edge_routers> routers,
               std::shared_ptr<actors::edge_offers> offers, caf::actor store_client,
               std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void step();
  void tell_next_hops();
  void follow_nats();
  void watch_delegations();
  void publish_delegations();
  void note_leases();
  void publish_leases();

  const std::string node_;
  const std::shared_ptr<edge_routers> routers_;
  const std::shared_ptr<actors::edge_offers> offers_;
  const std::shared_ptr<runtime::directory> directory_;
  actors::actor_store store_;
  actors::state_client state_{*this, directory_->find(actors::store_cache_name)};
  std::vector<delegation_book*> books_;
  /// Those with a call under way: a second one could overtake it.
  std::set<const delegation_book*> writing_;
  /// The rows that the store lacks, by key; and whether a call is under way.
  std::map<std::string, std::string> leases_;
  bool is_writing_leases_ = false;
  /// The switch agent that was told, and what.
  caf::actor_id agent_ = 0;
  std::map<dataplane::port_id, std::shared_ptr<const dataplane::eid_table>> told_;
  std::string problem_;
};

} // namespace glocal::node
