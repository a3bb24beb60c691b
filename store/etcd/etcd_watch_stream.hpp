#pragma once
// The one stream that carries all watches of an etcd_store, and the heartbeats. It remembers how far each watch has
// come, so that a new connection goes on from there.
//
// It ends with its session. Threading: the session's owner; lines are decoded on the client's thread.

#include "store/etcd/etcd_session.hpp"
#include "store/etcd/stream_timer.hpp"

#include <memory>
#include <vector>

namespace glocal::store {

class etcd_watch_stream {
public:
  /// What one line says of one watch.
  struct update {
    enum class kind : std::uint8_t {
      /// No more than its events.
      changes,
      created,
      /// The watch has been told all up to `at`.
      progress,
      /// Etcd no longer has what followed; the watch is out of the stream.
      canceled
    };
    watch_id id = 0;
    kind what = kind::changes;
    revision at = 0;
    std::vector<watch_event> events;
  };
  /// Called in the owner.
  struct handlers {
    std::function<void(const etcd::heard_changes&)> heartbeat;
    std::function<void(update)> watch;
  };

  etcd_watch_stream(etcd_session& session, std::chrono::milliseconds silence_limit, handlers on);
  ~etcd_watch_stream();
  etcd_watch_stream(const etcd_watch_stream&) = delete;
  etcd_watch_stream& operator=(const etcd_watch_stream&) = delete;

  /// It is asked for from the next connection on.
  void add(const etcd::watched_rows& rows);
  void remove(watch_id id);

  [[nodiscard]] bool is_open() const noexcept { return stream_ != 0; }
  /// REQUIRES: it is not open.
  void open();
  /// Begins a new connection at the same endpoint. REQUIRES: it is open.
  void reopen();

  void tick(stream_timer::time_point now) noexcept { timer_.tick(now); }
  [[nodiscard]] bool is_silent() const noexcept { return is_open() && timer_.is_silent(); }
  /// Opens it at the next endpoint, if it has been silent for long enough. @return whether it has.
  [[nodiscard]] bool leave_if_silent();

private:
  class positions;

  void hear(const etcd::heard_changes& heartbeat);
  void hear(update heard);

  etcd_session& session_;
  handlers on_;
  stream_timer timer_;
  std::shared_ptr<positions> positions_;
  etcd_client::stream_id stream_ = 0;
};

} // namespace glocal::store
