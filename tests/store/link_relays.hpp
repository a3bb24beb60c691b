#pragma once
// TCP relays between processes on loopback: the links that a test cuts or lengthens. While a link is cut, nothing of it
// is read, taken on or passed on, as on a cable that drops every packet; what was under way arrives after it is mended.
// A long link delays bytes and keeps their order. It has no handshake to wait for, no slow start and no loss.
//
// Threading: one thread of its own; members may be called from any.

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace glocal::test {

class link_relays {
public:
  /// Who dials, whom.
  using link = std::pair<std::size_t, std::size_t>;

  /// @param mbit_per_s of each connection, each way; 0: no bound. What waits for it is as in the sender's socket.
  explicit link_relays(unsigned mbit_per_s);
  ~link_relays();
  link_relays(const link_relays&) = delete;
  link_relays& operator=(const link_relays&) = delete;

  /// @return another port of `address` that leads to `port`. Throws std::system_error.
  std::uint16_t add(link which, const std::string& address, std::uint16_t port);
  /// Both directions between two nodes, whoever dialled.
  void cut(std::size_t one, std::size_t other);
  /// Of those that are cut.
  void mend_all();
  /// For what is sent from now on, half of it each way.
  void set_round_trip(std::size_t one, std::size_t other, std::chrono::microseconds time);

private:
  using clock = std::chrono::steady_clock;

  struct listener {
    link which;
    int socket = -1;
    std::string address;
    std::uint16_t port = 0;
  };
  struct piece {
    clock::time_point due;
    std::string bytes;
  };
  /// What was read at one end and not yet written at the other.
  struct direction {
    std::deque<piece> pieces;
    std::size_t size = 0;
    clock::time_point busy_until{};
    bool ended = false;

    [[nodiscard]] bool has_arrived(clock::time_point now) const { return !pieces.empty() && pieces.front().due <= now; }
    /// Not while its receiver is behind.
    [[nodiscard]] bool takes_more(clock::time_point now) const;
  };
  struct connection {
    link which;
    /// Of who dialled, and of whom.
    std::array<int, 2> ends{-1, -1};
    /// By the end it was read from.
    std::array<direction, 2> passing;
    clock::duration delay{};
    bool broken = false;
  };

  void run();
  void wake() const;
  void take_on(const listener& from);
  void pump(connection& through, std::size_t end, short events) const;
  [[nodiscard]] bool is_cut(const link& which) const;

  const unsigned mbit_per_s_;
  std::mutex mutex_;
  /// Read by the thread alone but for add(), which appends under the mutex.
  std::deque<listener> listeners_;
  std::deque<connection> connections_;
  std::set<link> cut_;
  /// One way.
  std::map<link, clock::duration> delays_;
  bool ending_ = false;
  int wake_ = -1;
  std::thread thread_;
};

} // namespace glocal::test
