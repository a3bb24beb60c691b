#pragma once
// The IPv6 multicast groups that an edge listens to on a port, besides that of all nodes.
//
// Pure value; does not allocate.

#include "dataplane/southbound/port_config.hpp"
#include "dataplane/wire/neighbour.hpp"
#include "dataplane/wire/router_messages.hpp"

#include <array>
#include <span>

namespace glocal::dataplane {

class port_groups {
public:
  /// REQUIRES: at most max_port_addresses and max_shared_addresses.
  explicit port_groups(const port_config& port) noexcept {
    const auto& duties = port.duties;
    add(link_group(2)); // all routers
    if (!duties.shared.empty())
      add(link_group(0x12)); // VRRP
    if (!duties.dhcp_servers.empty())
      add(link_group(2, 1)); // DHCP relays and servers
    if (duties.link_local)
      listen_for(*duties.link_local);
    for (const auto& own : port.addresses)
      listen_for(own.address);
    for (const auto& own : duties.shared)
      listen_for(own);
  }

  [[nodiscard]] std::span<const ip_address> all() const noexcept { return std::span{groups_}.first(count_); }

private:
  void add(const ip_address& group) noexcept { groups_[count_++] = group; }
  void listen_for(const ip_address& own) noexcept {
    if (!own.is_v4())
      add(solicited_node_multicast(own));
  }

  std::array<ip_address, 4 + max_port_addresses + max_shared_addresses> groups_;
  std::size_t count_ = 0;
};

} // namespace glocal::dataplane
