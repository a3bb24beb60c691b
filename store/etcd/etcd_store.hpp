#pragma once
// The global state on etcd alone: no slots of our own, one history of revisions for all tables, etcd's leases.
//
// This class passes each call to the part whose job it is; each member's header says how its part uses etcd. Store
// nodes write heartbeats into etcd, by which every stream of watches knows that it hears.
// Answers of another etcd cluster than the first one heard of are refused.
// Slot and positions in watch_events: one slot, 0.
// Threading: store's; HTTP and decoding are on the client's thread. REQUIRES of the owner: tick() about once a second.

#include "store/api/store.hpp"
#include "store/etcd/etcd_leases.hpp"
#include "store/etcd/etcd_watches.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace glocal::store {

struct etcd_store_settings {
  /// Keeps clusters apart that share an etcd.
  std::string cluster;
  /// Writes heartbeats under this name; empty: none.
  std::string heartbeat_as{};
  /// Of calls that name none.
  std::chrono::milliseconds deadline{2000};
  std::chrono::milliseconds silence_limit{3000};
  std::size_t max_open_operations = 65'536;
  /// Called in the owner when etcd has lost what it had, or was set back to a snapshot: all that was read or watched is
  /// void, and the owner is to begin anew. Null: nobody looks.
  std::function<void()> on_new_store{};
};

class etcd_store final : public store {
public:
  using executor = etcd_session::executor;
  using events_callback = etcd_watches::events_callback;
  using counters = etcd_store_counters;

  etcd_store(std::shared_ptr<etcd_client> client, etcd_store_settings settings, executor in_owner);

  void execute(batch operations, batch_callback done) override {
    execute(std::move(operations), settings_.deadline, false, std::move(done));
  }
  void scan(table from, std::string prefix, std::size_t limit, std::string continuation, page_callback done) override {
    scan(from, std::move(prefix), limit, continuation, settings_.deadline, std::move(done));
  }
  [[nodiscard]] watch_id watch(table of, std::string prefix, watch_callback on_event) override;
  void unwatch(watch_id id) override;
  void grant_lease(lease_id id, std::chrono::milliseconds ttl, done_callback done) override {
    grant_lease(id, ttl, settings_.deadline, std::move(done));
  }
  void renew_lease(lease_id id, done_callback done) override { renew_lease(id, settings_.deadline, std::move(done)); }
  void revoke_lease(lease_id id, done_callback done) override { revoke_lease(id, settings_.deadline, std::move(done)); }

  // The same within a time of the caller's.
  /// @param at_most_once a write that may have happened is not sent again, and ends with timeout.
  void execute(batch operations, std::chrono::milliseconds within, bool at_most_once, batch_callback done);
  void scan(table from, std::string prefix, std::size_t limit, const std::string& continuation,
            std::chrono::milliseconds within, page_callback done);
  void grant_lease(lease_id id, std::chrono::milliseconds ttl, std::chrono::milliseconds within, done_callback done);
  void renew_lease(lease_id id, std::chrono::milliseconds within, done_callback done);
  void revoke_lease(lease_id id, std::chrono::milliseconds within, done_callback done);
  /// @param from what the watcher has seen before; 0: nothing, it is given what there is. Changes of that revision are
  /// told again. When etcd no longer has what followed, it is told `compacted`, and no more.
  /// @param wants_progress as often as etcd tells it (its watch-progress-notify-interval).
  [[nodiscard]] watch_id watch(table of, std::string prefix, revision from, events_callback on_events,
                               bool wants_progress = false);

  void tick(timestamp now);

  [[nodiscard]] counters count() const noexcept { return status_.counters; }
  [[nodiscard]] std::size_t open_operations() const noexcept { return transactions_.open_operations(); }
  [[nodiscard]] std::size_t watches() const noexcept { return watches_.size(); }
  [[nodiscard]] std::size_t watches_not_live() const { return watches_.not_live(); }
  /// Whether the last request was answered.
  [[nodiscard]] bool answers() const noexcept { return status_.answers; }
  /// Whether etcd has refused a write for lack of space (NOSPACE), and has not been seen to take writes since.
  [[nodiscard]] bool is_full() const noexcept { return status_.is_full; }

private:
  void write_heartbeat();

  // A member refers only to members above it.
  const etcd_store_settings settings_;
  etcd_session session_;
  etcd_store_status status_;
  etcd_history history_;
  etcd_transactions transactions_{session_, settings_.max_open_operations, history_, status_};
  etcd_ranges ranges_{session_, status_};
  etcd_leases leases_{session_, status_};
  etcd_identity identity_{session_, ranges_, transactions_, history_, settings_.deadline, settings_.on_new_store};
  etcd_watches watches_{session_, ranges_, identity_, status_.counters, settings_.deadline, settings_.silence_limit};
};

} // namespace glocal::store
