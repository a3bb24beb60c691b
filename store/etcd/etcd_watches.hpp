#pragma once
// The watches of an etcd_store: a snapshot of each, and one stream for all of them from there on.
//
// A stream that is silent for `silence_limit`, as a member cut off from the others is, makes the watches suspect and is
// opened at the next endpoint (stream_timer.hpp says when). What etcd has compacted meanwhile is told as a resync.
//
// It ends with its session, and what else it is given outlives it. Threading: the session's owner.

#include "store/etcd/etcd_identity.hpp"
#include "store/etcd/etcd_watch_stream.hpp"

#include <map>
#include <memory>

namespace glocal::store {

class etcd_watches {
public:
  /// It may add and remove watches, its own too.
  using events_callback = std::function<void(std::vector<watch_event>)>;

  /// @param identity is told what the stream brings. @param deadline of each range of a snapshot.
  etcd_watches(etcd_session& session, etcd_ranges& ranges, etcd_identity& identity, etcd_store_counters& counters,
               std::chrono::milliseconds deadline, std::chrono::milliseconds silence_limit);

  /// As etcd_store::watch.
  [[nodiscard]] watch_id add(table of, std::string prefix, revision from, events_callback on_events,
                             bool wants_progress);
  void remove(watch_id id);
  /// About once a second.
  void tick(timestamp now);

  /// What the next add() returns.
  [[nodiscard]] watch_id next_id() const noexcept { return next_watch_; }
  [[nodiscard]] bool contains(watch_id id) const { return watches_.contains(id); }
  [[nodiscard]] std::size_t size() const noexcept { return watches_.size(); }
  [[nodiscard]] std::size_t not_live() const;

private:
  struct open_watch;
  struct snapshot;

  void take_snapshot(watch_id id);
  void ask_for_page(watch_id id, const std::shared_ptr<snapshot>& taken);
  void on_page(watch_id id, const std::shared_ptr<snapshot>& taken, etcd_ranges::outcome got);
  /// Adds it to the stream.
  void join(open_watch& watch);
  /// For those that have joined. Later, while that would keep another one from ever becoming live.
  void reopen_stream();
  void hear(etcd_watch_stream::update heard);
  void hear_events(watch_id id, std::vector<watch_event> events);
  void hear_created(watch_id id, revision now_at);
  void hear_heartbeat(const etcd::heard_changes& heard);
  void hear_progress(watch_id id, revision at);
  void hear_canceled(watch_id id);
  void become_live(open_watch& watch);
  void deliver(const open_watch& watch, std::vector<watch_event> events);

  etcd_ranges& ranges_;
  etcd_identity& identity_;
  etcd_store_counters& counters_;
  std::chrono::milliseconds deadline_;
  etcd_watch_stream stream_;
  std::map<watch_id, std::shared_ptr<open_watch>> watches_;
  watch_id next_watch_ = etcd::heartbeat_watch + 1;
  bool is_to_reopen_ = false;
  std::uint64_t ticks_ = 0;
};

} // namespace glocal::store
