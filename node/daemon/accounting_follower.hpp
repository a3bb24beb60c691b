#pragma once
// An edge's side of RADIUS accounting (actors/radius/edge_messages.hpp). It says when the edge has a change, so that
// the gateway can be answered. And while the store lacks the change of a holder, it ends the former's flows, and keeps
// the address from beginning any under the former's sets.
//
// State: after a restart the nodes that take accounting tell it again within a second.

#include "actors/radius/new_holders.hpp"
#include "actors/sets/store_work.hpp"
#include "node/sets/set_followers.hpp"
#include "runtime/actor/directory.hpp"

namespace glocal::node {

class accounting_follower : public runtime::observed_actor {
public:
  accounting_follower(caf::actor_config& config, std::string node, std::weak_ptr<const set_followers> followers,
                      std::shared_ptr<actors::edge_sets> sets, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  [[nodiscard]] caf::result<runtime::wire_message> answer(const std::string& from, const runtime::wire_message& asked);
  /// Gives the switch the addresses that are held, if they have changed.
  void hold();
  void end_flows_of(const actors::radius::new_holders::addresses_by_tenant& addresses);

  const std::string node_;
  const std::weak_ptr<const set_followers> followers_;
  const std::shared_ptr<actors::edge_sets> sets_;
  const std::shared_ptr<runtime::directory> directory_;
  actors::radius::new_holders holders_{*sets_};
  actors::radius::new_holders::addresses_by_tenant held_;
  actors::store_work awaiting_{*this}, building_{*this};
  bool is_reviewing_ = false;
};

} // namespace glocal::node
