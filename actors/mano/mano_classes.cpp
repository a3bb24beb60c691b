// Classes: how many instances there are, and where they go.
#include "actors/mano/mano_actor.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

using model::instance_phase;

/// Whether new flows can be sent to it now.
bool mano_actor::serves(const known_instance& instance) const {
  const auto* known = seen(instance.row.name);
  return instance.row.takes_flows() && (known == nullptr || !known->unwell_since) &&
         !is_away(instance.row.node, std::chrono::milliseconds{0});
}

void mano_actor::scale(const model::vnf_class& vnf_class) {
  std::uint32_t there = 0, coming = 0;
  known_instance* least = nullptr;
  for (auto& [name, known] : instances_) {
    if (known.row.vnf_class != vnf_class.name || is_away(known.row.node, settings_.node_patience))
      continue;
    if (known.row.phase == instance_phase::starting || known.row.phase == instance_phase::replacing)
      ++coming;
    if (!known.row.takes_flows())
      continue;
    ++there;
    if (known.row.is_scaled && (least == nullptr || flows_of(name) < flows_of(least->row.name)))
      least = &known;
  }
  const auto asked = wanted_.find(vnf_class.name);
  const auto wanted =
      std::min(std::max(asked == wanted_.end() ? 0 : asked->second, vnf_class.scale->min), vnf_class.scale->max);
  if (there + coming < wanted)
    return add_instance(vnf_class);
  shortages_.erase(vnf_class.name);
  // One at a time, and none while another one is on its way.
  if (there > wanted && coming == 0 && least != nullptr && !least->is_busy) {
    auto row = least->row;
    row.phase = instance_phase::ending;
    least->is_busy = true;
    spdlog::info("class {}: {} instances are enough; {} ends", vnf_class.name, wanted, row.name);
    write(least->row.name, least->version, std::move(row));
  }
}

void mano_actor::add_instance(const model::vnf_class& vnf_class) {
  auto nodes = settings_.nodes;
  for (auto& node : nodes)
    node.is_up = !away_since_.contains(node.name);
  std::vector<model::vnf_instance> rows;
  rows.reserve(instances_.size());
  for (const auto& [name, known] : instances_)
    rows.push_back(known.row);
  std::vector<model::vnf_class> classes;
  classes.reserve(classes_.size());
  for (const auto& [name, each] : classes_)
    classes.push_back(each);
  const auto* place = mano::place(vnf_class, nodes, rows, classes);
  if (place == nullptr) {
    shortages_[vnf_class.name] = "needs another instance, and no node has room for it";
    return;
  }
  model::vnf_instance row;
  for (std::uint32_t number = 1; row.name.empty(); ++number)
    if (auto name = vnf_class.name + "-" + std::to_string(number);
        !instances_.contains(name) && !settings_.reserved.contains(name))
      row.name = std::move(name);
  row.vnf_class = vnf_class.name;
  row.node = place->name;
  row.rloc = place->rloc;
  row.capacity = vnf_class.capacity;
  row.phase = instance_phase::starting;
  row.is_scaled = row.has_capacity_of_class = true;
  spdlog::info("class {}: one more instance, {} at {}", vnf_class.name, row.name, row.node);
  auto& known = instances_[row.name];
  known.row = row;
  known.is_busy = true;
  store_.put_if_absent(store::table::instances, model::keys::instance(row.name), model::encode(row), 0,
                       [this, name = row.name](const expected<store::op_result, store::store_error>& done) {
                         const auto known = instances_.find(name);
                         if (known == instances_.end())
                           return;
                         if (!done || !done->found) {
                           instances_.erase(known); // the watch brings it back if it was written after all
                           return;
                         }
                         known->second.version = std::max(known->second.version, done->found->version);
                         settle(name, "");
                       });
}

} // namespace glocal::actors
