#pragma once
// How an etcd_store notices that its etcd has begun again, empty or from a snapshot. Revisions are given out a second
// time then, so a watch that went on would miss changes, and nobody would say so.
//
// The row `placement` names the store, as it does where we keep the slots. A snapshot has the old name: the first who
// finds etcd behind a revision that it has heard of draws another, and so tells those for whom etcd has caught up.
// That takes a restored etcd as little as 0.2 s, so there may be no such first. Therefore each new connection also asks
// for the last heartbeat of the one before, as of its revision: another history has another there (as Raft's log
// matching, with a nonce for the term). A snapshot may be younger than any heartbeat, so the same is asked of the last
// put and the last erasure that were told to a watcher, and of this store's own last write, which nobody may watch.
//
// It ends with its session, and what else it is given outlives it. Threading: the session's owner.

#include "store/etcd/etcd_ranges.hpp"
#include "store/etcd/etcd_transactions.hpp"

namespace glocal::store {

class etcd_identity {
public:
  /// @param deadline of each request. @param on_new_store as in etcd_store_settings; null: etcd is never asked.
  etcd_identity(etcd_session& session, etcd_ranges& ranges, etcd_transactions& transactions, etcd_history& history,
                std::chrono::milliseconds deadline, std::function<void()> on_new_store)
      : session_{session}, ranges_{ranges}, transactions_{transactions}, history_{history}, deadline_{deadline},
        on_new_store_{std::move(on_new_store)} {}

  /// What the stream of watches has brought.
  void hear_heartbeats(const etcd::heard_changes& heartbeats);
  /// @param events of one watch, by revision; not empty.
  void hear_events(const std::vector<watch_event>& events) { history_.note_events(events, session_.space()); }
  /// About once a second.
  void tick();

private:
  /// Asks which store etcd has, if that is in doubt; else for the next unconfirmed change. One request at a time.
  void identify();
  void confirm(const etcd_history::change& change);
  /// @param row what names the store; null: there is none.
  void compare(const entry* row);

  etcd_session& session_;
  etcd_ranges& ranges_;
  etcd_transactions& transactions_;
  etcd_history& history_;
  std::chrono::milliseconds deadline_;
  std::function<void()> on_new_store_;
  std::optional<std::uint64_t> store_;
  bool is_doubted_ = true, is_asked_ = false, is_set_back_ = false;
  std::uint64_t ticks_ = 0;
};

} // namespace glocal::store
