#include "actors/edge/agent/route_programmer.hpp"

#include <algorithm>

namespace glocal::actors {

using namespace dataplane;

route_programmer::route_programmer(const agent_context& context, command_queue& commands, row_corrector& corrector)
    : context_{context}, commands_{commands}, corrector_{corrector},
      eids_{context.settings.node, context.settings.attachments, context.settings.places} {}

void route_programmer::start() {
  const auto counted = [this](auto follow) {
    return [this, follow, is_live = false](const state_event& event) mutable {
      if (event.is_change())
        (this->*follow)(event);
      else if (event.what == store::watch_event::kind::live && !std::exchange(is_live, true))
        --unanswered_;
      context_.refresh_soon();
    };
  };
  context_.state.subscribe(topic::edges(), counted(&route_programmer::follow_edge));
  context_.state.subscribe(topic::held(store::table::mappings), counted(&route_programmer::follow_mapping));
  context_.state.hold(topic::mappings_of(context_.settings.node), counted(&route_programmer::follow_mapping));
  hosts_.start();
}

void route_programmer::refresh() {
  if (commands_.is_full()) // whole tables would pile up; this is called again as room is made
    return;
  // A part of the mappings is worse than old ones: what is for the others would take shorter prefixes.
  const bool keeps_mappings = !is_live() && context_.southbound.has_mappings();
  if (keeps_mappings && !routes_)
    return;
  if (auto changed = eids_.changed_rlocs()) // at once: only probes to a known edge have the secret
    commands_.submit(set_known_rlocs{std::move(changed)});
  if (keeps_mappings && context_.state.mode().is_whole)
    return;
  const bool has_new_coverage = hosts_.take_change();
  auto changed = eids_.changed_routes();
  if (!changed && !has_new_coverage)
    return;
  if (changed)
    routes_ = std::move(changed);
  commands_.submit(set_mappings{routes_, hosts_.coverage()});
  release_found();
  for (auto& each : std::exchange(lookups_, {}))
    if (has_ends(each))
      each.done(true);
    else
      lookups_.push_back(std::move(each));
}

void route_programmer::look_up(model::tenant_id tenant, const five_tuple& ends, std::function<void(bool)> done) {
  lookup wanted{tenant, ends, context_.now() + context_.settings.decision_deadline / 2, std::move(done)};
  // They may have come while the packet was on its way here. But the switch may still have those of a former agent.
  if (routes_ && has_ends(wanted))
    wanted.done(true);
  else
    lookups_.push_back(std::move(wanted));
}

bool route_programmer::has_ends(const lookup& wanted) {
  bool has_both = true;
  for (const auto& end : {wanted.ends.source, wanted.ends.destination})
    if (!hosts_.covers(wanted.tenant, end)) {
      hosts_.look_up(wanted.tenant, end);
      has_both = false;
    }
  return has_both;
}

void route_programmer::tick() {
  hosts_.tick();
  for (auto& each : std::exchange(lookups_, {}))
    if (each.due <= context_.now())
      each.done(false);
    else
      lookups_.push_back(std::move(each));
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

void route_programmer::follow_edge(const state_event& event) {
  if (const auto* edge = event.about<known_edge>())
    eids_.trust(edge->name, event.now<known_edge>() != nullptr ? edge->rlocs : std::vector<ip_address>{});
}

void route_programmer::follow_mapping(const state_event& event) {
  const bool is_put = event.what == store::watch_event::kind::put;
  if (const auto* fact = event.about<tenant_fact>()) {
    if (fact->what == tenant_fact::kind::site)
      eids_.trust_site(fact->tenant, fact->prefix.address, is_put);
    hosts_.follow(*fact, is_put);
  } else if (const auto* mapping = event.now<model::eid_mapping>()) {
    eids_.put(event.entry.key, *mapping, event.entry.version);
    corrector_.check(event.entry, *mapping);
    if (is_host_mapping(*mapping))
      hosts_.follow(*mapping);
  } else {
    eids_.erase(event.entry.key);
    corrector_.follow_erased_mapping(event.entry.key);
  }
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
    // Its answer may be the first mapping of its zone, and has to be pulled then.
    if ((route == nullptr || route->is_unknown()) && hosts_.covers(wanted.first.first, wanted.first.second))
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
