#pragma once
// Takes the rows of flows that have ended out of the store, and asks until it has answered: they hang on the edge's
// lease, so what is left would stay for as long as the edge runs.
//
// Only a row that this edge wrote is erased, by its version: the tuple may have been decided again meanwhile.
// Threading: none; it lives in an actor, which adds handler() to its behavior. What waits is lost with that actor.

#include "actors/edge/flow_memory.hpp"
#include "actors/store/actor_store.hpp"

#include <deque>
#include <functional>

namespace glocal::actors {

class flow_eraser {
public:
  /// What its actor knows of flows that begin again while their rows are to go.
  struct keeper {
    std::function<bool(const connection_key&)> is_in_use = [](const connection_key&) { return false; };
    /// Of one that is in use: its row may be gone.
    std::function<void(const connection_key&)> publish_again;
  };

  flow_eraser(caf::event_based_actor& self, actor_store& store, std::string edge, keeper of_flows);

  /// From the next flush() on. @param version 0: not known, nor whether there is a row; that costs a round trip more.
  void add(const connection_key& of, store::revision version);
  void flush();
  [[nodiscard]] caf::message_handler handler();
  /// Rows that the store has not answered for.
  [[nodiscard]] std::size_t size() const noexcept { return waiting_.size() + under_way_; }

private:
  struct row {
    connection_key of;
    store::revision version = 0;
  };
  void send(std::vector<row> rows);
  void settle(const row& asked, const store::op_result& result);

  caf::event_based_actor& self_;
  actor_store& store_;
  const std::string edge_;
  const keeper keeper_;
  std::deque<row> waiting_;
  std::size_t under_way_ = 0;
  bool is_pausing_ = false;
};

} // namespace glocal::actors
