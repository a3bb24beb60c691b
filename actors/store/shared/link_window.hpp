#pragma once
// How much a shard, a client, or the watches of a store node may have on their way to another node: what has arrived
// there within the last `target`, and a little more. So it doubles with each round trip while the link has room, a
// queue before the link is hardly longer than the target, and all who share the link get equal parts. As FAST TCP (Wei
// et al., IEEE/ACM ToN 14(6), 2006).
//
// The connection's own window lets a thin link queue seconds, and members that answer so late are dropped
// (docs/store.md, "Slow links").
//
// What has arrived it learns from *marks*: numbered questions behind the bytes, which the other node answers before
// any disk is involved. It decides when something is sent, never what is true. Pure value; amounts are bytes.

#include "runtime/transport/transport.hpp"
#include "store/api/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace glocal::actors {

/// Tables whose use grows with the traffic, and waits for windows. The others steer it, which is needed most when there
/// is too much.
[[nodiscard]] constexpr bool is_bulk(store::table of) noexcept {
  return of == store::table::flows || of == store::table::translations || of == store::table::user ||
         of == store::table::sets || of == store::table::sessions;
}

class link_window {
public:
  /// A quarter of the time in which a member has to get on: its answer waits in the queue of the way back, too. Over a
  /// long link it is twice the quickest round trip, or somewhat more than one that has been steady; 0.6 s at most.
  static constexpr std::chrono::milliseconds target{150};
  /// A connection that is full refuses acknowledgements, too.
  static constexpr std::size_t most_of_a_connection = runtime::transport_limits{}.window_bytes / 4 * 3;
  /// What an operation takes in a frame, about, without its key and its value.
  static constexpr std::size_t beside_a_row = 16;

  link_window(std::size_t least, std::size_t most) noexcept : most_{most}, size_{least}, portion_{least} {}
  /// @param shards of this node, which have a window each.
  explicit link_window(std::size_t shards) noexcept;

  [[nodiscard]] std::size_t size() const noexcept { return std::min(size_, most_); }
  /// For anything, however large.
  [[nodiscard]] bool has_room(std::size_t behind = 0) const noexcept {
    return sent_ - arrived_ + reserved_ + behind < size();
  }
  /// What the link carries in a quarter of the target, as far as is known: a message that keeps nobody waiting.
  [[nodiscard]] std::size_t portion() const noexcept { return portion_; }

  /// About so much will be sent before the next end_turn().
  void reserve(std::size_t amount) noexcept { reserved_ += amount; }
  void sent(std::size_t amount) noexcept;
  void end_turn() noexcept { reserved_ = 0; }

  /// Some eight times a window, and again when no answer comes.
  [[nodiscard]] bool wants_mark(store::timestamp now) const noexcept;
  void mark(std::uint64_t number, store::timestamp now);
  /// False for a number that is no mark's.
  bool answered(std::uint64_t number, store::timestamp now);
  void tick(store::timestamp now);

private:
  using duration = store::timestamp::duration;
  struct open_mark {
    std::uint64_t number = 0, behind = 0, under_way = 0;
    store::timestamp at{};
  };
  /// A time in which nothing was sent that could make a queue.
  struct lull {
    store::timestamp since;
    duration quickest;
  };
  struct arrival {
    std::uint64_t amount = 0;
    store::timestamp at{};
  };

  void note_round_trip(duration took, store::timestamp now) noexcept;

  std::uint64_t most_, size_, portion_, reserved_ = 0;
  /// Running totals.
  std::uint64_t sent_ = 0, arrived_ = 0;
  duration quickest_ = duration::max(), steady_{}, own_target_ = target;
  store::timestamp steady_since_{};
  std::optional<lull> lull_;
  std::deque<open_mark> marks_;
  /// Those that are part of `size_`.
  std::deque<arrival> arrivals_;
};

} // namespace glocal::actors
