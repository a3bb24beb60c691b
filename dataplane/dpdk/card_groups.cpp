#include "dataplane/dpdk/card_groups.hpp"

#include "dataplane/southbound/port_groups.hpp"

#include <rte_ethdev.h>

#include <bit>
#include <vector>

namespace glocal::dataplane {

void card_groups::join(const port_config& port) {
  constexpr std::uint32_t vrrp_v4 = 0xe000'0012; // RFC 9568 section 5.1.1.2
  const std::scoped_lock lock{mutex_};
  const auto before = joined_.size();
  joined_.insert(multicast_mac(link_group(1)));
  if (!port.duties.shared.empty())
    joined_.insert(multicast_mac(ip_address::v4(vrrp_v4)));
  for (const auto& group : port_groups{port}.all())
    joined_.insert(multicast_mac(group));
  if (joined_.size() != before)
    is_applied_ = false;
}

void card_groups::apply() {
  /// The mailbox of an igb or ixgbe has room for no more, and their drivers leave the others out without a word.
  constexpr std::size_t most_named = 30;
  if (is_applied_.exchange(true))
    return;
  std::vector<rte_ether_addr> named;
  {
    const std::scoped_lock lock{mutex_};
    named.reserve(joined_.size());
    for (const auto& group : joined_)
      named.push_back(std::bit_cast<rte_ether_addr>(group));
  }
  if (!is_virtual_ || named.size() > most_named ||
      rte_eth_dev_set_mc_addr_list(ethdev_, named.data(), static_cast<std::uint32_t>(named.size())) != 0)
    (void)rte_eth_allmulticast_enable(ethdev_);
}

} // namespace glocal::dataplane
