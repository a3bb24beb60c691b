#pragma once
// The traced packets that are inside functions, which know nothing of trace ids, and what may be one of them again.
//
// What comes out by the other arm is the same packet when the parts of its headers that functions leave alone agree
// (addresses, ports, IPv4 identification, TCP sequence numbers or the first 8 bytes of L4). Else it is the one of the
// flow that went in first and is still missing; that is marked as a guess.
// Behind a function that rewrites, the tuple is left out of that comparison and the length and the payload's start are
// taken in; and the guess is a packet of the same client and server port. The tuple that it came out with is
// remembered, so that only the first traced packet of a connection has all of the function's packets looked at.
//
// Threading: one thread, the lcore. Nothing allocates.

#include "dataplane/switch/pipeline/resolve.hpp"

#include <array>
#include <bitset>

namespace glocal::dataplane {

/// A hash of what a NAT leaves alone of a packet. REQUIRES: parsed.is_ip().
[[nodiscard]] std::uint64_t content_of(const packet& frame, const parsed_packet& parsed) noexcept;

class function_watch {
public:
  /// Packets inside functions at once, and for how long: a function that takes longer has lost them.
  static constexpr std::size_t max_packets = 128;
  static constexpr std::uint64_t patience_ns = 2'000'000'000;
  /// For so long a packet may come out with any tuple; a function that rewrites has no longer (docs/functions.md).
  static constexpr std::uint64_t rewriting_ns = 100'000'000;

  /// What an offload must not forward, or a packet that has just gone in would be missed.
  struct awaited {
    std::uint32_t tenant = 0, path = 0;
    /// Nothing: it may be any flow of the path.
    std::optional<five_tuple> tuple{};
  };
  struct returned {
    trace_id trace = 0;
    bool is_guess = false;
  };

  [[nodiscard]] bool is_empty() const noexcept { return count_ == 0; }
  /// Gives up on all packets once the last has been inside for too long.
  void expire(std::uint64_t now_ns) noexcept;

  /// REQUIRES: the query's hop is here.
  void enter(const packet& frame, const parsed_packet& parsed, const forwarding_query& query,
             std::uint64_t now_ns) noexcept;
  /// The packet that this one from an arm is, which is then inside no more.
  [[nodiscard]] std::optional<returned> take(const packet& frame, const parsed_packet& parsed,
                                             std::uint64_t now_ns) noexcept;
  /// Whether take() has to see the packets of a tuple that come by this port.
  [[nodiscard]] bool may_return(const five_tuple& tuple, port_id by, std::uint64_t now_ns) const noexcept;
  /// Each once.
  [[nodiscard]] std::optional<awaited> take_awaited() noexcept;

private:
  struct inside {
    /// 0: the place is free.
    trace_id trace = 0;
    std::uint64_t fingerprint = 0, flow = 0, entered_ns = 0;
    /// The function's `in` arm, and the one that the packet should come out by.
    port_id function = no_port, exit = no_port;
    /// Its path's, at a function that rewrites.
    std::uint16_t tag = 0;
    direction way = direction::forward;
    /// It is TCP or UDP that the fast path would take, and is yet to be told by take_awaited().
    bool may_be_fast = false, is_untold = false;
    five_tuple entered;
    awaited leaves;
  };
  /// Both tuples in the forward direction.
  struct translation {
    port_id function = no_port;
    std::uint16_t tag = 0;
    five_tuple before, behind;
    std::uint64_t seen_ns = 0;
  };

  [[nodiscard]] std::optional<five_tuple> translated(const inside& packet, std::uint64_t now_ns) const noexcept;
  void remember(const inside& packet, const five_tuple& left, std::uint64_t now_ns) noexcept;
  void remove(inside& packet) noexcept;

  std::array<inside, max_packets> inside_;
  std::size_t count_ = 0, next_ = 0;
  std::uint64_t last_entered_ns_ = 0;
  bool has_untold_ = false;
  /// Of all packets since it was last empty.
  std::bitset<max_ports> exits_;
  std::array<translation, 64> translations_;
};

} // namespace glocal::dataplane
