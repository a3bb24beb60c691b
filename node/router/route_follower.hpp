#pragma once
// Follows what the daemons of one attachment have learnt, and passes it on: offers to the cluster, and next hops for
// the switch.
//
// Threading: one thread at a time.

#include "actors/edge/shared/edge_offers.hpp"
#include "dataplane/southbound/eid_table.hpp"
#include "node/router/delegation_book.hpp"
#include "node/router/dhcp_watch.hpp"
#include "node/router/leases.hpp"
#include "node/router/router_plan.hpp"

namespace glocal::node {

class route_follower {
public:
  /// REQUIRES: the plan outlives it. @error for the operator.
  [[nodiscard]] static expected<route_follower, std::string> open(const router_plan& plan, const routed_attachment& on);

  /// @param has_changed any of the kernel's tables, since the last call.
  void follow(kernel_routes& kernel, bool has_changed, actors::edge_offers& offers);
  [[nodiscard]] dataplane::port_id port() const noexcept { return on_->port; }
  /// For port_config::next_hops; another pointer after each change.
  [[nodiscard]] const std::shared_ptr<const dataplane::eid_table>& next_hops() const noexcept { return next_hops_; }
  /// For the caller to connect with the store. Null without a DHCPv6 relay.
  [[nodiscard]] delegation_book* delegations() noexcept { return book_ ? &*book_ : nullptr; }
  /// Those of the attachment's prefixes that the relay has passed since the last call.
  [[nodiscard]] std::vector<dhcp_lease> take_leases() { return std::exchange(leases_, {}); }

private:
  route_follower(const router_plan& plan, const routed_attachment& on) : plan_{&plan}, on_{&on} {}
  void follow_relay(kernel_routes& kernel);
  void use(std::vector<learnt_route> exceptions);

  const router_plan* plan_;
  const routed_attachment* on_;
  std::optional<dhcp_watch> relay_;
  lease_reader lease_reader_;
  std::vector<dhcp_lease> leases_;
  delegation_reader delegations_;
  std::optional<delegation_book> book_;
  bool is_outdated_ = true;
  std::chrono::steady_clock::time_point next_reading_;
  std::vector<learnt_route> exceptions_;
  std::shared_ptr<const dataplane::eid_table> next_hops_;
};

} // namespace glocal::node
