#pragma once
// Who is where on the links of this edge (IP address → MAC address), and the packets that wait to know.
//
// Learned are answers to what was asked, and on-link senders that ask for an address of ours; nothing else, so that
// nobody fills or poisons the table unasked. A confirmed neighbour is used until a renewed question stays unanswered.
// In a full table a new one takes the place of the one confirmed longest ago, of the port that has the most.
// The table keeps time and state; asking and sending is the switch's.
//
// Threading: one thread. Only the constructor allocates. Sources: RFC 826, RFC 4861 section 7, RFC 6583.

#include "dataplane/switch/tables/hash_index.hpp"
#include "dataplane/switch/tables/hold_buffer.hpp"
#include "dataplane/switch/tables/switch_config.hpp"
#include "dataplane/wire/packet.hpp"

#include "base/net.hpp"

#include <utility>

namespace glocal::dataplane {

struct neighbour {
  ip_address address;
  port_id port = 0;
  /// False: being asked for, `mac` is not known.
  bool resolved = false;
  mac_address mac;
  /// Questions since the last answer.
  std::uint32_t attempts = 0;
  std::uint64_t asked_ns = 0, confirmed_ns = 0;
  std::uint32_t hold = none;
  /// In the queue it is in.
  std::uint32_t older = none, newer = none;
};

class neighbour_table {
public:
  using holds = hold_buffer<packet, std::uint32_t>;

  explicit neighbour_table(const switch_config& config);

  struct answer {
    /// Into operator[]; `none` when it is not entered.
    std::uint32_t neighbour = none;
    /// The caller is to ask now: the question is counted as asked.
    bool ask = false;
  };

  /// Whether a packet may wait for a neighbour at that port. Who sweeps a subnet's empty addresses gets half of the
  /// room, which bounds the questions, too. @param is_expected there is reason to believe in it: it is configured, or
  /// began the flow.
  [[nodiscard]] bool may_wait(port_id port, bool is_expected) const noexcept {
    return holds_.free_items() > 0 && held_by_port_[port] <= (is_expected ? 4 : 1) * holds_.free_items();
  }

  /// Whether one more may be asked for whom no packet waits.
  [[nodiscard]] bool may_ask() const noexcept { return asked_.size < holds_.free_items() / 2; }
  /// Those of the port are used until a new question stays unanswered. Cost: O(their number).
  void doubt(port_id port, std::uint64_t now_ns) noexcept;

  /// The neighbour a packet is about to be sent to, entered if it is new and `create`.
  [[nodiscard]] answer use(port_id port, const ip_address& address, std::uint64_t now_ns, bool create) noexcept;

  /// As use(), the address of who is there and needs no question; else nullptr, and no change. Valid until the next
  /// call. Cost: a few ns for one of those asked for last.
  [[nodiscard]] const mac_address* find_ready(port_id port, std::uint32_t v4_address, std::uint64_t now_ns) noexcept {
    auto& recent = recent_[(v4_address ^ v4_address >> 8 ^ port) % recent_.size()];
    const bool is_it = recent.address == v4_address && recent.port == port && recent.changes == changes_;
    if (is_it && now_ns < recent.until_ns) [[likely]]
      return &recent.mac;
    return find_ready(port, ip_address::v4(v4_address), now_ns, recent);
  }
  [[nodiscard]] const mac_address* find_ready(port_id port, const ip_address& address, std::uint64_t now_ns) noexcept {
    if (address.is_v4())
      return find_ready(port, address.v4_value(), now_ns);
    const auto words = address.words();
    auto& [recent_words, recent] = recent_v6_[(words[1] >> 56 ^ words[1] >> 48 ^ port) % recent_v6_.size()];
    const bool is_it =
        recent_words[0] == words[0] && recent_words[1] == words[1] && recent.port == port && recent.changes == changes_;
    if (is_it && now_ns < recent.until_ns) [[likely]]
      return &recent.mac;
    const auto* found = find_ready(port, address, now_ns, recent);
    if (found != nullptr)
      recent_words = words;
    return found;
  }

