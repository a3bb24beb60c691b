#include "node/router/dhcp_watch.hpp"

#include "dataplane/wire/dhcp.hpp"
#include "node/drivers/named_namespace.hpp"
#include "node/router/dhcp6_options.hpp"

#include <array>
#include <cstring>

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <sys/socket.h>

namespace glocal::node {

expected<dhcp_watch, std::string> dhcp_watch::open(const std::string& network_namespace, const std::string& interface) {
  dhcp_watch out;
  const auto entered = edit_namespace(network_namespace, [&](network_editor&) {
    out.socket_ = descriptor{::socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    out.interface_ = ::if_nametoindex(interface.c_str());
  });
  if (!entered)
    return unexpected{entered.error()};
  // Only with one of the ports where UDP has its destination behind an IPv4 header, or behind one of IPv6.
  constexpr std::uint32_t v4_port_offset = 36, v6_port_offset = 56;
  std::array<sock_filter, 7> steps{{{BPF_LD | BPF_H | BPF_ABS, 0, 0, v4_port_offset},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 3, 0, dataplane::dhcp::client_port},
                                    {BPF_LD | BPF_H | BPF_ABS, 0, 0, v6_port_offset},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 1, 0, dhcp6::client_port},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, dhcp6::server_port},
                                    {BPF_RET | BPF_K, 0, 0, UINT16_MAX},
                                    {BPF_RET | BPF_K, 0, 0, 0}}};
  const sock_fprog filter{steps.size(), steps.data()};
  const sockaddr_ll here{AF_PACKET, htons(ETH_P_ALL), static_cast<int>(out.interface_), 0, 0, 0, {}};
  if (::setsockopt(out.socket_.get(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0 ||
      ::bind(out.socket_.get(), reinterpret_cast<const sockaddr*>(&here), sizeof here) != 0)
    return unexpected{"cannot watch DHCP in " + network_namespace + ": " + std::strerror(errno)};
  return out;
}

void dhcp_watch::take(const std::function<void(byte_view, bool)>& visit) {
  std::array<std::byte, 9300> frame{};
  sockaddr_ll from{};
  socklen_t from_bytes = sizeof from;
  for (ssize_t bytes = 0; (bytes = ::recvfrom(socket_.get(), frame.data(), frame.size(), 0,
                                              reinterpret_cast<sockaddr*>(&from), &from_bytes)) > 0;)
    visit({frame.data(), static_cast<std::size_t>(bytes)}, from.sll_pkttype == PACKET_OUTGOING);
}

} // namespace glocal::node
