#include "actors/edge/agent/eid_view.hpp"

#include "actors/model/delegation.hpp"
#include "actors/model/keys.hpp"

namespace glocal::actors {

using namespace dataplane;

namespace {

/// Whether it is the EID's own key, or that of one of its merged registrations.
bool belongs_to(const std::string& key, const std::string& key_of_eid) {
  return key.starts_with(key_of_eid) && (key.size() == key_of_eid.size() || key[key_of_eid.size()] == '/');
}

eid_view::place place_of(const model::eid_mapping& mapping) {
  eid_view::place out{mapping.tenant, mapping.eid, mapping.rloc, far_end::edge, mapping.node};
  out.locator = mapping.locator;
  if (mapping.registration)
    out.behind = model::map_resolver_of(mapping) != nullptr ? far_end::unknown : far_end::site;
  return out;
}

} // namespace

eid_view::eid_view(std::string node, const std::vector<attachment_view>& attachments, fixed_places places)
    : node_{std::move(node)}, places_{std::move(places)} {
  for (const auto& attachment : attachments) {
    ports_.emplace(std::pair{attachment.tenant, attachment.name}, attachment.port);
    if (attachment.is_shared)
      continue;
    for (const auto& prefix : attachment.prefixes) {
      attached_.emplace(tenant_eid{attachment.tenant, prefix}, attachment.port);
      reroute({attachment.tenant, prefix});
    }
  }
  set_own(own_locators_of(attachments, {}, {}));
  for (const auto& [address, owner] : places_.edge_addresses)
    reroute(address);
}

void eid_view::put(const std::string& key, const model::eid_mapping& mapping, std::uint64_t version) {
  auto row = place_of(mapping);
  if (mapping.node == node_ && !mapping.attachment.empty())
    if (const auto port = ports_.find({mapping.tenant, mapping.attachment}); port != ports_.end()) {
      row.port = port->second;
      row.stay = static_cast<std::uint16_t>(1 + version % max_stay);
      row.arrival = ++arrivals_;
      visitors_.emplace(row.arrival, visitor{key, version});
    }
  const auto [known, is_new] = rows_.try_emplace(key);
  if (!is_new && known->second == row)
    return;
  visitors_.erase(known->second.arrival);
  const tenant_eid eid{mapping.tenant, mapping.eid};
  if (known->second.locator && !row.locator)
    reroute_all(sets_.erase(eid, known->second.node));
  known->second = std::move(row);
  if (mapping.locator)
    reroute_all(sets_.put(eid, {mapping.node, mapping.rloc, no_port, *mapping.locator}));
  else
    reroute(eid);
}

void eid_view::erase(const std::string& key) {
  if (const auto gone = rows_.extract(key)) {
    visitors_.erase(gone.mapped().arrival);
    const tenant_eid eid{gone.mapped().tenant, gone.mapped().eid};
    if (gone.mapped().locator)
      reroute_all(sets_.erase(eid, gone.mapped().node));
    else
      reroute(eid);
  }
}

void eid_view::trust(const std::string& edge, std::vector<ip_address> rlocs) {
  for (const auto& rloc : rlocs) { // first, so that one that stays is no change
    count(rloc, &mentions::of_edge, +1);
    mentions_.at(rloc).node = edge;
  }
  for (const auto& rloc : std::exchange(edges_[edge], std::move(rlocs)))
    count(rloc, &mentions::of_edge, -1);
  if (edges_[edge].empty())
    edges_.erase(edge);
}

void eid_view::trust_site(model::tenant_id tenant, const ip_address& rloc, bool is_known) {
  if (tenant != 0)
    set_rloc(route_to_rloc(rloc, far_end::site, tenant), is_known);
  else if (is_known)
    site_rlocs_.insert(rloc);
  else
    site_rlocs_.erase(rloc);
  count(rloc, &mentions::of_site, is_known ? +1 : -1);
}

template <class Test>
const eid_view::place* eid_view::first_row(const tenant_eid& of, Test&& is_good) const {
  const auto key = model::keys::mapping(of.first, of.second);
  for (auto row = rows_.lower_bound(key); row != rows_.end() && belongs_to(row->first, key); ++row)
    if (is_good(row->second))
      return &row->second;
  return nullptr;
}

const eid_view::place* eid_view::find(model::tenant_id tenant, const ip_prefix& eid) const {
  return first_row({tenant, eid}, [](const place&) { return true; });
}

const eid_view::place* eid_view::longest_match(model::tenant_id tenant, const ip_address& address) const {
  for (int length = address.bits(); length >= 0; --length)
    if (const auto* row = find(tenant, ip_prefix::make(address, static_cast<std::uint8_t>(length))))
      return row;
  return nullptr;
}

std::string eid_view::edge_of(const eid_route& route) const {
  if (route.is_local())
    return node_;
  const auto known = mentions_.find(route.rloc);
  return route.behind == far_end::edge && known != mentions_.end() ? known->second.node : std::string{};
}

void eid_view::reroute(const tenant_eid& eid) {
  const auto& [tenant, prefix] = eid;
  const auto is_taken = [&](eid_route route) {
    route.is_behind_router = places_.behind_routers.contains(eid);
    const auto changed = routes_.set(route);
    have_routes_changed_ |= changed && *changed;
    return changed.has_value();
  };
  if (const auto found = places_.edge_addresses.find(eid); found != places_.edge_addresses.end()) {
    const auto& owner = found->second;
    const auto port = ports_.find({tenant, owner.attachment});
    eid_route route{tenant, prefix, no_port, owner.rloc};
    if (owner.node == node_ && port != ports_.end())
      route = {tenant, prefix, port->second, {}};
    route.is_edge_address = true;
    if (is_taken(route))
      return;
  }
  if (const auto* come = first_row(eid, [](const place& row) { return row.port != no_port; });
      come != nullptr && is_taken({tenant, prefix, come->port, {}, far_end::edge, come->stay}))
    return;
  const auto port = attached_.find(eid);
  if (sets_.contains(eid)) {
    // Edges whose cluster files do not know of the others yet.
    std::vector<locator_sets::locator> unshared;
    if (port != attached_.end())
      unshared.push_back({node_, {}, port->second});
    if (const auto* row =
            first_row(eid, [](const place& each) { return !each.locator && each.behind == far_end::edge; });
        row != nullptr && row->node != node_)
      unshared.push_back({row->node, row->rloc});
    if (is_taken(sets_.route_of(eid, unshared)))
      return;
  }
  if (port != attached_.end() && is_taken({tenant, prefix, port->second, {}}))
    return;
  const auto* taken = first_row(eid, [&](const place& row) {
    return row.node != node_ && is_taken({row.tenant, row.eid, no_port, row.rloc, row.behind});
  });
  if (taken == nullptr)
    have_routes_changed_ |= routes_.erase(tenant, prefix);
}

void eid_view::reroute_all(const std::set<tenant_eid>& eids) {
  for (const auto& eid : eids)
    reroute(eid);
}

void eid_view::count(const ip_address& rloc, int mentions::* as, int by) {
  auto& its = mentions_[rloc];
  its.*as += by;
  const bool is_known = its.of_edge + its.of_site > 0;
  const auto as_site = site_rlocs_.contains(rloc) ? far_end::site : far_end::unknown;
  // Nobody becomes a site by registering the address of an edge.
  set_rloc(route_to_rloc(rloc, its.of_edge > 0 ? far_end::edge : as_site), is_known);
  if (!is_known)
    mentions_.erase(rloc);
}

void eid_view::set_rloc(const eid_route& route, bool is_known) {
  if (!is_known)
    have_rlocs_changed_ |= rlocs_.erase(route.tenant, route.prefix);
  else if (const auto changed = rlocs_.set(route)) // what is no unicast address sends nothing
    have_rlocs_changed_ |= *changed;
}

std::shared_ptr<const eid_table> eid_view::changed_routes() {
  return std::exchange(have_routes_changed_, false) ? routes_.table() : nullptr;
}

std::shared_ptr<const eid_table> eid_view::changed_rlocs() {
  return std::exchange(have_rlocs_changed_, false) ? rlocs_.table() : nullptr;
}

} // namespace glocal::actors
