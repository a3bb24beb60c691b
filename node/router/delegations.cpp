#include "node/router/delegations.hpp"

#include "base/hash.hpp"
#include "dataplane/wire/parse.hpp"
#include "node/drivers/named_namespace.hpp"

#include <algorithm>
#include <utility>

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <sys/socket.h>

namespace glocal::node {
namespace {

constexpr std::uint16_t dhcp6_client_port = 546, dhcp6_server_port = 547;

/// Calls `take` with the value of each option of this code that has at least `least_bytes`.
void for_each_option(byte_view options, std::uint16_t code, std::size_t least_bytes, const auto& take) {
  constexpr std::size_t header_bytes = 4;
  while (options.size() >= header_bytes) {
    const std::size_t bytes = load_be16(options.data() + 2);
    if (bytes > options.size() - header_bytes)
      return;
    if (load_be16(options.data()) == code && bytes >= least_bytes)
      take(options.subspan(header_bytes, bytes));
    options = options.subspan(header_bytes + bytes);
  }
}

/// The message inside all relay messages of this type.
byte_view innermost(byte_view message, std::uint8_t relay_type) {
  constexpr std::uint16_t relay_message = 9;
  constexpr std::size_t relay_header_bytes = 34;
  while (message.size() >= relay_header_bytes && load_u8(message.data()) == relay_type)
    for_each_option(std::exchange(message, {}).subspan(relay_header_bytes), relay_message, 0,
                    [&](byte_view inner) { message = inner; });
  return message;
}

} // namespace

dhcp6_message read_dhcp6(byte_view frame, bool is_to_client) {
  constexpr std::uint8_t reply = 7, release = 8, relay_forward = 12, relay_reply = 13;
  constexpr std::uint16_t client_id = 1, ia_pd = 25, ia_prefix = 26;
  constexpr std::size_t message_header_bytes = 4, ia_pd_bytes = 12, ia_prefix_bytes = 25;
  dataplane::parsed_packet parsed;
  if (dataplane::parse(frame, parsed) || parsed.kind != dataplane::packet_kind::ipv6 || parsed.is_icmp() ||
      parsed.tuple.protocol != ip_protocol::udp)
    return {};
  const auto message = innermost(frame.subspan(parsed.payload_offset, parsed.payload_length),
                                 is_to_client ? relay_reply : relay_forward);
  if (message.size() < message_header_bytes || load_u8(message.data()) != (is_to_client ? reply : release))
    return {};
  dhcp6_message out{is_to_client ? dhcp6_message::kind::reply : dhcp6_message::kind::release,
                    load_be32(message.data()) & 0xff'ffff};
  const auto options = message.subspan(message_header_bytes);
  for_each_option(options, client_id, 0, [&](byte_view duid) { out.client = hash_bytes(duid.data(), duid.size(), 0); });
  const auto take_prefix = [&](byte_view value) {
    ip_address address{.family = ip_family::v6};
    std::memcpy(address.octets.data(), value.data() + 9, address.octets.size());
    if (const auto length = load_u8(value.data() + 8); length <= address.bits())
      out.prefixes.push_back(
          {{ip_prefix::make(address, length), is_to_client ? parsed.tuple.destination : parsed.tuple.source},
           std::chrono::seconds{is_to_client ? load_be32(value.data() + 4) : 0},
           out.client});
  };
  for_each_option(options, ia_pd, ia_pd_bytes, [&](byte_view value) {
    for_each_option(value.subspan(ia_pd_bytes), ia_prefix, ia_prefix_bytes, take_prefix);
  });
  return out;
}

std::vector<delegation> delegation_reader::read(dhcp6_message message) {
  constexpr std::size_t most_unanswered = 2048; // two seconds of what the switch lets through
  if (message.what == dhcp6_message::kind::release) {
    if (unanswered_.size() == most_unanswered)
      unanswered_.pop_front();
    unanswered_.push_back(std::move(message));
    return {};
  }
  const auto release = std::ranges::find_if(unanswered_, [&](const dhcp6_message& each) {
    return each.transaction == message.transaction && each.client == message.client;
  });
  if (message.what != dhcp6_message::kind::reply || release == unanswered_.end())
    return std::move(message.prefixes);
  auto out = std::move(release->prefixes);
  unanswered_.erase(release);
  return out;
}

expected<delegation_watch, std::string> delegation_watch::open(const std::string& network_namespace,
                                                               const std::string& interface) {
  delegation_watch out;
  const auto entered = edit_namespace(network_namespace, [&](network_editor&) {
    out.socket_ = descriptor{::socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    out.interface_ = ::if_nametoindex(interface.c_str());
  });
  if (!entered)
    return unexpected{entered.error()};
  // Only with one of the two ports where UDP behind an IPv6 header has its destination.
  constexpr std::uint32_t destination_port_offset = 56;
  std::array<sock_filter, 5> steps{{{BPF_LD | BPF_H | BPF_ABS, 0, 0, destination_port_offset},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 1, 0, dhcp6_client_port},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, dhcp6_server_port},
                                    {BPF_RET | BPF_K, 0, 0, UINT16_MAX},
                                    {BPF_RET | BPF_K, 0, 0, 0}}};
  const sock_fprog filter{steps.size(), steps.data()};
  const sockaddr_ll here{AF_PACKET, htons(ETH_P_ALL), static_cast<int>(out.interface_), 0, 0, 0, {}};
  if (::setsockopt(out.socket_.get(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0 ||
      ::bind(out.socket_.get(), reinterpret_cast<const sockaddr*>(&here), sizeof here) != 0)
    return unexpected{"cannot watch DHCPv6 in " + network_namespace + ": " + std::strerror(errno)};
  return out;
}

std::vector<delegation> delegation_watch::take() {
  std::vector<delegation> out;
  std::array<std::byte, 9300> frame{};
  sockaddr_ll from{};
  socklen_t from_bytes = sizeof from;
  for (ssize_t bytes = 0; (bytes = ::recvfrom(socket_.get(), frame.data(), frame.size(), 0,
                                              reinterpret_cast<sockaddr*>(&from), &from_bytes)) > 0;)
    std::ranges::copy(
        reader_.read(read_dhcp6({frame.data(), static_cast<std::size_t>(bytes)}, from.sll_pkttype == PACKET_OUTGOING)),
        std::back_inserter(out));
  return out;
}

} // namespace glocal::node
