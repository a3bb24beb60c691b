// The histories of all carrier-grade NATs in the store (actors/subscribers/pool_history.hpp).
//
// Each call blocks, and throws api_refusal or set_error.
#pragma once

#include "actors/subscribers/pool_history.hpp"
#include "node/api/store_caller.hpp"

namespace glocal::node {

/// By class, as they are now: the rows, and what the catalogue and the instances have said since these were written.
[[nodiscard]] std::map<std::string, actors::pool_history> read_pool_histories(const store_caller& caller);

/// Writes the rows. Any number of nodes may, as each write is a compare-and-set. Threading: one thread.
class pool_historian {
public:
  explicit pool_historian(store_caller caller) : caller_{std::move(caller)} {}

  /// Cost: one read while nothing changes, and a scan of the heartbeats if a pool has ever changed.
  void keep_up();

private:
  const store_caller caller_;
  /// Of the catalogue's head, when all was written and settled.
  std::optional<store::revision> settled_at_;
  bool has_former_pools_ = false;
};

} // namespace glocal::node
