#include "node/router/route_follower.hpp"

#include "actors/edge/shared/unusable_cause.hpp"
#include "base/cluster_clock.hpp"
#include "dataplane/southbound/eid_editor.hpp"
#include "node/router/learnt_routes.hpp"

#include <algorithm>

namespace glocal::node {

namespace {

/// By IP version, whether the edge has the shared addresses. @param own kernel_routes::own_addresses.
std::map<ip_family, bool> is_vrrp_master(const vrrp_config& vrrp, const std::vector<learnt_route>& own) {
  std::map<ip_family, bool> out;
  for (const auto& shared : vrrp.addresses)
    out[shared.family] |= std::ranges::any_of(own, [&](const auto& route) { return route.prefix.address == shared; });
  return out;
}

} // namespace

expected<route_follower, std::string> route_follower::open(const router_plan& plan, const routed_attachment& on) {
  route_follower out{plan, on};
  if (!on.config->dhcp_servers.empty()) {
    auto watch = dhcp_watch::open(plan.network_namespace, on.interface);
    if (!watch)
      return unexpected{watch.error()};
    out.relay_ = std::move(*watch);
  }
  if (std::ranges::count(on.config->dhcp_servers, ip_family::v6, &ip_address::family) > 0)
    out.book_.emplace(plan.tenant, on.config->prefixes);
  return out;
}

void route_follower::follow(kernel_routes& kernel, bool has_changed, actors::edge_offers& offers) {
  const auto& attachment = *on_->config;
  follow_relay(kernel);
  if (has_changed && attachment.vrrp)
    if (const auto own = kernel.read(kernel_routes::own_addresses))
      offers.set_usable(attachment.name, actors::vrrp_backup_cause, is_vrrp_master(*attachment.vrrp, *own));
  is_outdated_ |= has_changed;
  const auto began = std::chrono::steady_clock::now();
  if (!is_outdated_ || began < next_reading_)
    return;
  auto routes = kernel.read(on_->table);
  if (!routes)
    return;
  is_outdated_ = false;
  drop_unusable_routes(*routes, attachment, plan_->own);
  use(next_hop_exceptions(*routes, attachment));
  auto offered = offered_routes(*routes, attachment);
  offers.set_usable(attachment.name, "BGP brings more routes than can be offered",
                    !leaves_subscribers_out(*routes, offered, attachment));
  offers.offer(attachment.name, std::move(offered));
  // A full table changes all the time, and gets a fifth of a processor.
  next_reading_ = began + 5 * (std::chrono::steady_clock::now() - began);
}

void route_follower::follow_relay(kernel_routes& kernel) {
  if (!relay_)
    return;
  const auto now = std::chrono::floor<std::chrono::milliseconds>(cluster_clock::now());
  const auto& attachment = *on_->config;
  relay_->take([&](byte_view frame, bool is_from_relay) {
    if (book_)
      for (const auto& seen : delegations_.read(read_dhcp6(frame, is_from_relay)))
        book_->note(seen, now);
    if (!is_from_relay)
      return lease_reader_.note_request(frame);
    for (auto& lease : lease_reader_.read(frame, attachment.name))
      if (std::ranges::any_of(attachment.prefixes, [&](const auto& pool) { return pool.contains(lease.address); }))
        leases_.push_back(std::move(lease));
  });
  if (!book_)
    return;
  for (const auto& changed : book_->take_routes(std::chrono::floor<std::chrono::milliseconds>(cluster_clock::passed())))
    kernel.lease(on_->table, changed.route, relay_->interface(), changed.lifetime);
}

void route_follower::use(std::vector<learnt_route> exceptions) {
  if (exceptions == exceptions_)
    return;
  exceptions_ = std::move(exceptions);
  dataplane::eid_editor table;
  for (const auto& [prefix, next_hop] : exceptions_)
    (void)table.set({0, prefix, dataplane::no_port, next_hop}); // refuses a next hop that is no unicast address
  next_hops_ = exceptions_.empty() ? nullptr : table.table();
}

} // namespace glocal::node
