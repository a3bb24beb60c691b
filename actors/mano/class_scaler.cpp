#include "actors/mano/class_scaler.hpp"

#include "actors/edge/steering/scaler.hpp"
#include "actors/model/driver_traits.hpp"
#include "base/events.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <tuple>

namespace glocal::mano {

using model::instance_phase;

/// Edges ask for moves by delays alone (actors/edge/steering/instance_mover.hpp), and a hundred may want the same
/// place.
void class_scaler::call_off_moves_without_room() {
  const auto is_to_begin = [](const known_instance& known) {
    const auto& row = known.row;
    return row.is_scaled && row.phase == instance_phase::running && !row.next_node.empty() &&
           row.next_node != row.node && row.former_nodes.empty() && !known.is_busy;
  };
  if (std::ranges::none_of(instances_.all(), [&](const auto& each) { return is_to_begin(each.second); }))
    return;
  const auto staying = [](model::vnf_instance row) {
    row.next_node.clear();
    return row;
  };
  occupancy taken;
  for (const auto& [name, known] : instances_.all())
    taken.add(is_to_begin(known) ? staying(known.row) : known.row, classes_.find(known.row.vnf_class));
  for (auto& [name, known] : instances_.all()) {
    const auto* to = is_to_begin(known) ? edges_.find(known.row.next_node) : nullptr;
    const auto* vnf_class = to == nullptr ? nullptr : classes_.find(known.row.vnf_class);
    if (vnf_class == nullptr)
      continue;
    if (taken.has_room_for(*vnf_class, *to)) {
      taken.add({name, vnf_class->name, to->name, to->rloc}, vnf_class);
      continue;
    }
    spdlog::info("instance {} stays at {}: {} has no room for it", name, known.row.node, to->name);
    writer_.change(known, staying(known.row));
  }
}

void class_scaler::scale_classes() {
  shortages_.clear();
  std::map<std::string, std::uint32_t> missing;
  for (const auto& [name, vnf_class] : classes_.all())
    if (const auto count = vnf_class.scale ? scale_in(vnf_class) : 0; count > 0)
      missing.emplace(name, count);
  if (!missing.empty())
    scale_out(missing);
}

std::uint32_t class_scaler::scale_in(const model::vnf_class& vnf_class) {
  std::uint32_t there = 0, coming = 0;
  bool are_settled = true;
  std::vector<known_instance*> scaled;
  std::map<std::string_view, std::uint32_t> by_node;
  for (auto* each : assessor_.members_of(vnf_class.name)) {
    auto& known = *each;
    if (edges_.is_given_up(known.row.node))
      continue;
    // Of one that is to move and busy it is not known yet whether it stays.
    const bool is_to_move = !known.row.next_node.empty();
    are_settled &= !known.row.is_successor;
    if (known.row.is_successor)
      continue;
    if (known.row.phase == instance_phase::starting || known.row.phase == instance_phase::replacing ||
        (is_to_move && moves_by_successor(known.row, vnf_class) && !known.lacks_successor)) {
      ++coming;
      continue;
    }
    if (!known.row.takes_flows() || (is_to_move && !known.is_busy && is_drained_to_move(vnf_class)))
      continue;
    ++there;
    are_settled &= assessor_.is_settled(known) && !(is_to_move && known.is_busy);
    ++by_node[known.row.node];
    if (known.row.is_scaled)
      scaled.push_back(&known);
  }
  const auto asked = wanted_.find(vnf_class.name);
  const auto wanted =
      std::min(std::max(asked == wanted_.end() ? 0 : asked->second, vnf_class.scale->min), vnf_class.scale->max);
  // Several are not to be left at one edge. One that has just moved has no flows, and is where they are served best.
  const auto worth = [&](const known_instance* of) {
    const bool is_last_elsewhere = wanted > 1 && by_node.size() == 2 && by_node.at(of->row.node) == 1;
    return std::tuple{is_last_elsewhere, of->row.generation > 0, reports_.flows_of(of->row.name)};
  };
  // None while another one is on its way.
  const auto too_many = there > wanted && coming == 0 && are_settled ? there - wanted : 0;
  for (auto left = std::min(too_many, actors::spared_at_once(there)); left > 0 && !scaled.empty(); --left) {
    const auto least = std::ranges::min_element(scaled, {}, worth);
    auto& known = **least;
    if (known.is_busy)
      break;
    scaled.erase(least);
    if (--by_node.at(known.row.node) == 0)
      by_node.erase(known.row.node);
    auto row = known.row;
    row.phase = instance_phase::ending;
    log_event(
        event_kind::scaling, spdlog::level::info,
        fmt::format("class {}: {} instances are enough; scaling in, removing {}", vnf_class.name, wanted, row.name));
    writer_.change(known, std::move(row));
  }
  return wanted - std::min(wanted, there + coming);
}

/// In rounds, so that no class takes the room that is left from the others.
void class_scaler::scale_out(const std::map<std::string, std::uint32_t>& missing) {
  /// A class's in a second: more than its edges make, as a rule.
  constexpr std::uint32_t most_rounds = 32;
  const auto nodes = nodes_now();
  auto taken = occupancy_now();
  for (std::uint32_t round = 0; round < most_rounds; ++round)
    for (const auto& [name, count] : missing) {
      if (round >= count || shortages_.contains(name))
        continue;
      const auto& vnf_class = classes_.all().at(name);
      const auto* place = taken.place(vnf_class, nodes);
      if (place == nullptr) {
        shortages_[name] = "needs another instance, and no node has room for it";
        continue;
      }
      const auto row = new_row(vnf_class, *place);
      log_event(event_kind::scaling, spdlog::level::info,
                fmt::format("class {}: scaling out, adding instance {} at {}", name, row.name, row.node));
      writer_.add(row);
      taken.add(row, &vnf_class);
    }
}

void class_scaler::add_successors(const std::vector<known_instance*>& instances) {
  /// Of a small class all start at once.
  constexpr std::uint32_t least_at_once = 4;
  std::optional<occupancy> taken;
  std::vector<host_node> nodes;
  std::map<std::string, std::size_t> under_way;
  for (auto* known : instances) {
    const auto& old = known->row;
    const auto* vnf_class = classes_.find(old.vnf_class);
    known->lacks_successor = false;
    if (vnf_class == nullptr || !needs_successor(old, *vnf_class, vnf_class->recipe) || !assessor_.serves(*known) ||
        assessor_.successor_of(*known) != nullptr)
      continue;
    const auto [count, is_first] = under_way.try_emplace(old.vnf_class);
    if (is_first)
      count->second = successions_in(*vnf_class);
    const auto members = static_cast<std::uint32_t>(assessor_.members_of(old.vnf_class).size());
    if (count->second >= std::max(least_at_once, actors::spared_at_once(members)))
      continue;
    if (!taken) {
      taken = occupancy_now();
      nodes = nodes_now();
    }
    const auto beside = std::ranges::find(nodes, old.next_node.empty() ? old.node : old.next_node, &host_node::name);
    const auto* place = beside != nodes.end() && beside->is_up && taken->has_room_for(*vnf_class, *beside)
                            ? &*beside
                            : taken->place(*vnf_class, nodes);
    known->lacks_successor = place == nullptr || !model::traits_of_driver(vnf_class->driver).can_scale;
    if (known->lacks_successor)
      continue;
    auto row = new_row(*vnf_class, *place);
    row.is_successor = true;
    row.heir = old.name;
    row.recipe = vnf_class->recipe;
    log_event(event_kind::change, spdlog::level::info,
              fmt::format("starting instance {} at {} as the successor of {}", row.name, row.node, old.name));
    writer_.add(row);
    taken->add(row, vnf_class);
    ++count->second;
  }
}

/// An instance that waits for its flows may do so for hours, and holds no other one up.
std::size_t class_scaler::successions_in(const model::vnf_class& vnf_class) const {
  return static_cast<std::size_t>(std::ranges::count_if(assessor_.members_of(vnf_class.name), [&](const auto* each) {
    const auto* old = each->row.is_successor ? instances_.find(each->row.heir) : nullptr;
    return old != nullptr && each->row.phase != instance_phase::ending && !edges_.is_given_up(each->row.node) &&
           (old->row.phase != instance_phase::replacing || old->row.carries_sessions || !vnf_class.stateful);
  }));
}

std::vector<host_node> class_scaler::nodes_now() const {
  auto nodes = edges_.all();
  for (auto& node : nodes)
    node.is_up = !edges_.is_away(node.name);
  return nodes;
}

occupancy class_scaler::occupancy_now() const {
  occupancy taken;
  for (const auto& [name, known] : instances_.all())
    taken.add(known.row, classes_.find(known.row.vnf_class));
  return taken;
}

model::vnf_instance class_scaler::new_row(const model::vnf_class& vnf_class, const host_node& place) const {
  model::vnf_instance row;
  for (std::uint32_t number = 1; row.name.empty(); ++number)
    if (auto name = vnf_class.name + "-" + std::to_string(number);
        !instances_.all().contains(name) && !reserved_.contains(name))
      row.name = std::move(name);
  row.vnf_class = vnf_class.name;
  row.node = place.name;
  row.rloc = place.rloc;
  row.capacity = vnf_class.capacity;
  row.phase = instance_phase::starting;
  row.is_scaled = row.has_capacity_of_class = true;
  return row;
}

} // namespace glocal::mano
