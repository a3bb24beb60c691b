#include "actors/edge/agent/route_programmer.hpp"

#include "actors/model/codec.hpp"
#include "base/log.hpp"

#include <algorithm>

namespace glocal::actors {

using namespace dataplane;

route_programmer::route_programmer(const agent_context& context, command_queue& commands, row_corrector& corrector)
    : context_{context}, commands_{commands}, corrector_{corrector},
      eids_{context.settings.node, context.settings.attachments, context.settings.places} {}

void route_programmer::refresh() {
  if (commands_.is_full()) // whole tables would pile up; this is called again as room is made
    return;
  // A part of the mappings is worse than old ones: what is for the others would take shorter prefixes.
  if (!mappings_live_ && context_.southbound.has_mappings())
    return;
  if (auto changed = eids_.changed_rlocs())
    commands_.submit(set_known_rlocs{std::move(changed)});
  if (auto changed = eids_.changed_routes()) {
    routes_ = changed;
    commands_.submit(set_mappings{std::move(changed)});
    release_found();
  }
}

void route_programmer::follow_offers() {
  const auto& offers = *context_.settings.offers;
  eids_.set_own(own_locators_of(context_.settings.attachments, offers.attachments(), offers.standing()));
  eids_.set_silent(offers.silent_edges());
  context_.refresh_soon();
}

const eid_route* route_programmer::route_of(const packet_in& packet) const {
  return routes_ ? chosen(routes_->lookup(packet.tenant, packet.tuple.destination), packet.tuple) : nullptr;
}

std::string route_programmer::egress_of(const packet_in& packet) const {
  const auto* route = route_of(packet);
  return route != nullptr ? eids_.edge_of(*route) : std::string{};
}

void route_programmer::trust_edges(std::set<ip_address> rlocs) {
  rlocs.insert(context_.settings.trusted_rlocs.begin(), context_.settings.trusted_rlocs.end());
  eids_.trust(std::move(rlocs));
}

void route_programmer::follow_mapping(const store::watch_event& event) {
  using kind = store::watch_event::kind;
  if (event.what == kind::live) {
    mappings_live_ = true;
  } else if (event.what == kind::erase) {
    eids_.erase(event.entry.key);
    corrector_.follow_erased_mapping(event.entry.key);
  } else if (event.what != kind::put) {
    return;
  } else if (const auto mapping = model::decode<model::eid_mapping>(event.entry.value);
             !mapping || !eids_.put(event.entry.key, *mapping, event.entry.version)) {
    spdlog::error("table mappings: ignoring key '{}': its value is malformed, or is for another EID", event.entry.key);
  } else {
    corrector_.check(event.entry, *mapping);
  }
  context_.refresh_soon();
}

void route_programmer::welcome(const host_appeared& host) {
  const auto* known = eids_.find(host.tenant, ip_prefix::make(host.address, host.address.bits()));
  const auto where = std::ranges::find(context_.settings.attachments, host.port, &attachment_view::port);
  // The switch may have asked before it was told.
  if (where == context_.settings.attachments.end() || (known != nullptr && known->port == host.port))
    return;
  if (const auto controller = context_.directory.find(edge_names::controller(context_.settings.node)))
    context_.self.send(controller, visitor_news{host.tenant, host.address, where->name});
}

/// Nobody says when a host is switched off, and one that forges addresses would fill the memory of every edge.
void route_programmer::limit_visitors() {
  const auto& visitors = eids_.visitors();
  if (is_sending_off_ || visitors.size() <= context_.settings.most_visitors)
    return;
  const auto count = std::min(visitors.size() - context_.settings.most_visitors, store::limits::batch_operations);
  store::batch operations;
  for (auto first = visitors.begin(); operations.size() < count; ++first)
    operations.push_back(store::erase_op{store::table::mappings, first->second.key, first->second.version});
  is_sending_off_ = true;
  context_.store.execute(std::move(operations), [this](const store::batch_reply&) { is_sending_off_ = false; });
}

void route_programmer::find(const packet_in& packet) {
  const auto& destination = packet.tuple.destination;
  if (wanted_eids_.size() >= max_wanted_eids)
    wanted_eids_.erase(wanted_eids_.begin()); // its holds time out in the switch
  auto& holds = wanted_eids_[{packet.tenant, destination}];
  if (packet.hold != no_hold && holds.size() < max_waiting_per_eid)
    holds.push_back(packet.hold);
  // It may have been found while the packet was on its way here.
  release_found();
  if (const auto xtr = context_.directory.find(edge_names::xtr(context_.settings.node));
      xtr && wanted_eids_.contains({packet.tenant, destination}))
    context_.self.send(xtr, find_eid{packet.tenant, destination});
}

void route_programmer::release_found() {
  std::erase_if(wanted_eids_, [this](const auto& wanted) {
    const auto* route = routes_ ? routes_->lookup(wanted.first.first, wanted.first.second) : nullptr;
    if (route == nullptr || route->is_unknown())
      return false;
    for (const auto hold : wanted.second)
      commands_.submit(refuse{hold, refuse::verdict::again});
    return true;
  });
}

void route_programmer::give_up(const eid_absent& eids) {
  std::erase_if(wanted_eids_, [&](const auto& wanted) {
    if (wanted.first.first != eids.tenant || !eids.eids.contains(wanted.first.second))
      return false;
    for (const auto hold : wanted.second)
      commands_.submit(refuse{hold, refuse::verdict::drop, drop_reason::no_route});
    return true;
  });
}

} // namespace glocal::actors
