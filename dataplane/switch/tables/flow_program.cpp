#include "dataplane/switch/tables/flow_program.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

/// Of the class that packets going `way` come to as their `index`-th.
bool is_bypassed(const path_program& path, direction way, std::size_t index) noexcept {
  return path.is_bypassed(way == direction::forward ? index : path.chain_length() - 1 - index);
}

} // namespace

std::size_t bypassed_before(const path_program& path, path_step step) noexcept {
  std::size_t out = 0;
  for (std::size_t index = 0; index < path.chain_length() && index <= step.position + out; ++index)
    out += is_bypassed(path, step.way, index) ? 1 : 0;
  return out;
}

std::optional<path_step> step_at(const path_program& path, direction way, std::uint8_t si) noexcept {
  const std::size_t behind = initial_service_index - si;
  if (behind > path.chain_length())
    return std::nullopt;
  path_step out{way, 0};
  for (std::size_t index = 0; index < behind; ++index)
    if (!is_bypassed(path, way, index))
      ++out.position;
  return out;
}

bool rewrites(const path_program& path) noexcept {
  return path.rewrites_elsewhere || std::ranges::any_of(path.hops, [](const path_hop& hop) { return hop.vlan != 0; });
}

flow_program::flow_program(std::uint32_t tenant, const eid_route* initiator, const eid_route* responder,
                           const path_program& path) noexcept {
  // The usual edge has none of a path's functions: to ask hop by hop took half of what a new flow's entries cost.
  const bool has_hops_here =
      std::ranges::any_of(path.hops, [](const path_hop& hop) { return hop.local || hop.has_moved_away(); });
  const auto first_hop = has_hops_here ? 0 : path.hops.size();
  add_direction(direction::forward, tenant, path, first_hop, initiator, responder);
  add_direction(direction::reverse, tenant, path, first_hop, responder, initiator);
}

/// @param first_hop those before it are elsewhere.
void flow_program::add_direction(direction way, std::uint32_t tenant, const path_program& path, std::size_t first_hop,
                                 const eid_route* source, const eid_route* destination) noexcept {
  const auto add = [&](place where, std::size_t position) {
    std::construct_at(reinterpret_cast<flow_entry*>(room_.data()) + count_++,
                      flow_entry{where, {way, static_cast<std::uint8_t>(position)}});
  };
  const auto egress = path.hops.size();
  bool came_from_here = source != nullptr && source->entry_port() != no_port;
  if (came_from_here)
    add(place::port(tenant, source->entry_port()), 0);
  else if (source != nullptr && source->is_site())
    add(place::site(tenant), 0); // at whichever edge it sends to
  const auto arrival_at = [&](std::size_t k) {
    return place::path(tenant, spi_of(path.id, way), service_index_of(path, {way, static_cast<std::uint8_t>(k)}));
  };
  came_from_here = came_from_here && first_hop == 0 && !source->is_shared; // else from its other edges, too
  bool has_arrival = false; // whether the hop before has added that of this step
  for (std::size_t k = first_hop; k <= egress; ++k) {
    const auto* hop = hop_at(path, {way, static_cast<std::uint8_t>(k)});
    const bool is_left_here = hop != nullptr && hop->has_moved_away();
    const bool is_here = hop != nullptr ? hop->local : destination != nullptr && destination->entry_port() != no_port;
    const bool served_here = is_here || is_left_here;
    // Another edge of a shared destination may pass on what it can't deliver.
    if (served_here && !has_arrival && (!came_from_here || is_left_here || (hop == nullptr && destination->is_shared)))
      add(arrival_at(k), k);
    has_arrival = served_here && hop != nullptr && hop->vlan != 0;
    if (has_arrival)
      add(arrival_at(k + 1), k + 1);
    else if (served_here && hop != nullptr && !hop->is_missing())
      add(place::port(tenant, way == direction::forward ? hop->out_arm : hop->in_arm), k + 1);
    // Behind one that has moved away, or that some packets skip, they come from elsewhere too.
    came_from_here = is_here && !is_skippable(path, {way, static_cast<std::uint8_t>(k)});
  }
}

} // namespace glocal::dataplane
