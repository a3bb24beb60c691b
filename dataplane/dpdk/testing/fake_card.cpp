#include "dataplane/dpdk/testing/fake_card.hpp"

#include "dataplane/wire/parse.hpp"

#include <rte_dev.h>
#include <rte_malloc.h>

#include <array>
#include <atomic>
#include <bit>
#include <cstring>
#include <stdexcept>
#include <thread>

#include <dlfcn.h>

// What drivers call. DPDK exports these, and does not install their header.
extern "C" rte_eth_dev* rte_eth_dev_get_by_name(const char* name);
extern "C" int rte_eth_dev_callback_process(rte_eth_dev* device, rte_eth_event_type event, void* result);

#define DPDKS_OWN(function) reinterpret_cast<decltype(&(function))>(dlsym(RTLD_NEXT, #function))

namespace glocal::dataplane::testing {
namespace {

std::array<std::atomic<fake_card*>, RTE_MAX_ETHPORTS> cards_by_ethdev{};
int cards_made = 0;

fake_card* card_at(std::uint16_t ethdev) {
  return ethdev < cards_by_ethdev.size() ? cards_by_ethdev[ethdev].load() : nullptr;
}

} // namespace

/// The operations of a card.
struct fake_driver {
  static std::uint16_t receive(void* from, rte_mbuf** out, std::uint16_t room) {
    const auto& queue = *static_cast<fake_card::queue*>(from);
    auto& card = *queue.card;
    const std::scoped_lock lock{card.mutex_};
    card.state_.forbidden_bursts += card.is_in_reset_ ? 1 : 0;
    if (!card.state_.is_running)
      return 0;
    auto& waiting = card.state_.waiting.at(queue.number);
    std::uint16_t count = 0;
    for (; count < std::min(room, card.model_.longest_burst) && !waiting.empty(); waiting.pop_front()) {
      auto* buffer = rte_pktmbuf_alloc(card.buffers_);
      if (buffer == nullptr)
        break;
      const auto& frame = waiting.front();
      auto* data = rte_pktmbuf_append(buffer, static_cast<std::uint16_t>(frame.size()));
      if (data == nullptr)
        throw std::length_error{"a frame within the card's MTU fits no buffer"};
      std::memcpy(data, frame.data(), frame.size());
      out[count++] = buffer;
    }
    card.state_.taken.at(queue.number) += count;
    return count;
  }

  static std::uint16_t transmit(void* to, rte_mbuf** frames, std::uint16_t count) {
    auto& queue = *static_cast<fake_card::queue*>(to);
    auto& card = *queue.card;
    const std::unique_lock alone{queue.sending, std::try_to_lock};
    std::this_thread::yield(); // to another lcore that wants this queue
    const std::scoped_lock lock{card.mutex_};
    card.state_.forbidden_bursts += card.is_in_reset_ || !alone || queue.number >= card.state_.waiting.size() ? 1 : 0;
    for (auto* buffer : std::span{frames, count}) {
      const auto* data = rte_pktmbuf_mtod(buffer, const std::byte*);
      if (card.state_.is_running && card.state_.has_link) {
        card.state_.sent.emplace_back(data, data + buffer->data_len);
        ++card.state_.statistics.opackets;
      }
      rte_pktmbuf_free(buffer);
    }
    return count;
  }

  static void describe(const fake_card& card, rte_eth_dev_info& about) {
    about.driver_name = card.model_.driver;
    about.max_rx_queues = about.max_tx_queues = card.model_.queues;
    about.flow_type_rss_offloads = card.model_.hashes;
    about.max_mtu = card.model_.stated_mtu;
    about.max_rx_pktlen = std::uint32_t{about.max_mtu} + RTE_ETHER_HDR_LEN + RTE_ETHER_CRC_LEN + 2 * RTE_VLAN_HLEN;
    about.tx_offload_capa = RTE_ETH_TX_OFFLOAD_IPV4_CKSUM;
  }

  static int socket_of(const fake_card& card) { return card.model_.socket; }

  static void receive_into(fake_card& card, rte_mempool* buffers) {
    const std::scoped_lock lock{card.mutex_};
    card.buffers_ = buffers;
    card.state_.sockets.push_back(buffers->socket_id);
  }

  static int set_mtu(fake_card& card, std::uint16_t mtu) {
    const std::scoped_lock lock{card.mutex_};
    if (card.state_.is_running) // as i40e
      return -EBUSY;
    if (mtu > card.model_.accepted_mtu)
      return -EINVAL;
    card.state_.mtu = mtu;
    return 0;
  }

