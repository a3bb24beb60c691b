#include "actors/store/server/disk_health.hpp"

#include "base/log.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

disk_health::disk_health(const store::node_name& node, std::chrono::milliseconds slow_sync,
                         std::shared_ptr<sync_meter> syncs, std::shared_ptr<const engine_backlog> backlog)
    : node_{node}, slow_sync_{slow_sync}, syncs_{std::move(syncs)}, backlog_{std::move(backlog)},
      slow_disks_{node, slow_sync} {}

void disk_health::on_failure(const std::string& why, std::size_t replicas) {
  if (has_failed())
    return;
  failure_ = why;
  spdlog::error("storage failed ({}); up to {} replicas are offline. Remove the cause, then restart this node",
                failure_, replicas);
}

disk_health::notices disk_health::check(store::timestamp now, std::chrono::seconds shard_stall,
                                        std::chrono::seconds reader_stall) {
  look_at_disk();
  look_at_shards(shard_stall);
  look_for_slow_disks(now);
  notices out;
  if (const bool is_faulty = !disk_fault(reader_stall).empty(); std::exchange(told_disk_fault_, is_faulty) != is_faulty)
    out.is_faulty = is_faulty;
  out.announces_slow_disk = has_slow_disk() && now - complained_ >= slow_disks::pause;
  if (out.announces_slow_disk)
    complained_ = now;
  return out;
}

void disk_health::look_at_disk() {
  const auto waits = std::chrono::floor<std::chrono::seconds>(syncs_->pending(sync_meter::clock::now()));
  const auto before = std::exchange(stall_, waits >= sync_meter::stalled ? waits : std::chrono::seconds{});
  if (before.count() == 0 && stall_.count() > 0)
    spdlog::warn("writes have stalled for {} s: the replication log waits for {}. Slots that have two other replicas "
                 "continue without this node. Check the disk, and what else writes to it",
                 stall_.count(), backlog_->full() ? "RocksDB to write what is committed" : "its disk");
  else if (before.count() > 0 && stall_.count() == 0)
    spdlog::warn("the replication log is written again after a stall of about {} s; run `glocal store rebalance` to "
                 "make this node primary of its slots again",
                 before.count());
}

void disk_health::look_at_shards(std::chrono::seconds stall) {
  const auto before = std::exchange(shard_stall_, stall);
  if (before.count() == 0 && shard_stall_.count() > 0)
    spdlog::warn("a store shard has stalled for {} s, most likely reading a row from disk; other nodes take over its "
                 "slots where they can. Check the disk",
                 shard_stall_.count());
  else if (before.count() > 0 && shard_stall_.count() == 0)
    spdlog::warn("the store shard runs again after a stall of about {} s; run `glocal store rebalance` to make this "
                 "node primary of its slots again",
                 before.count());
}

void disk_health::look_for_slow_disks(store::timestamp now) {
  slow_disks_.note_sync(now, syncs_->take_longest());
  const bool was_slow = has_slow_disk();
  slow_nodes_ = slow_disks_.all(now);
  if (has_slow_disk() && !was_slow)
    spdlog::warn("the disk is slow: syncs of the replication log often take {} ms or more (store.slow_sync). Slots "
                 "that have two other replicas continue without this node. Check the disk, and what else writes to it",
                 slow_sync_.count());
  else if (was_slow && !has_slow_disk())
    spdlog::warn(
        "the disk is no longer slow; run `glocal store rebalance` to make this node primary of its slots again");
}

bool disk_health::has_slow_disk() const {
  return std::ranges::count(slow_nodes_, node_) > 0;
}

std::string disk_health::disk_fault(std::chrono::seconds reader_stall) const {
  if (!failure_.empty())
    return "failed: " + failure_;
  if (shard_stall_ > stall_)
    return "stalled for " + std::to_string(shard_stall_.count()) + " s in a shard";
  if (reader_stall > stall_)
    return "stalled for " + std::to_string(reader_stall.count()) + " s in a read";
  if (stall_.count() == 0)
    return {};
  return "stalled for " + std::to_string(stall_.count()) + (backlog_->full() ? " s behind RocksDB" : " s");
}

std::string disk_health::disk_state(std::chrono::seconds reader_stall) const {
  if (auto fault = disk_fault(reader_stall); !fault.empty())
    return fault;
  return has_slow_disk() ? "slow" : "ok";
}

} // namespace glocal::actors
