#include "dataplane/dpdk/ethdev_setup.hpp"

#include "dataplane/dpdk/buffer_pools.hpp"
#include "dataplane/dpdk/packet_socket.hpp"

#include <rte_ethdev.h>

#include <algorithm>
#include <string_view>

namespace glocal::dataplane {
namespace {

/// i40e hashes TCP and UDP only when these are named, and ENA hashes nothing else. The outer UDP source port also is
/// all that tells apart the overlay packets between two RLOCs.
constexpr std::uint64_t wanted_hashes = RTE_ETH_RSS_IP | RTE_ETH_RSS_TCP | RTE_ETH_RSS_UDP | RTE_ETH_RSS_SCTP;

std::uint16_t greatest_mtu_of(const rte_eth_dev_info& about) {
  if (std::string_view{about.driver_name} == "net_memif") // states 1,518 bytes, and carries what its slots hold
    return max_port_mtu;
  // A driver that leaves `max_mtu` alone is held to its longest frame.
  const std::uint32_t stated =
      about.max_mtu != UINT16_MAX ? about.max_mtu : about.max_rx_pktlen - RTE_ETHER_HDR_LEN - RTE_ETHER_CRC_LEN;
  return static_cast<std::uint16_t>(std::min<std::uint32_t>(stated, max_port_mtu + RTE_VLAN_HLEN));
}

int set_up_queues(std::uint16_t ethdev, std::uint16_t count, rte_mempool& buffers) {
  auto rx_frames = packet_socket::ring_frames, tx_frames = rx_frames;
  const auto socket = static_cast<unsigned>(buffers.socket_id);
  auto error = rte_eth_dev_adjust_nb_rx_tx_desc(ethdev, &rx_frames, &tx_frames);
  for (std::uint16_t i = 0; i < count && error == 0; ++i) {
    error = rte_eth_rx_queue_setup(ethdev, i, rx_frames, socket, nullptr, &buffers);
    if (error == 0)
      error = rte_eth_tx_queue_setup(ethdev, i, tx_frames, socket, nullptr);
  }
  return error;
}

/// ENA takes its MTU from this call alone. A VF whose PF allows no jumbo frames refuses the room for a tag.
int set_mtu(std::uint16_t ethdev, std::uint16_t with_tag, std::uint16_t without_tag) {
  const auto error = rte_eth_dev_set_mtu(ethdev, with_tag);
  return error == 0 || error == -ENOTSUP ? 0 : rte_eth_dev_set_mtu(ethdev, without_tag);
}

} // namespace

expected<ethdev_setup, int> start_ethdev(std::uint16_t ethdev, const ethdev_request& wanted) {
  rte_eth_dev_info about{};
  if (const auto error = rte_eth_dev_info_get(ethdev, &about); error != 0)
    return unexpected{error};
  const bool is_card = wanted.kind == ethdev_kind::card, is_tap = wanted.kind == ethdev_kind::tap;
  const auto hashes = about.flow_type_rss_offloads & wanted_hashes;
  const auto greatest_mtu = greatest_mtu_of(about);
  ethdev_setup out{.mtu = is_card ? std::min(wanted.mtu, greatest_mtu) : greatest_mtu};
  // A tap's queues each want an interrupt and a signal of their own; the software stage spreads what comes by one.
  if (hashes != 0 && !is_tap)
    out.queues =
        std::max<std::size_t>(std::min<std::size_t>({wanted.queues, about.max_rx_queues, about.max_tx_queues}), 1);

  const auto queues = static_cast<std::uint16_t>(out.queues);
  const auto tagged_mtu = std::min<std::uint16_t>(out.mtu + RTE_VLAN_HLEN, greatest_mtu);
  rte_eth_conf configuration{};
  configuration.intr_conf.rxq = is_tap ? 1 : 0;
  configuration.rxmode.mtu = is_card ? tagged_mtu : 0;
  if (queues > 1) { // with the driver's own key: which lcore owns a flow is decided in software (rss.hpp)
    configuration.rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
    configuration.rx_adv_conf.rss_conf.rss_hf = hashes;
  }
  auto error = rte_eth_dev_configure(ethdev, queues, queues, &configuration);
  if (error == 0)
    error = set_up_queues(ethdev, queues, *wanted.buffers);
  if (error == 0 && is_card) // before the start: i40e refuses it afterwards
    error = set_mtu(ethdev, tagged_mtu, out.mtu);
  if (error == 0)
    error = rte_eth_dev_start(ethdev);
  if (error != 0)
    return unexpected{error};
  return out;
}

} // namespace glocal::dataplane
