#include "dataplane/switch/pipeline/split_links.hpp"

#include <algorithm>

namespace glocal::dataplane {

void split_links::follow_mappings() noexcept {
  for (port_id id = 0; id < max_ports; ++id) {
    const auto* port = tables_.ports().find(id);
    const bool is_split = port != nullptr && std::ranges::any_of(port->duties.shared, [&](const ip_address& gateway) {
                            const auto* route = tables_.eids().lookup(port->tenant, gateway);
                            return route != nullptr && route->attached == id && route->choices;
                          });
    if (is_split && !is_split_[id])
      link_.doubt(id);
    is_split_[id] = is_split;
  }
}

std::optional<forwarding_action> split_links::to_next_master(const arrival& in,
                                                             const forwarding_query& query) noexcept {
  const auto here = resolve(tables_, query);
  if (here.what != forwarding_action::kind::deliver || query.hop() != nullptr || !is_split_[here.port] ||
      in.nsh_ttl <= 1)
    return std::nullopt;
  const auto& destination = in.parsed.tuple.destination;
  const auto& port = *tables_.ports().find(here.port);
  const auto* route = tables_.eids().lookup(in.where.tenant(), destination);
  const auto hop = next_hop(port, destination);
  if (route == nullptr || !route->choices || owns(port, hop) || link_.has_answered(port.id, hop))
    return std::nullopt;

  const auto& masters = *route->choices;
  const auto own = std::ranges::find_if(masters, [](const auto& each) { return each.route.is_local(); });
  const auto& next = (own == masters.end() || own + 1 == masters.end() ? masters.front() : own[1]).route;
  auto passed_on = next;
  passed_on.takes_arrivals = false;
  auto to_next = query;
  to_next.route = &passed_on;
  auto out = resolve(tables_, to_next);
  if (out.what != forwarding_action::kind::tunnel)
    return std::nullopt;
  out.rloc = &next.rloc;
  out.header.nsh_ttl = static_cast<std::uint8_t>(std::min<std::size_t>(in.nsh_ttl, masters.size()));
  return out;
}

} // namespace glocal::dataplane
