#pragma once
// How much a shard may have on its way to another store node: what has arrived there within the last `target`, and
// a little more. So it doubles with each round trip while the link has room, a queue before the link is hardly longer
// than the target, and all who share the link get equal parts. As FAST TCP (Wei et al., IEEE/ACM ToN 14(6), 2006).
//
// The connection's own window lets a thin link queue seconds, and members that answer so late are dropped
// (docs/store.md, "Thin links between store nodes").
//
// What has arrived it learns from *marks*: numbered questions behind the bytes, which the other node answers before
// any disk is involved. It decides when something is sent, never what is true. Pure value; amounts are bytes.

#include "store/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace glocal::actors {

class link_window {
public:
  /// A quarter of the time in which a member has to get on: its answer waits in the queue of the way back, too. Over a
  /// long link it is twice the quickest round trip.
  static constexpr std::chrono::milliseconds target{150};

  /// @param shards of this node, which have a window each.
  explicit link_window(std::size_t shards) noexcept;

  [[nodiscard]] std::size_t size() const noexcept { return std::min(size_, most_); }
  /// For anything, however large.
  [[nodiscard]] bool has_room() const noexcept { return sent_ - arrived_ + reserved_ < size(); }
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
