#include "actors/store/server/slot_directory.hpp"

#include "base/hash.hpp"
#include "base/log.hpp"
#include "runtime/actor/errors.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

namespace messages = store_messages;

slot_directory::slot_directory(runtime::observed_actor& self, const store_node_settings& settings,
                               store::node_name node, const store_storage& storage, shard_set& shards,
                               std::function<void(std::string)> on_error)
    : self_{self}, settings_{settings}, node_{std::move(node)}, storage_{storage}, shards_{shards},
      on_error_{std::move(on_error)}, states_(settings.ring->slot_count()) {}

store::placement_event slot_directory::placement_of(store::slot_id slot) const {
  if (placement_) {
    const auto& desired = placement_->slots[slot];
    const auto* move = placement_->move_of(slot);
    return {desired, true, move != nullptr, desired.size() == 1 || (move != nullptr && move->from.size() == 1)};
  }
  const auto copies = std::min(settings_.replicas, settings_.ring->nodes().size());
  return {*settings_.ring->owners(slot, copies), is_placed_, false};
}

bool slot_directory::is_placed_here(store::slot_id slot) const {
  return std::ranges::count(placement_of(slot).desired, node_) > 0;
}

std::vector<store::slot_id> slot_directory::placed_here() const {
  std::vector<store::slot_id> placed;
  for (store::slot_id slot = 0; slot < settings_.ring->slot_count(); ++slot)
    if (is_placed_here(slot))
      placed.push_back(slot);
  return placed;
}

void slot_directory::start(messages::loaded_slots& loaded) {
  incarnation_ = loaded.incarnation;
  lives_ = std::move(loaded.lives);
  for (auto& [slot, recovered] : loaded.slots)
    if (slot < states_.size())
      hold(slot, std::move(recovered));
  ready_ = true;
  if (is_placed_)
    on_placed({placement_});
}

void slot_directory::hold(store::slot_id slot, store::recovered_slot recovered) {
  auto options = settings_.replica;
  // One copy is all there can be on one node; from two on, a write that only one disk has is not acknowledged.
  options.min_isr = std::min<std::size_t>(2, std::min(settings_.replicas, settings_.ring->nodes().size()));
  // Backups of one slot do not all try at once, and a node's slots do not either.
  options.take_over_after += std::chrono::milliseconds{hash_text(node_, slot) % 300};
  // A lease ends in all slots at once: together they erase so many of its rows a tick, which takes some 5 ms.
  constexpr std::uint32_t swept_by_all = 4096;
  options.swept_rows = std::max(swept_by_all / settings_.ring->slot_count(), std::uint32_t{16});
  // Histories have a sixteenth of what rows have.
  const auto share = std::max(storage_.memory_bytes / 16 / states_.size(), std::size_t{1} << 20);
  options.watches.history_bytes = std::min(options.watches.history_bytes, share);
  options.watches.told_at_once = store_messages::slot_status::few_rows;
  options.catch_up_bytes =
      std::min(options.catch_up_bytes, std::max(storage_.memory_bytes / 2, options.retained_bytes));
  slots_.insert(std::ranges::lower_bound(slots_, slot), slot);
  auto& state = states_[slot].emplace();
  state.slot = slot;
  state.keys = recovered.state.image.entries.size();
  for (const auto& cold : recovered.state.image.cold)
    state.keys += cold.lease == 0 ? cold.rows : 0;
  recovered.state.image.stored = storage_.engine->rows(slot);
  self_.send(shards_.actor_of(slot),
             messages::hold_slot{slot, options, std::move(recovered), placement_of(slot), incarnation_ + lives_[slot]});
  if (!told_slow_.empty())
    shards_.to_slot(slot, store::slow_disks_event{told_slow_});
}

/// What the disk has of a slot that has left, in the order that messages.hpp says.
void slot_directory::erase(store::slot_id slot, const caf::actor& log, const caf::actor& engine) {
  slots_.erase(std::ranges::lower_bound(slots_, slot));
  states_[slot].reset();
  leaving_.insert(slot);
  const auto order = [this, slot](const caf::actor& disk, auto what, auto next) {
    self_.request(disk, caf::infinite, what).then(std::move(next), [this, slot](const caf::error& why) {
      on_error_("slot " + std::to_string(slot) +
                " has moved to other nodes, but can't be erased from this disk: " + runtime::describe(why));
    });
  };
  order(engine, messages::end_life{slot}, [=, this](std::uint64_t lives) {
    lives_[slot] = lives;
    order(log, messages::erase_slot{slot}, [=, this](messages::slot_erased) {
      order(engine, messages::erase_slot{slot}, [=, this](messages::slot_erased) {
        leaving_.erase(slot);
        spdlog::info("slot {} has moved to other nodes and is erased from this one", slot);
        hold_if_placed(slot);
      });
    });
  });
}

/// Slots that come here begin empty and ask their primaries.
void slot_directory::hold_if_placed(store::slot_id slot) {
  if (!holds(slot) && !leaving_.contains(slot) && is_placed_here(slot))
    hold(slot, {});
}

/// Slots that have gone stay for a while as they were, at rest, and go on from there when they come back.
void slot_directory::on_placed(const messages::placed& decided) {
  if (decided.where && decided.where->slots.size() != states_.size())
    return on_error_("ignored a placement of " + std::to_string(decided.where->slots.size()) +
                     " slots, as this store has " + std::to_string(states_.size()));
  placement_ = decided.where;
  is_placed_ = true;
  if (!ready_)
    return;
  shard_set::shard_inputs inputs;
  for (store::slot_id slot = 0; slot < settings_.ring->slot_count(); ++slot) {
    if (holds(slot))
      shards_.gather(inputs, slot, placement_of(slot));
    else
      hold_if_placed(slot);
  }
  shards_.send(std::move(inputs));
}

void slot_directory::set_slow_disks(const std::vector<store::node_name>& nodes) {
  if (nodes == told_slow_)
    return;
  told_slow_ = nodes;
  shard_set::shard_inputs inputs;
  for (const auto slot : slots_)
    shards_.gather(inputs, slot, store::slow_disks_event{told_slow_});
  shards_.send(std::move(inputs));
}

slot_directory::totals slot_directory::count() const {
  totals out;
  for (const auto& slot : states_) {
    if (!slot || !answers(slot->slot))
      continue;
    out.primaries += slot->serving;
    out.keys += slot->serving ? slot->keys : 0;
    out.current += slot->current;
    out.whole += slot->whole;
  }
  return out;
}

} // namespace glocal::actors
