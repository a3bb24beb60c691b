#pragma once
// The changes by which an etcd's history can be told from another one with the same revisions: the last heartbeat, the
// last put and the last erasure that a watcher was told of, and this store's own last write. etcd_identity.hpp says
// what is done with them.
//
// Pure. Threading: one owner.

#include "store/etcd/row_codec.hpp"

#include <deque>
#include <optional>
#include <vector>

namespace glocal::store {

class etcd_history {
public:
  using change = etcd::heard_changes::change;
  /// More come together only while etcd serves watches and no reads.
  static constexpr std::size_t max_unconfirmed = 48;

  void note_heartbeats(const etcd::heard_changes& heartbeats);
  /// @param events of one watch, by revision; not empty.
  void note_events(const std::vector<watch_event>& events, const etcd::row_space& space);
  /// A transaction that etcd has carried out at revision `at`.
  void note_transaction(const batch& operations, const std::vector<op_result>& results, revision at,
                        const etcd::row_space& space);
  /// A new connection has begun. @param confirms the changes noted so far become unconfirmed; else they are dropped.
  void begin_connection(bool confirms);

  /// The oldest change of an earlier connection that etcd has not been asked for; null if there is none.
  [[nodiscard]] const change* unconfirmed() const noexcept {
    return unconfirmed_.empty() ? nullptr : &unconfirmed_.front();
  }
  /// REQUIRES: there is one.
  void drop_unconfirmed() { unconfirmed_.pop_front(); }
  /// Of all revisions that were noted.
  [[nodiscard]] revision newest() const noexcept { return newest_; }

private:
  revision newest_ = 0;
  /// The last of each on this connection.
  std::optional<change> heartbeat_, put_, erasure_, written_;
  std::deque<change> unconfirmed_;
};

} // namespace glocal::store
