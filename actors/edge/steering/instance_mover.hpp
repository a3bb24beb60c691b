#pragma once
// Asks the central MANO to move this edge's instances closer to the flows that cross them (relocation.hpp).
//
// Where flows come from and go to is global state: once a second it reads a page of table `flows`, the next one each
// time; a table that is less than a page, seldom. Only instances that the MANO made for their class's scale are moved;
// an operator's stay where they were put. The request is a row of its own (actors/model/move_request.hpp).
//
// State: watched, from when the edge first has such an instance; rebuilt after a restart.

#include "actors/edge/steering/relocation.hpp"
#include "actors/model/model.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/observed.hpp"

#include <map>
#include <string>

namespace glocal::actors {

struct instance_mover_settings {
  std::string node;
  relocation_pace pace{};
};

class instance_mover : public runtime::observed_actor {
public:
  instance_mover(caf::actor_config& config, instance_mover_settings settings, caf::actor store_client,
                 caf::actor cache);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct known_instance {
    model::vnf_instance row;
    store::revision version = 0;
    relocation place;
  };

  void follow_instance(const state_event& event);
  void watch_flows();
  void look();
  [[nodiscard]] bool would_gather_class(const model::vnf_instance& row, std::string_view to) const;
  [[nodiscard]] bool knows_all_of(const std::string& vnf_class);
  void read_flows();
  void see(const model::flow_record& flow);
  /// Empty when nobody is known to have it.
  [[nodiscard]] std::string edge_of(model::tenant_id tenant, const ip_address& address) const;
  void ask(const std::string& name, known_instance& about, policy::edge_id to);

  const instance_mover_settings settings_;
  actor_store store_;
  state_client state_;
  /// Where the edge pulls instances on demand: the classes of which one is to move, and whether all are there.
  std::map<std::string, bool> read_classes_;
  bool watches_flows_ = false;
  std::map<std::string, known_instance> instances_;
  std::map<model::path_id, model::service_path> paths_;
  /// By key of the mapping, its edge.
  std::map<std::string, std::string> homes_;
  policy::delay_table delays_;
  std::string continuation_;
  /// Looks that read no flows.
  unsigned rests_ = 0;
  std::uint64_t flows_seen_ = 0, asked_ = 0;
};

} // namespace glocal::actors
