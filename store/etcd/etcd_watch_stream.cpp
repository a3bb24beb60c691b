#include "store/etcd/etcd_watch_stream.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <set>

namespace glocal::store {

/// Where each watch is to go on. Thread-safe: the client's thread keeps it up to date, and may outlive the stream.
class etcd_watch_stream::positions {
public:
  void add(const etcd::watched_rows& rows) {
    const std::lock_guard lock{mutex_};
    joined_[rows.id] = rows;
  }

  /// The connection goes on to tell of it until it is opened anew; nobody listens.
  void remove(watch_id id) {
    const std::lock_guard lock{mutex_};
    joined_.erase(id);
    awaited_.erase(id);
  }

  /// @return what the new connection asks for.
  [[nodiscard]] std::string begin_connection(const etcd::row_space& space) {
    std::vector<etcd::watched_rows> all;
    const std::lock_guard lock{mutex_};
    awaited_.clear();
    heartbeats_ = 0;
    for (const auto& [id, watched] : joined_) {
      all.push_back(watched);
      awaited_.insert(id);
    }
    return etcd::watch_requests(space, all);
  }

  /// @return whether the connection is worth keeping.
  [[nodiscard]] bool count_heartbeat() {
    const std::lock_guard lock{mutex_};
    return awaited_.empty() || ++heartbeats_ < heartbeats_to_begin;
  }

  /// Nothing if the watch was removed.
  [[nodiscard]] std::optional<update> follow(etcd::heard_changes what, const etcd::row_space& space) {
    using enum update::kind;
    // Etcd says so only of a watch that has been told all.
    const bool is_progress = what.changes.empty() && !what.created && !what.canceled;
    std::vector<watch_event> events;
    const std::lock_guard lock{mutex_};
    const auto watched = joined_.find(what.id);
    if (watched == joined_.end())
      return std::nullopt;
    // The rest of a revision that comes in fragments is told with it again, if the stream breaks off between.
    if (!what.changes.empty())
      watched->second.from = what.changes.back().at + (what.fragment ? 0 : 1);
    else if (is_progress)
      watched->second.from = std::max(watched->second.from, what.at + 1);
    for (auto& change : what.changes)
      if (auto event = etcd::event_of(std::move(change), space, watched->second))
        events.push_back(std::move(*event));
    if (what.created)
      awaited_.erase(what.id);
    if (what.canceled)
      joined_.erase(watched);
    const auto said = what.canceled ? canceled : what.created ? created : is_progress ? progress : changes;
    return update{what.id, said, what.at, std::move(events)};
  }

private:
  /// A stream that has brought so many and has not begun all its watches never will: the gateway begins to answer the
  /// first of a body's requests, and what it has not read of the body by then may be lost to it (net/http of Go says
  /// so).
  static constexpr std::size_t heartbeats_to_begin = 4;

  std::mutex mutex_;
  std::map<watch_id, etcd::watched_rows> joined_;
  /// Of the present connection: joined ones that etcd has not begun yet, and the heartbeats it has brought.
  std::set<watch_id> awaited_;
  std::size_t heartbeats_ = 0;
};

etcd_watch_stream::etcd_watch_stream(etcd_session& session, std::chrono::milliseconds silence_limit, handlers on)
    : session_{session}, on_{std::move(on)}, timer_{silence_limit}, positions_{std::make_shared<positions>()} {}

etcd_watch_stream::~etcd_watch_stream() {
  if (is_open())
    session_.client().close(stream_);
}

void etcd_watch_stream::add(const etcd::watched_rows& rows) {
  positions_->add(rows);
}

void etcd_watch_stream::remove(watch_id id) {
  positions_->remove(id);
}

void etcd_watch_stream::open() {
  timer_.hear();
  // `this` is only for what is posted.
  const auto on_line = [this, shared = session_.shared(), watches = positions_](std::string_view line) {
    auto heard = etcd::decode_changes(line);
    if (!heard || !shared->is_ours(heard->cluster))
      return false;
    auto& what = heard->value;
    if (what.id == etcd::heartbeat_watch) {
      shared->post([this, what] { hear(what); });
      return !what.canceled && watches->count_heartbeat();
    }
    if (auto followed = watches->follow(std::move(what), shared->space))
      shared->post([this, told = std::move(*followed)]() mutable { hear(std::move(told)); });
    return true;
  };
  const auto body = [shared = session_.shared(), watches = positions_] {
    return watches->begin_connection(shared->space);
  };
  stream_ = session_.client().stream("/v3/watch", body, on_line);
}

void etcd_watch_stream::reopen() {
  timer_.reopen();
  session_.client().restart(stream_, false);
}

bool etcd_watch_stream::leave_if_silent() {
  if (!timer_.leave())
    return false;
  session_.client().restart(stream_, true);
  return true;
}

void etcd_watch_stream::hear(const etcd::heard_changes& heartbeat) {
  timer_.hear_heartbeat(heartbeat.created);
  on_.heartbeat(heartbeat);
}

void etcd_watch_stream::hear(update heard) {
  if (!heard.events.empty())
    timer_.hear();
  if (heard.what == update::kind::created)
    timer_.hear_watch_begin();
  on_.watch(std::move(heard));
}

} // namespace glocal::store