  static void start(fake_card& card) {
    auto& burst = rte_eth_fp_ops[card.ethdev_];
    burst.rx_pkt_burst = receive;
    burst.tx_pkt_burst = transmit;
    burst.rxq.data = burst.txq.data = card.queue_pointers_.data();
    const std::scoped_lock lock{card.mutex_};
    card.state_.is_running = card.state_.unanswered_starts == 0;
    card.state_.unanswered_starts -= card.state_.is_running ? 0 : 1;
    card.is_in_reset_ = false;
  }

  /// One that fails leaves the burst functions in place, so that they count who still calls them.
  static int reset(fake_card& card) {
    {
      const std::scoped_lock lock{card.mutex_};
      card.is_in_reset_ = true;
      if (card.state_.failing_resets > 0) {
        --card.state_.failing_resets;
        return -EAGAIN;
      }
      ++card.state_.resets;
      card.state_.mtu = RTE_ETHER_MTU;
      card.state_.statistics = {};
      card.state_.takes_all_groups = false;
      card.state_.groups.clear();
    }
    rte_ether_addr drawn{};
    rte_eth_random_addr(drawn.addr_bytes);
    (void)rte_eth_dev_default_mac_addr_set(card.ethdev_, &drawn);
    return rte_eth_dev_stop(card.ethdev_);
  }
};

fake_card::fake_card(const card_model& model)
    : model_{model}, name_{"net_null_card" + std::to_string(cards_made++)}, queues_(model.queues) {
  if (rte_eal_hotplug_add("vdev", name_.c_str(), "no-rx=1") != 0 ||
      rte_eth_dev_get_port_by_name(name_.c_str(), &ethdev_) != 0)
    throw std::runtime_error{"DPDK has no net_null"};
  for (auto& each : queues_) {
    each.card = this;
    each.number = static_cast<std::uint16_t>(queue_pointers_.size());
    queue_pointers_.push_back(&each);
  }
  cards_by_ethdev.at(ethdev_) = this;
}

fake_card::~fake_card() {
  cards_by_ethdev[ethdev_] = nullptr;
  (void)rte_eal_hotplug_remove("vdev", name_.c_str());
}

void fake_card::receive(const std::vector<bytes>& frames) {
  const std::scoped_lock lock{mutex_};
  const bool hashes_udp = (state_.configuration.rx_adv_conf.rss_conf.rss_hf & RTE_ETH_RSS_NONFRAG_IPV4_UDP) != 0;
  for (const auto& frame : frames) {
    parsed_packet about;
    const bool is_spread = hashes_udp && !parse(frame, about) && about.tuple.protocol == ip_protocol::udp;
    if (frame.size() > std::size_t{state_.mtu} + RTE_ETHER_HDR_LEN)
      ++state_.statistics.ierrors;
    else if (state_.is_running && state_.has_link)
      state_.waiting[is_spread ? about.tuple.source_port % state_.waiting.size() : 0].push_back(frame);
  }
}

void fake_card::lose_physical_function() {
  with_state([](card_state& now) { now.is_running = false; });
  rte_eth_dev_callback_process(rte_eth_dev_get_by_name(name_.c_str()), RTE_ETH_EVENT_INTR_RESET, nullptr);
}

} // namespace glocal::dataplane::testing

using glocal::dataplane::testing::card_at;
using glocal::dataplane::testing::card_state;
using glocal::dataplane::testing::fake_driver;

// In place of DPDK's, with the names that its header gives the parameters.

int rte_eth_dev_info_get(std::uint16_t port_id, rte_eth_dev_info* dev_info) {
  const auto error = DPDKS_OWN(rte_eth_dev_info_get)(port_id, dev_info);
  if (const auto* card = card_at(port_id))
    fake_driver::describe(*card, *dev_info);
  return error;
}

int rte_eth_dev_socket_id(std::uint16_t port_id) {
  const auto* card = card_at(port_id);
  return card != nullptr ? fake_driver::socket_of(*card) : DPDKS_OWN(rte_eth_dev_socket_id)(port_id);
}

