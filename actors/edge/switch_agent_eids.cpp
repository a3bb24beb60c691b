#include "actors/edge/switch_agent.hpp"

#include "actors/model/keys.hpp"
#include "dataplane/wire/drop_reason.hpp"

#include <set>

// The switch agent's part in where EIDs are: what the switch is told of it, hosts that roam, and EIDs that other
// mapping systems know.

namespace glocal::actors {

using namespace dataplane;

void switch_agent::refresh_routes() {
  std::vector<model::eid_mapping> mappings;
  mappings.reserve(mappings_.size());
  for (const auto& [key, mapping] : mappings_)
    mappings.push_back(mapping);
  auto attachments = settings_.attachments;
  for (const auto& [host, seen] : visitors_)
    if (seen.is_published)
      attachments.push_back({seen.port, host.first, {ip_prefix::make(host.second, host.second.bits())}});
  auto table = eid_table::make(compile_routes(mappings, attachments, settings_.node));
  if (!table)
    return note_error("the published mappings contradict each other; the former ones stay");
  routes_ = *table;
  submit(set_mappings{std::move(*table)});
  release_found();

  std::set<ip_address> rlocs{settings_.trusted_rlocs.begin(), settings_.trusted_rlocs.end()};
  for (const auto& [name, instance] : instances_)
    rlocs.insert(instance.rloc);
  std::set<ip_address> sites;
  for (const auto& mapping : mappings)
    if (mapping.registration)
      sites.insert(mapping.registration->rlocs.begin(), mapping.registration->rlocs.end());
    else
      rlocs.insert(mapping.rloc);
  // Nobody becomes a site by registering the address of an edge.
  for (const auto& edge : rlocs)
    sites.erase(edge);
  rlocs.insert(sites.begin(), sites.end());
  submit(set_known_rlocs{{rlocs.begin(), rlocs.end()}, {sites.begin(), sites.end()}});
}

/// The edge's controller makes it known to all edges; this one's switch knows as soon as the store says so.
void switch_agent::welcome(const host_appeared& host) {
  const auto eid = ip_prefix::make(host.address, host.address.bits());
  const auto known = mappings_.find(model::keys::mapping(host.tenant, eid));
  const bool is_published = known != mappings_.end() && known->second.node == settings_.node;
  visitors_.insert_or_assign(std::pair{host.tenant, host.address}, visitor{host.port, is_published});
  if (is_published) // a former agent welcomed it, or it is at another port now
    return mark_stale(true, false);
  if (const auto controller = directory_->find(edge_names::controller(settings_.node)))
    send(controller, visitor_news{host.tenant, host.address, true});
}

/// What table mappings says of a host that was seen here.
void switch_agent::follow_visitor(const model::eid_mapping& mapping) {
  const auto known = visitors_.find(std::pair{mapping.tenant, mapping.eid.address});
  if (known == visitors_.end() || mapping.eid.length != mapping.eid.address.bits())
    return;
  if (mapping.node == settings_.node) {
    known->second.is_published = true;
    return;
  }
  if (!known->second.is_published) // what was before it came
    return;
  visitors_.erase(known);
  if (const auto controller = directory_->find(edge_names::controller(settings_.node)))
    send(controller, visitor_news{mapping.tenant, mapping.eid.address, false});
}

/// The xTR finds out where the EID is, and all edges hear of it by table mappings.
void switch_agent::find(const packet_in& packet) {
  const auto& destination = packet.tuple.destination;
  if (wanted_eids_.size() >= max_wanted_eids)
    wanted_eids_.erase(wanted_eids_.begin()); // its holds time out in the switch
  auto& holds = wanted_eids_[{packet.tenant, destination}];
  if (packet.hold != no_hold && holds.size() < max_waiting_per_eid)
    holds.push_back(packet.hold);
  // It may have been found while the packet was on its way here.
  release_found();
  if (const auto xtr = directory_->find(edge_names::xtr(settings_.node));
      xtr && wanted_eids_.contains({packet.tenant, destination}))
    send(xtr, find_eid{packet.tenant, destination});
}

void switch_agent::release_found() {
  std::erase_if(wanted_eids_, [this](const auto& wanted) {
    const auto* route = routes_ ? routes_->lookup(wanted.first.first, wanted.first.second) : nullptr;
    if (route == nullptr || route->is_unknown())
      return false;
    for (const auto hold : wanted.second) {
      const refuse order{hold, refuse::verdict::again};
      note_answer(order);
      submit(order);
    }
    return true;
  });
}

void switch_agent::give_up(const eid_absent& eids) {
  std::erase_if(wanted_eids_, [&](const auto& wanted) {
    if (wanted.first.first != eids.tenant || !eids.eids.contains(wanted.first.second))
      return false;
    for (const auto hold : wanted.second) {
      const refuse order{hold, refuse::verdict::drop, drop_reason::no_route};
      note_answer(order);
      submit(order);
    }
    return true;
  });
}

} // namespace glocal::actors
