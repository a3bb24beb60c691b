#pragma once
// The thread that makes all slow calls to a running card: it follows the link, reads the statistics, and resets the
// card when its driver asks for that, as a VF's does after a reset of its PF. On iavf, ENA and mlx5 such calls wait for
// firmware or the kernel, for milliseconds to seconds, so neither an lcore nor an actor may make them.
//
// Invariant: no lcore is in a burst on the card from the start of a reset until the card runs again.
// Threading: made and ended on one thread; all methods are thread-safe.

#include "base/net.hpp"
#include "dataplane/dpdk/card_gate.hpp"
#include "dataplane/dpdk/card_groups.hpp"
#include "dataplane/dpdk/ethdev_setup.hpp"
#include "dataplane/dpdk/pf_watch.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace glocal::dataplane {

class card_monitor {
public:
  struct card {
    std::string name, driver;
    std::uint16_t ethdev = 0;
    mac_address mac;
    /// What it was started with, and what came of that: a reset has to end in the same.
    ethdev_request request;
    ethdev_setup setup;
  };

  /// REQUIRES: the card is started, and stays open for as long as this lives.
  card_monitor(card watched, std::size_t lcores);
  /// Waits for a call to the driver that is under way.
  ~card_monitor();
  card_monitor(const card_monitor&) = delete;
  card_monitor& operator=(const card_monitor&) = delete;

  /// For each of the lcore's bursts, in both directions.
  [[nodiscard]] card_gate& gate_of(std::size_t lcore) noexcept { return gates_[lcore]; }

  /// How often the link has come or gone: odd while it is up. It is down during a reset.
  [[nodiscard]] std::uint32_t link_changes() const noexcept { return link_changes_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool has_link() const noexcept { return link_changes() % 2 == 1; }

  /// Frames since the last call that the card had no room for, and that it found damaged. Cost: a load, mostly.
  [[nodiscard]] std::uint64_t take_missed() noexcept { return take(missed_); }
  [[nodiscard]] std::uint64_t take_errors() noexcept { return take(errors_); }

  /// Frames to all MAC addresses, also after a reset. Waits for a call to the driver that is under way.
  [[nodiscard]] bool enable_promiscuous() noexcept;
  /// Frames to the port's multicast groups, within 100 ms.
  void join_groups(const port_config& port) { groups_.join(port); }

private:
  using clock = std::chrono::steady_clock;
  /// As the driver counts, since its last reset.
  struct totals {
    std::uint64_t missed = 0, errors = 0, no_buffers = 0;
  };
  struct events;

  [[nodiscard]] static std::uint64_t take(std::atomic<std::uint64_t>& from) noexcept {
    return from.load(std::memory_order_relaxed) == 0 ? 0 : from.exchange(0, std::memory_order_relaxed);
  }
  void run(const std::stop_token& stop);
  /// False when `stop` was requested.
  bool pause(const std::stop_token& stop, clock::duration time);
  void follow_groups();
  void follow_link();
  void set_link(bool is_up) noexcept;
  void read_statistics();
  void recover(const std::stop_token& stop);
  /// 0, or a negative errno.
  [[nodiscard]] int reset();

  const card card_;
  std::vector<card_gate> gates_;
  std::atomic<std::uint32_t> link_changes_{0};
  std::atomic<std::uint64_t> missed_{0}, errors_{0};
  std::atomic<bool> needs_reset_{false};
  std::optional<pf_watch> pf_;
  card_groups groups_;
  totals counted_;
  clock::time_point next_warning_{};
  /// Held for calls to the driver, which are not thread-safe.
  std::mutex driver_;
  std::condition_variable_any stopped_;
  std::jthread thread_; ///< last: it ends first
};

} // namespace glocal::dataplane
