#include "actors/mano/lifecycle.hpp"

#include <utility>

namespace glocal::mano {

using model::instance_phase;

namespace {

step write(model::vnf_instance row, instance_phase phase) {
  row.phase = phase;
  return {step::order::none, {}, std::move(row)};
}

/// What was said of the function that it replaces.
void forget_former_self(model::vnf_instance& row) {
  if (!row.is_successor)
    row.heir.clear();
  if (row.last_error == no_room_for_successor)
    row.last_error.clear();
}

/// It is made from what its class is now.
step move(model::vnf_instance row, const model::vnf_class& vnf_class) {
  forget_former_self(row);
  row.former_nodes.push_back(std::exchange(row.node, std::exchange(row.next_node, {})));
  ++row.generation;
  row.phase = instance_phase::running;
  row.recipe = recipe_of(vnf_class);
  return {step::order::move, row.node, row};
}

/// Stops it for good, or to be made anew.
step stop(const model::vnf_instance& row, bool for_good) {
  if (for_good)
    return {step::order::stop, row.node, std::nullopt};
  auto next = row;
  next.phase = instance_phase::starting;
  return {step::order::stop, row.node, std::move(next)};
}

std::optional<step> follow_capacity(model::vnf_instance row, const model::vnf_class& vnf_class) {
  if (!row.has_capacity_of_class || std::exchange(row.capacity, vnf_class.capacity) == vnf_class.capacity)
    return std::nullopt;
  return write(std::move(row), instance_phase::running);
}

/// Of one that runs, and is outdated or has to be drained to move.
std::optional<step> make_way(model::vnf_instance row, const instance_view& view, const model::vnf_class& vnf_class,
                             bool wants_to_move) {
  const auto next = wants_to_move ? instance_phase::draining : instance_phase::replacing;
  if (!view.successor.empty()) {
    if (!row.is_successor)
      row.heir = view.successor;
    return write(std::move(row), next);
  }
  if (view.awaits_successor)
    return follow_capacity(std::move(row), vnf_class);
  if (wants_to_move)
    return (vnf_class.scale || row.carries_sessions) && view.serves_alone ? std::nullopt
                                                                          : std::optional{write(std::move(row), next)};
  if (view.is_replaceable)
    return write(std::move(row), next);
  if (view.serves_alone && std::exchange(row.last_error, no_room_for_successor) != no_room_for_successor)
    return write(std::move(row), instance_phase::running);
  return follow_capacity(std::move(row), vnf_class);
}

/// What its phase asks for.
std::optional<step> advance(const model::vnf_instance& row, const instance_view& view,
                            const model::vnf_class* vnf_class) {
  // Of two moves the second waits until the place before the first is left.
  const bool wants_to_move =
      vnf_class != nullptr && !row.next_node.empty() && row.next_node != row.node && row.former_nodes.empty();
  if (((vnf_class == nullptr && row.is_scaled) || view.is_superfluous) && row.phase != instance_phase::ending)
    return write(row, instance_phase::ending);
  switch (row.phase) {
  case instance_phase::starting: {
    if (vnf_class == nullptr)
      return std::nullopt;
    auto next = row;
    next.phase = instance_phase::running;
    next.recipe = recipe_of(*vnf_class);
    forget_former_self(next);
    return step{step::order::start, row.node, std::move(next)};
  }
  case instance_phase::running: {
    if (vnf_class == nullptr)
      return std::nullopt;
    if (view.is_dead)
      return stop(row, false);
    if (wants_to_move && !is_drained_to_move(*vnf_class))
      return move(row, *vnf_class);
    if (wants_to_move || row.recipe != recipe_of(*vnf_class))
      return make_way(row, view, *vnf_class, wants_to_move);
    return follow_capacity(row, *vnf_class);
  }
  case instance_phase::draining:
    if (view.waits_for_flows())
      return std::nullopt;
    return wants_to_move ? move(row, *vnf_class) : write(row, instance_phase::drained);
  case instance_phase::drained: return wants_to_move ? std::optional{move(row, *vnf_class)} : std::nullopt;
  case instance_phase::replacing:
    if (!view.waits_for_flows())
      return stop(row, false);
    // The one that was to serve meanwhile has gone: new flows would be refused until the last of these has ended.
    return view.is_needed ? std::optional{write(row, instance_phase::running)} : std::nullopt;
  case instance_phase::ending:
    // Its row is all that knows of the places it has left.
    if (view.waits_for_flows() || (!row.former_nodes.empty() && !view.is_overdue))
      return std::nullopt;
    return stop(row, true);
  }
  return std::nullopt;
}

} // namespace

std::optional<step> next_step(const model::vnf_instance& row, const instance_view& view,
                              const model::vnf_class* vnf_class) {
  if (auto next = advance(row, view, vnf_class))
    return next;
  if (row.former_nodes.empty())
    return std::nullopt;
  auto next = row;
  auto former = std::move(next.former_nodes.front());
  next.former_nodes.erase(next.former_nodes.begin());
  return step{step::order::retire, std::move(former), std::move(next)};
}

} // namespace glocal::mano
