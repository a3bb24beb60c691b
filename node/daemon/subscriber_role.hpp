#pragma once
// What a store or MANO node does for sets and subscribers: their upkeep, the changes of records, and RADIUS accounting.
//
// Threading: it is made and opened before the actors start, and outlives them.

#include "actors/radius/backlog.hpp"
#include "actors/radius/radius_socket.hpp"
#include "node/api/set_api.hpp"
#include "node/daemon/node_context.hpp"

namespace glocal::node {

class subscriber_role {
public:
  /// REQUIRES: the node has its transport.
  subscriber_role(const node_context& node, caf::actor_system& system);

  /// @error for the operator.
  [[nodiscard]] expected<void, std::string> open();
  [[nodiscard]] child_list children() const;
  /// For the API's handlers.
  [[nodiscard]] const set_tools& tools() const noexcept { return tools_; }

private:
  [[nodiscard]] runtime::child_spec set_upkeep() const;
  [[nodiscard]] runtime::child_spec history_upkeep() const;
  [[nodiscard]] runtime::child_spec lease_keeper() const;
  [[nodiscard]] child_list accounting() const;

  const node_context& node_;
  const store_caller caller_;
  const set_tools tools_;
  /// Null at a node without `radius`.
  std::shared_ptr<const actors::radius::radius_socket> radius_socket_;
  std::shared_ptr<actors::radius::backlog> radius_backlog_;
};

} // namespace glocal::node
