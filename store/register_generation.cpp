#include "store/register_generation.hpp"

#include "base/hash.hpp"

#include <algorithm>

namespace glocal::store {
namespace {

/// As many as a slot may be placed with. Copies that have left and are not erased yet could make more than a register
/// takes.
constexpr std::size_t most_members = 7;

struct latest_logs {
  log_position end;
  std::vector<member> holders;
};

slot_view view_of(slot_id slot, epoch_number epoch, std::vector<member> members) {
  // By nothing that a cluster file says: nodes whose files differ would each wait for the other to begin.
  std::ranges::sort(members, {}, [slot](const member& who) { return hash_text(who.node.text(), slot); });
  members.resize(std::min(members.size(), most_members));
  const auto primary = members.front();
  std::ranges::sort(members);
  return {epoch, primary, std::move(members)};
}

} // namespace

std::map<slot_id, std::optional<slot_view>> first_views(const register_generation& generation, const roll& answers) {
  std::map<slot_id, latest_logs> slots;
  for (const auto& [node, answer] : answers)
    for (const auto& copy : answer.copies.value_or(std::vector<slot_copy>{})) {
      auto& latest = slots[copy.slot];
      if (copy.end > latest.end)
        latest = {copy.end, {}};
      if (copy.end == latest.end)
        latest.holders.push_back({node, copy.incarnation});
    }
  std::map<slot_id, std::optional<slot_view>> out;
  for (auto& [slot, latest] : slots)
    if (auto& view = out[slot]; latest.end.epoch < generation.first_epoch())
      view = view_of(slot, generation.first_epoch(), std::move(latest.holders));
  return out;
}

} // namespace glocal::store
