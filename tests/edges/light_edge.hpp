#pragma once
// Stands for an edge that a simulation has no room for. It writes the rows that an edge writes, subscribes to what one
// subscribes to, and answers the MANO. It has no switch, and keeps nothing that it hears.

#include "actors/model/model.hpp"
#include "actors/state/resolver_protocol.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/observed.hpp"

#include <functional>

namespace glocal::edges {

struct light_edge_settings {
  std::string name, resolver, service;
  model::eid_mapping prefix;
  std::vector<model::vnf_instance> instances;
  /// Those that it looks up in a second, and one that roams here in that second, if any.
  std::function<std::vector<ip_address>()> needed_hosts;
  std::function<std::optional<ip_address>()> arriving_host;
  runtime::transport transport;
};

class light_edge final : public runtime::observed_actor {
public:
  light_edge(caf::actor_config& config, light_edge_settings settings, caf::actor store_client);

  caf::behavior make_behavior() override;

private:
  void tick();
  void publish();
  void subscribe_anew();
  void subscribe(actors::topic wanted);
  void ask();

  const light_edge_settings settings_;
  actors::actor_store store_;
  const store::lease_id lease_;
  std::uint64_t ticks_ = 0;
  /// The next one. Session 0: the last has failed.
  actors::resolver_request request_;
  std::uint64_t sessions_ = 0, subscriptions_ = 0, unanswered_ = 0;
};

} // namespace glocal::edges