int rte_eth_dev_configure(std::uint16_t port_id, std::uint16_t nb_rx_queue, std::uint16_t nb_tx_queue,
                          const rte_eth_conf* eth_conf) {
  if (auto* card = card_at(port_id))
    card->with_state([&](card_state& now) {
      now.configuration = *eth_conf;
      now.waiting.assign(nb_rx_queue, {});
      now.taken.assign(nb_rx_queue, 0);
      now.sockets.clear();
    });
  return DPDKS_OWN(rte_eth_dev_configure)(port_id, nb_rx_queue, nb_tx_queue, eth_conf);
}

int rte_eth_rx_queue_setup(std::uint16_t port_id, std::uint16_t rx_queue_id, std::uint16_t nb_rx_desc,
                           unsigned socket_id, const rte_eth_rxconf* rx_conf, rte_mempool* mb_pool) {
  if (auto* card = card_at(port_id)) {
    fake_driver::receive_into(*card, mb_pool);
    card->with_state([&](card_state& now) { now.sockets.push_back(static_cast<int>(socket_id)); });
  }
  return DPDKS_OWN(rte_eth_rx_queue_setup)(port_id, rx_queue_id, nb_rx_desc, socket_id, rx_conf, mb_pool);
}

int rte_eth_tx_queue_setup(std::uint16_t port_id, std::uint16_t tx_queue_id, std::uint16_t nb_tx_desc,
                           unsigned socket_id, const rte_eth_txconf* tx_conf) {
  if (auto* card = card_at(port_id))
    card->with_state([&](card_state& now) { now.sockets.push_back(static_cast<int>(socket_id)); });
  return DPDKS_OWN(rte_eth_tx_queue_setup)(port_id, tx_queue_id, nb_tx_desc, socket_id, tx_conf);
}

int rte_eth_dev_set_mtu(std::uint16_t port_id, std::uint16_t mtu) {
  const auto error = DPDKS_OWN(rte_eth_dev_set_mtu)(port_id, mtu);
  auto* card = card_at(port_id);
  return card != nullptr && error == 0 ? fake_driver::set_mtu(*card, mtu) : error;
}

int rte_eth_dev_start(std::uint16_t port_id) {
  const auto error = DPDKS_OWN(rte_eth_dev_start)(port_id);
  if (auto* card = card_at(port_id); card != nullptr && error == 0)
    fake_driver::start(*card);
  return error;
}

int rte_eth_dev_reset(std::uint16_t port_id) {
  auto* card = card_at(port_id);
  return card != nullptr ? fake_driver::reset(*card) : DPDKS_OWN(rte_eth_dev_reset)(port_id);
}

int rte_eth_allmulticast_enable(std::uint16_t port_id) {
  if (auto* card = card_at(port_id))
    card->with_state([](card_state& now) { now.takes_all_groups = true; });
  return DPDKS_OWN(rte_eth_allmulticast_enable)(port_id);
}

int rte_eth_dev_set_mc_addr_list(std::uint16_t port_id, rte_ether_addr* mc_addr_set, std::uint32_t nb_mc_addr) {
  auto* card = card_at(port_id);
  if (card == nullptr)
    return DPDKS_OWN(rte_eth_dev_set_mc_addr_list)(port_id, mc_addr_set, nb_mc_addr);
  card->with_state([&](card_state& now) {
    now.groups.clear();
    for (const auto& group : std::span{mc_addr_set, nb_mc_addr})
      now.groups.insert(std::bit_cast<glocal::mac_address>(group));
  });
  return 0;
}

int rte_eth_link_get_nowait(std::uint16_t port_id, rte_eth_link* link) {
  const auto error = DPDKS_OWN(rte_eth_link_get_nowait)(port_id, link);
  if (auto* card = card_at(port_id))
    link->link_status = card->with_state([](const card_state& now) { return now.has_link; });
  return error;
}

int rte_eth_stats_get(std::uint16_t port_id, rte_eth_stats* stats) {
  auto* card = card_at(port_id);
  if (card == nullptr)
    return DPDKS_OWN(rte_eth_stats_get)(port_id, stats);
  while (card->with_state([](card_state& now) { return now.is_asked = now.holds_statistics; }))
    std::this_thread::sleep_for(std::chrono::milliseconds{1}); // as iavf waits for its PF
  *stats = card->with_state([](const card_state& now) { return now.statistics; });
  return 0;
}

/// Without huge pages, this is the only place where DPDK asks whether a socket exists.
int rte_malloc_heap_socket_is_external(int socket_id) {
  return socket_id == 1 ? 0 : DPDKS_OWN(rte_malloc_heap_socket_is_external)(socket_id);
}
