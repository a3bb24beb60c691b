#pragma once
// Which entries of a function's conntrack are worth storing, and when each has to be read.
//
// Events say only that something has happened, and none comes for a packet that changes no state. So an entry is read
// when it has lived for a second, after each later event, and when it would time out. Worth storing is a TCP entry
// that is established or half closed then, and a UDP entry that has had packets after its first half second. Short
// connections and DNS queries thus cost no write. Pings are known too, and never stored.
//
// Memory: 180 bytes for each open entry. Threading: one thread at a time.

#include "actors/edge/shared/session_table.hpp"
#include "node/drivers/conntrack_follower.hpp"

#include <chrono>
#include <queue>
#include <unordered_map>
#include <vector>

namespace glocal::node {

class session_tracker final : public conntrack_listener {
public:
  using clock = std::chrono::steady_clock;

  static constexpr std::chrono::milliseconds tcp_age{1000}, udp_age{1500};
  /// Each entry is reported again at least so often.
  static constexpr std::chrono::minutes longest_rest{5};

  /// @param is_traffic false for the entries of health checks and of reservations.
  explicit session_tracker(std::function<bool(const conntrack_entry&)> is_traffic)
      : is_traffic_{std::move(is_traffic)} {}

  /// The time of the calls that follow.
  void set_time(clock::time_point now) { now_ = now; }

  void began(const conntrack_entry& entry) override { see(entry, false); }
  void ended(const conntrack_entry& entry) override;
  void dump_began() override { ++dumps_; }
  void listed(const conntrack_entry& entry) override { see(entry, true); }
  void dump_ended() override;

  /// As session_table::report_all(): all that are worth storing become due, some with each call of due().
  void report_all(bool is_leaving);
  /// It is about to be made by netlink, and counts as reported.
  void expect(const model::connection& entry);
  /// Its packets skip the function, so its time-out does not show them.
  void note_active(const model::zoned_tuple& original);
  /// It is about to be deleted, or could not be made.
  void forget(const model::zoned_tuple& original);

  /// The original tuples of entries to read now. Each must be given to take().
  [[nodiscard]] std::vector<model::zoned_tuple> due(std::size_t most);
  /// @param found as of conntrack_editor::find().
  void take(const model::zoned_tuple& original, expected<model::connection, int> found);
  [[nodiscard]] std::optional<clock::time_point> next_due() const;
  [[nodiscard]] actors::session_news take_news();

  struct open_entry {
    const model::zoned_tuple& original;
    /// The source of its replies, which behind a forward is not the original's destination.
    const ip_address& responder;
    clock::time_point began;
  };
  /// How far a walk has come. It begins anew when the entries have been rehashed.
  struct place {
    std::size_t bucket = 0, buckets = 0;
  };
  /// Calls `visit` with the entries of the next buckets. @return whether more follow.
  bool visit_some(place& at, std::size_t buckets, const std::function<void(const open_entry&)>& visit) const;

private:
  struct tracked {
    /// Nothing until the event of one that is expected has come.
    std::optional<std::uint32_t> id{};
    std::uint32_t seen_in = 0;
    clock::time_point began{}, due_at{};
    /// Of UDP: what is left of its time-out at the first reading if it has had packets lately. 0: it has had.
    std::chrono::seconds timeout_if_active{0};
    model::tcp_state state = model::tcp_state::none;
    bool is_young = true, is_reported = false;
    ip_address responder{};
  };
  using by_original = std::unordered_map<model::zoned_tuple, tracked, model::hash_of_zoned_tuple>;
  using appointment = std::pair<clock::time_point, model::zoned_tuple>;

  /// Of report_all().
  struct sweep {
    clock::time_point asked;
    place at{};
  };

  /// As visit_some(), with each element of `entries_`.
  bool walk(this auto& self, place& at, std::size_t buckets, const auto& visit);
  void sweep_some(std::size_t most);
  void see(const conntrack_entry& entry, bool is_listed);
  void schedule(by_original::value_type& entry, clock::time_point when);
  by_original::iterator end(by_original::iterator entry);
  void close(by_original::iterator entry, model::connection closed);

  const std::function<bool(const conntrack_entry&)> is_traffic_;
  by_original entries_;
  /// One that is not its entry's `due_at` is void.
  std::priority_queue<appointment, std::vector<appointment>, std::greater<>> appointments_;
  std::vector<model::zoned_tuple> ended_;
  std::unordered_map<model::zoned_tuple, model::connection, model::hash_of_zoned_tuple> changed_;
  std::optional<sweep> sweep_;
  clock::time_point now_{};
  std::uint32_t dumps_ = 0;
  bool is_leaving_ = false;
};

} // namespace glocal::node
