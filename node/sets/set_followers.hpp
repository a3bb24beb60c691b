#pragma once
// Keeps all sets of an edge at the heads that the store has. Each set has a thread, so that a small change of one does
// not wait for the load of another.
//
// An edge also reads the sets that no service names yet: they give labels, and a service that comes to name one is in
// force at once. It reads none before it knows its services, which say how much of each it needs.
//
// A set that a service names stays in force when the store has lost it (set_lineage.hpp). So do the holders and
// the records, if any service names a set.
//
// Threading: thread-safe.

#include "node/sets/set_replica.hpp"

#include <condition_variable>
#include <thread>

namespace glocal::node {

class set_followers {
public:
  /// From now on `sets` are unread until list(). @param directory for the edge's own copies.
  set_followers(actors::set_rows rows, std::shared_ptr<actors::edge_sets> sets, const cluster_config& config,
                const node_config& self, std::filesystem::path directory);
  /// Waits for the threads, which give up a build and finish a call of the store.
  ~set_followers();
  set_followers(const set_followers&) = delete;
  set_followers& operator=(const set_followers&) = delete;

  /// The set's row in the store; nothing: it has gone.
  void offer(const std::string& name, const std::optional<std::string>& head);
  /// These are all sets that the store has. Each of them has been offered.
  void list(const std::set<std::string>& names);

  [[nodiscard]] std::map<std::string, replica_state> states() const;
  /// As of edge_sets.
  [[nodiscard]] std::vector<std::string> missing() const;
  [[nodiscard]] bool await_names(std::chrono::milliseconds longest) const;
  /// Bytes that the edge has left for sets.
  [[nodiscard]] std::uint64_t room() const;

private:
  struct follower {
    std::optional<std::string> head;
    /// The head or the services have changed since the thread last looked.
    bool is_due = true;
    /// The set was deleted, and the thread has ended.
    bool has_ended = false;
    replica_state state;
    std::jthread thread;
  };

  void run(const std::string& name, follower& its, const std::stop_token& stop);
  struct next_step {
    /// Nothing: only after a change.
    std::optional<std::chrono::steady_clock::time_point> at{};
    /// A new head does not hurry it: a set that is too large may change all the time.
    bool has_failed = false;
    /// The set is gone from the edge too.
    bool is_forgotten = false;
  };
  next_step step(const std::string& name, set_replica& replica, const std::optional<std::string>& row, follower& its,
                 const std::stop_token& stop);

  const actors::set_rows rows_;
  const std::shared_ptr<actors::edge_sets> sets_;
  const set_scope own_scope_;
  const std::uint64_t limit_bytes_;
  const std::filesystem::path directory_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::map<std::string, follower> followers_;
};

} // namespace glocal::node
