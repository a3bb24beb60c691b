#pragma once
// Sends Map-Notifies that nobody asked for, and repeats each until it is acknowledged or has had all its tries (RFC
// 9301 section 5.7).
//
// Soft state of one node. Threading: one owner.

#include "actors/lisp/effects.hpp"
#include "actors/lisp/map_server_counters.hpp"
#include "actors/lisp/settings.hpp"

#include <functional>
#include <map>
#include <string>

namespace glocal::lisp {

/// What a Map-Notify tells a subscriber.
struct published_change {
  /// The key of its row; empty if the receiver is no subscriber.
  std::string subscription;
  ip_prefix changed;
  /// Times it was sent, under whichever nonces.
  std::uint32_t attempts = 0;
};

class notify_retransmitter {
public:
  static constexpr std::size_t max_unacknowledged = 100'000;

  struct notify {
    /// Whose key signs the acknowledgement.
    const site* of = nullptr;
    std::uint64_t nonce = 0;
    /// Of its record.
    eid_prefix about;
    published_change tells;
    datagram message;
  };
  /// Returns true if the change will be sent under a new nonce, so that this Map-Notify is not to be repeated.
  using replacement = std::function<bool(const published_change&, std::uint64_t nonce)>;

  /// @param counters outlives this.
  notify_retransmitter(std::chrono::milliseconds pause, std::uint32_t tries, map_server_counters& counters)
      : pause_{pause}, tries_{tries}, counters_{counters} {}

  /// REQUIRES: not is_full().
  void send(notify one, time_point now, effects& out);
  /// @return false if no Map-Notify waits for it. One that is signed with another key is refused, and ends nothing.
  [[nodiscard]] bool acknowledge(const map_notify_ack& ack, const datagram_view& in);
  void repeat(time_point now, const replacement& is_replaced, effects& out);

  [[nodiscard]] bool is_full() const noexcept { return waiting_.size() >= max_unacknowledged; }
  [[nodiscard]] std::size_t size() const noexcept { return waiting_.size(); }

private:
  struct sent_notify : notify {
    time_point again{};
  };

  std::chrono::milliseconds pause_;
  std::uint32_t tries_;
  map_server_counters& counters_;
  /// By RLOC and nonce. Subscriptions of one Map-Request share theirs, and so do the publications that follow.
  std::multimap<std::pair<ip_address, std::uint64_t>, sent_notify> waiting_;
};

} // namespace glocal::lisp