  /// Keeps `waiting` until the neighbour is learned. REQUIRES: not resolved.
  [[nodiscard]] holds::outcome hold(std::uint32_t neighbour, const packet& waiting, std::uint64_t now_ns) noexcept;
  [[nodiscard]] std::optional<packet> take_held(std::uint32_t neighbour) noexcept;

  /// `address` is at `mac`. Unknown addresses are entered only if `create`. @return the neighbour if it was taken over;
  /// the caller sends what take_held() gives.
  std::uint32_t learn(port_id port, const ip_address& address, const mac_address& mac, std::uint64_t now_ns,
                      bool create) noexcept;

  /// Calls `ask(neighbour&)` for each whose question is to be repeated, and `give_up(index)` for each that did not
  /// answer in time, before it is removed; give_up must take what is held.
  template <class Ask, class GiveUp>
  void expire(std::uint64_t now_ns, Ask&& ask, GiveUp&& give_up) noexcept {
    while (asked_.oldest != none && now_ns >= deadline()) {
      const auto index = asked_.oldest;
      auto& each = table_[index];
      if (each.attempts >= max_attempts_) {
        give_up(index);
        remove(index);
        continue;
      }
      ++each.attempts;
      each.asked_ns = now_ns;
      requeue(index, false);
      ask(each);
    }
  }
  /// When expire() next has something to do; the end of time when nobody is asked for.
  [[nodiscard]] std::uint64_t deadline() const noexcept {
    return asked_.oldest == none ? UINT64_MAX : table_[asked_.oldest].asked_ns + interval_ns_;
  }

  /// The neighbours of a port that is gone. REQUIRES: give_up as above.
  template <class GiveUp>
  void remove_port(port_id port, GiveUp&& give_up) noexcept {
    while (known_[port].oldest != none)
      remove(known_[port].oldest);
    for (auto next = asked_.oldest; next != none;)
      if (const auto index = std::exchange(next, table_[next].newer); table_[index].port == port) {
        give_up(index);
        remove(index);
      }
  }

  [[nodiscard]] const neighbour& operator[](std::uint32_t index) const noexcept { return table_[index]; }
  [[nodiscard]] std::size_t held() const noexcept { return holds_.items(); }

private:
  struct queue {
    std::uint32_t oldest = none, newest = none, size = 0;
  };

  [[nodiscard]] std::uint64_t hash(port_id port, const ip_address& address) const noexcept;
  [[nodiscard]] std::uint32_t find(port_id port, const ip_address& address) const noexcept;
  [[nodiscard]] std::uint32_t create(port_id port, const ip_address& address) noexcept;
  void remove(std::uint32_t index) noexcept;
  [[nodiscard]] queue& queue_of(const neighbour& one) noexcept { return one.resolved ? known_[one.port] : asked_; }
  void enqueue(std::uint32_t index) noexcept;
  void dequeue(std::uint32_t index) noexcept;
  /// Makes it the newest of those that are `resolved`, or not.
  void requeue(std::uint32_t index, bool resolved) noexcept;

  const std::uint64_t interval_ns_, reachable_ns_, secret_;
  const std::uint32_t max_attempts_;
  const std::size_t max_held_;
  pool<neighbour> table_;
  hash_index index_;
  holds holds_;
  /// Those being resolved, by their last question; and by port the others, by their last answer.
  queue asked_;
  std::array<queue, max_ports> known_;
  std::array<std::uint32_t, max_ports> held_by_port_{};
  /// Found last, by port and address. Good until then, as long as `changes` is the table's.
  struct recent_find {
    std::uint32_t address = 0;
    port_id port = no_port;
    mac_address mac;
    std::uint64_t changes = 0, until_ns = 0;
  };
  [[nodiscard]] const mac_address* find_ready(port_id port, const ip_address& address, std::uint64_t now_ns,
                                              recent_find& keep) const noexcept;
  std::array<recent_find, 64> recent_;
  /// With the words of their addresses.
  struct recent_find_v6 {
    std::array<std::uint64_t, 2> words{};
    recent_find found;
  };
  std::array<recent_find_v6, 64> recent_v6_;
  /// Of who is in the table and where.
  std::uint64_t changes_ = 1;
};

} // namespace glocal::dataplane
