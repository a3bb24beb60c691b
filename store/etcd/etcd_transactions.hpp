#pragma once
// Runs an etcd_store's batches as etcd transactions.
//
// - What came while an earlier request was under way goes as the next transaction: of one lane, of which there are few;
//   a key has its lane, so that what is done to it happens in its caller's order.
// - An answer that was lost is asked for again, as store_client does: a conditional write that finds its own value
//   succeeded, and one that finds another's, where entries are changed, does not know. Tables that are volatile are not
//   asked again, nor are writes that are to happen at most once. An answer that is too large counts as lost, and its
//   operations go again in smaller transactions; but no get that would find a later write.
//
// It ends with its session, and what else it is given outlives it. Threading: the session's owner.

#include "store/api/store.hpp"
#include "store/etcd/etcd_history.hpp"
#include "store/etcd/etcd_session.hpp"

#include <array>
#include <deque>
#include <memory>

namespace glocal::store {

class etcd_transactions {
public:
  /// @param max_open_operations beyond them, batches fail as overloaded. @param history hears of each write.
  etcd_transactions(etcd_session& session, std::size_t max_open_operations, etcd_history& history,
                    etcd_store_status& status)
      : session_{session}, max_open_operations_{max_open_operations}, history_{history}, status_{status} {}

  /// `done` is called later, never from here. @param at_most_once a write that may have happened is not sent again, and
  /// ends with timeout.
  void execute(batch operations, std::chrono::milliseconds within, bool at_most_once, store::batch_callback done);
  /// Fails the queued operations whose deadline has passed.
  void fail_late();

  [[nodiscard]] std::size_t open_operations() const noexcept { return open_operations_; }

private:
  /// Transactions under way at once: enough to fill etcd's own batches.
  static constexpr std::size_t lane_count = 4;

  struct call;
  struct flight;
  struct item {
    std::shared_ptr<call> owner;
    std::size_t place = 0;
    operation op;
    bool at_most_once = false;
    bool may_have_happened = false;
    /// It was in a transaction whose answer was too large.
    bool goes_with_few = false;
  };
  struct lane_state {
    std::deque<item> queue;
    bool busy = false;
  };

  void pump(std::size_t lane);
  [[nodiscard]] std::shared_ptr<flight> take_flight(std::size_t lane);
  void land(const std::shared_ptr<flight>& landed);
  void finish(const item& one, op_result result);
  void fail(const item& one, store_error why);
  void settle(call& done);

  etcd_session& session_;
  std::size_t max_open_operations_;
  etcd_history& history_;
  etcd_store_status& status_;
  std::array<lane_state, lane_count> lanes_;
  std::size_t open_operations_ = 0;
};

} // namespace glocal::store
