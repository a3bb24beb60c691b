#pragma once
// A network card for tests, with the habits of real drivers. It is a net_null ethdev whose bursts and control calls are
// replaced: a program that links this has rte_eth_*() functions of its own, which pass all other devices on to DPDK.
//
// Threading: made and ended by the test's thread, after the EAL has started and while no port has it; the rest on any.

#include "base/bytes.hpp"
#include "base/net.hpp"

#include <rte_ethdev.h>

#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace glocal::dataplane::testing {

struct card_model {
  const char* driver = "net_null";
  std::uint16_t queues = 16;
  std::uint64_t hashes = RTE_ETH_RSS_IP | RTE_ETH_RSS_TCP | RTE_ETH_RSS_UDP;
  /// Frames that one call receives at most.
  std::uint16_t longest_burst = 64;
  /// What the driver states, and what it accepts in rte_eth_dev_set_mtu().
  std::uint16_t stated_mtu = 9702, accepted_mtu = 9702;
  /// Sockets 0 and 1 have memory, whatever the machine.
  int socket = SOCKET_ID_ANY;
};

/// What a test sets, and what the card has seen.
struct card_state {
  bool has_link = true;
  rte_eth_stats statistics{};
  /// While this is set, rte_eth_stats_get() does not return; `is_asked` says that somebody waits in it.
  bool holds_statistics = false, is_asked = false;
  /// So many more resets fail.
  int failing_resets = 0;
  /// So many more starts seem to work, and leave it passing nothing.
  int unanswered_starts = 0;

  bool is_running = false;
  int resets = 0;
  /// Bursts while it was being reset, and of two threads on one transmit queue at once.
  int forbidden_bursts = 0;
  rte_eth_conf configuration{};
  /// A reset forgets both.
  bool takes_all_groups = false;
  std::set<mac_address> groups;
  /// Only rte_eth_dev_set_mtu() changes it, as on ENA. Longer frames count as `ierrors`.
  std::uint16_t mtu = RTE_ETHER_MTU;
  /// Of all descriptor rings, and of the pools that it receives into.
  std::vector<int> sockets;
  /// By queue: what waits, and how many frames were taken.
  std::vector<std::deque<bytes>> waiting;
  std::vector<std::size_t> taken;
  std::vector<bytes> sent;
};

class fake_card {
public:
  explicit fake_card(const card_model& model = {});
  ~fake_card();
  fake_card(const fake_card&) = delete;
  fake_card& operator=(const fake_card&) = delete;

  /// As eal_config::cards.
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] std::uint16_t ethdev() const noexcept { return ethdev_; }

  /// Calls `use(card_state&)` under the card's lock.
  template <class Use>
  auto with_state(const Use& use) {
    const std::scoped_lock lock{mutex_};
    return use(state_);
  }
  [[nodiscard]] card_state state() {
    return with_state([](const card_state& now) { return now; });
  }

  /// They come from the wire, all at once. IPv4 UDP is spread by its source port only if its hash was asked for by
  /// name, as on i40e; all else goes to the first queue.
  void receive(const std::vector<bytes>& frames);
  /// It passes nothing until it has been reset and started, forgets its MTU, and draws a new MAC address.
  void lose_physical_function();

private:
  friend struct fake_driver;
  /// What DPDK hands to a burst function.
  struct queue {
    fake_card* card = nullptr;
    std::uint16_t number = 0;
    std::mutex sending;
  };

  const card_model model_;
  const std::string name_;
  std::uint16_t ethdev_ = 0;
  std::vector<queue> queues_;
  std::vector<void*> queue_pointers_;
  std::mutex mutex_;
  card_state state_;
  bool is_in_reset_ = false;
  rte_mempool* buffers_ = nullptr;
};

} // namespace glocal::dataplane::testing
