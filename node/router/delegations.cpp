#include "node/router/delegations.hpp"

#include "base/hash.hpp"
#include "dataplane/wire/parse.hpp"
#include "node/router/dhcp6_options.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace glocal::node {

dhcp6_message read_dhcp6(byte_view frame, bool is_to_client) {
  using namespace dhcp6;
  dataplane::parsed_packet parsed;
  if (dataplane::parse(frame, parsed) || parsed.kind != dataplane::packet_kind::ipv6 || parsed.is_icmp() ||
      parsed.tuple.protocol != ip_protocol::udp)
    return {};
  const auto message =
      innermost(frame.subspan(parsed.payload_offset, parsed.payload_length), is_to_client ? relay_reply : relay_forward)
          .message;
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
  for_each_option(options, ia_pd, ia_bytes, [&](byte_view value) {
    for_each_option(value.subspan(ia_bytes), ia_prefix, ia_prefix_bytes, take_prefix);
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

} // namespace glocal::node
