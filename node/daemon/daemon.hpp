#pragma once
// One node, composed of its roles: everything a glocald is made of is constructed, wired and ended in this folder.
//
// Order of construction, and the reverse at the end: actor system → what the roles open → transport → the supervision
// tree → HTTP API. The tree:
//
//   node (one for one)
//   ├─ role/store (rest for one)         store/embedded-register, store
//   └─ store-clients (rest for one)
//      ├─ store/client                   the store, as this node's actors see it
//      └─ roles (one for one)
//         ├─ role/store-tasks            store/placement, store/catalogue, store/digests
//         ├─ role/edge (rest for one)    store/cache, edge/N with the edge's actors (one for one)
//         ├─ role/lisp                   lisp/N
//         ├─ role/mano                   mano
//         └─ api                         api/watches, api/store
//
// A crash in one role restarts no actor of another. A crash of the store client restarts all who hold a handle of it,
// and not the store node. When a role's supervisor gives up, the node ends.
//
// Threading: constructed, waited for and destroyed by one thread.

#include "base/expected.hpp"
#include "node/config/config.hpp"
#include "node/config/thread_sizing.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

namespace glocal::node {

struct daemon_options {
  /// For the socket (NAME.sock), an edge's flows and the records of what the VNF driver made.
  std::filesystem::path run_dir;
  /// For the store; it may be the same.
  std::filesystem::path data_dir;
  /// In place of the cluster file's `security.certificates`; empty: that.
  std::filesystem::path certificates = {};
  node_threads threads{};
};

class daemon {
public:
  /// Starts the node `name` of `config`. @param on_failure called once, on any thread, when the supervision tree has
  /// given up: the process should end with a failure. @error text for the operator: what could not be started and why.
  /// REQUIRES: `config` outlives the daemon; `name` is one of its nodes.
  [[nodiscard]] static expected<std::unique_ptr<daemon>, std::string>
  start(const cluster_config& config, const std::string& name, const daemon_options& options,
        std::function<void(std::string)> on_failure);

  /// Stops actors, lcore and VNF instances of this node, in this order.
  ~daemon();
  daemon(const daemon&) = delete;
  daemon& operator=(const daemon&) = delete;

  /// Its VNF instances are to go on when it ends: another process follows.
  void leave_instances() noexcept;
  /// Tells the other edges to wait for this one's stateful instances. Blocks for two seconds at most.
  void announce_reload();

private:
  struct parts;
  explicit daemon(std::unique_ptr<parts> made);

  std::unique_ptr<parts> parts_;
};

} // namespace glocal::node
