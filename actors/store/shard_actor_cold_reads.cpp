// A batch that gets cold rows is parked until readers have brought these into memory, in waves of many at once. Later
// batches of its slot wait behind it, so their order stays. It decides when a replica takes a batch, never what that
// finds: a row that is cold all the same, the replica reads itself.

#include "actors/store/shard_actor.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {
namespace {

/// Reads that the disk has at a time. With 1 ms for each, the largest request (4,096 gets) takes 0.26 s: within a
/// client's attempt.
constexpr std::size_t most_readers = 16;
constexpr std::size_t lookups_of_a_wave = 8 * most_readers;
/// Then the shard reads by itself. If the disk hangs, the node falls silent by that, and others take its slots over.
constexpr std::chrono::seconds wave_patience{1};

bool gets_cold_row(const store::slot_table& of, const store::operation_view& op) {
  return op.what == store::operation_view::kind::get && of.may_be_cold(op.table, op.key);
}

} // namespace

/// False when it need not wait, and is left as it is.
bool shard_actor::park(store::slot_id id, store::replica_event& event) {
  auto* batch = std::get_if<store::batch_event>(&event);
  if (batch == nullptr || (!has_cold_rows_ && parked_.empty()) || is_wave_overdue())
    return false;
  const auto is_cold = [&](const auto& op) { return gets_cold_row(at(id).replica.table(), op); };
  if (!parked_slots_.contains(id) && !(is_readable(id) && std::ranges::any_of(batch->operations, is_cold)))
    return false;
  ++parked_slots_[id];
  parked_.push_back({id, std::move(*batch)});
  return true;
}

void shard_actor::begin_wave() {
  if (parked_.empty() || busy_readers_ > 0)
    return;
  std::vector<row_lookups> shares(most_readers);
  std::size_t count = 0;
  for (auto each = parked_.begin(); each != parked_.end() && count < lookups_of_a_wave; ++each)
    for (auto& [slot, batch, asked] = *each; asked < batch.operations.size() && count < lookups_of_a_wave; ++asked)
      if (const auto& op = batch.operations.begin()[static_cast<std::ptrdiff_t>(asked)];
          is_readable(slot) && gets_cold_row(at(slot).replica.table(), op))
        shares[count++ % most_readers].all.push_back(
            {slot, at(slot).replica.table().source(), op.table, std::string{op.key}});
  if (count == 0)
    return unpark();
  wave_begun_ = now_;
  for (; busy_readers_ < std::min(count, most_readers); ++busy_readers_)
    send(reader(busy_readers_), std::move(shares[busy_readers_]));
}

/// Made when it is first needed: a store that fits its memory has none.
const caf::actor& shard_actor::reader(std::size_t number) {
  if (number == readers_.size()) {
    auto name = actor_name() + "/reader/" + std::to_string(number);
    readers_.push_back(around_.has_detached_readers ? spawn<row_reader, caf::detached + caf::linked>(std::move(name))
                                                    : spawn<row_reader, caf::linked>(std::move(name)));
  }
  return readers_[number];
}

void shard_actor::on_looked_up(row_lookups& done) {
  for (auto& each : done.all)
    if (each.found && is_readable(each.slot))
      at(each.slot).replica.take_back(each.source, std::move(each.found));
  if (--busy_readers_ > 0)
    return;
  unpark();
  begin_wave();
}

bool shard_actor::is_wave_overdue() const noexcept {
  return busy_readers_ > 0 && now_ - wave_begun_ >= wave_patience;
}

/// Those that have all their rows, or all while the readers are overdue. REQUIRES: else no wave is under way.
void shard_actor::unpark() {
  while (!parked_.empty() && (parked_.front().asked == parked_.front().batch.operations.size() || is_wave_overdue())) {
    auto first = std::move(parked_.front());
    parked_.pop_front();
    if (--parked_slots_[first.slot] == 0)
      parked_slots_.erase(first.slot);
    take_or_refuse(first.slot, std::move(first.batch));
  }
}

} // namespace glocal::actors
