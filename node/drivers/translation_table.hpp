#pragma once
// Which flow a function's conntrack has turned into which: all that it has now, and those that ended before anybody
// had asked. The entry of a connection that the server refuses lives for one round trip.
//
// Memory: 150 bytes for each translated entry of the kernel's, so net.netfilter.nf_conntrack_max bounds that; and
// 12 MB at most for those that have ended.
// Threading: one thread at a time.

#include "actors/edge/shared/vnf_driver.hpp"
#include "node/drivers/conntrack_follower.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace glocal::node {

class translation_table final : public conntrack_listener {
public:
  using clock = std::chrono::steady_clock;

  /// The question about a new tuple comes after 0.1 s, or after the next dump. What is older is of a packet that the
  /// edge has not forwarded, and would be taken for the tuple's next user.
  static constexpr std::chrono::seconds question_timeout{5};
  /// More than an edge sets up between two questions.
  static constexpr std::size_t most_ended = 65'536;

  /// The time of the calls that follow.
  void set_time(clock::time_point now);

  void began(const conntrack_entry& entry) override;
  void ended(const conntrack_entry& entry) override;
  void dump_began() override { ++dumps_; }
  void listed(const conntrack_entry& entry) override;
  void dump_ended() override;

  /// The users of each tuple in their order: once those that have ended unasked, then the present one. Nothing of a
  /// tuple that is in several zones, as the question names none. Cost: O(log entries) for each.
  [[nodiscard]] std::vector<actors::translation_report::pair> answer(const std::vector<five_tuple>& translated);

  /// How many ended ones were forgotten unasked for want of room, since the last call.
  [[nodiscard]] std::uint64_t take_lost() noexcept { return std::exchange(lost_, 0); }
  [[nodiscard]] std::size_t size() const noexcept { return present_.size() + ended_.size(); }

private:
  /// The translated tuple, and its zone.
  using present_key = std::pair<five_tuple, std::uint16_t>;
  struct present_user {
    five_tuple original;
    std::uint32_t id = 0;
    /// `dumps_` when the kernel last spoke of it.
    std::uint32_t seen_in = 0;
    /// Until then it is kept beyond its end.
    clock::time_point awaited_until{};
  };
  /// The translated tuple, and a number that grows.
  using ended_key = std::pair<five_tuple, std::uint64_t>;
  struct ended_user {
    five_tuple original;
    std::uint16_t zone = 0;
  };

  void add(const conntrack_entry& entry, clock::time_point awaited_until);
  void keep_if_awaited(const present_key& key, const present_user& user);
  void answer_one(const five_tuple& translated, std::vector<actors::translation_report::pair>& out);

  std::map<present_key, present_user> present_;
  std::map<ended_key, ended_user> ended_;
  /// When each of `ended_` goes, oldest first. Those that were asked for have gone already.
  std::deque<std::pair<clock::time_point, ended_key>> expiries_;
  clock::time_point now_{};
  std::uint64_t ends_ = 0, lost_ = 0;
  std::uint32_t dumps_ = 0;
};

} // namespace glocal::node
