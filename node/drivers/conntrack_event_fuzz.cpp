// A message on a conntrack socket: any bytes lead to nothing, or to tuples of one IP version and protocol.

#include "node/drivers/conntrack_event.hpp"

#include <libmnl/libmnl.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <vector>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

using namespace glocal;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = std::as_bytes(std::span{data, size});
  const std::vector aligned(bytes.begin(), bytes.end());
  if (const auto event = node::read_conntrack_event(aligned)) {
    const auto &original = event->entry.original, &reply = event->entry.reply;
    if (original.protocol != reply.protocol || original.source.family != reply.destination.family ||
        node::read_connection(aligned).value().original.tuple != original)
      std::abort();
  }
  return 0;
}

/// A TCP connection of IPv4 that begins, and an echo of IPv6 that ends.
extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const bool is_v4 = index == 0;
  alignas(nlmsghdr) std::array<char, 512> buffer{};
  auto* message = mnl_nlmsg_put_header(buffer.data());
  message->nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8U | (is_v4 ? IPCTNL_MSG_CT_NEW : IPCTNL_MSG_CT_DELETE);
  static_cast<nfgenmsg*>(mnl_nlmsg_put_extra_header(message, sizeof(nfgenmsg)))->nfgen_family =
      is_v4 ? AF_INET : AF_INET6;
  for (const auto direction : {CTA_TUPLE_ORIG, CTA_TUPLE_REPLY}) {
    auto* whole = mnl_attr_nest_start(message, direction);
    auto* addresses = mnl_attr_nest_start(message, CTA_TUPLE_IP);
    mnl_attr_put(message, is_v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, is_v4 ? 4 : 16, "a source address");
    mnl_attr_put(message, is_v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, is_v4 ? 4 : 16, "and a destination");
    mnl_attr_nest_end(message, addresses);
    auto* ports = mnl_attr_nest_start(message, CTA_TUPLE_PROTO);
    mnl_attr_put_u8(message, CTA_PROTO_NUM, is_v4 ? ip_protocol::tcp : ip_protocol::icmp6);
    mnl_attr_put_u16(message, is_v4 ? CTA_PROTO_SRC_PORT : CTA_PROTO_ICMPV6_ID, 7);
    mnl_attr_put_u8(message, CTA_PROTO_ICMPV6_TYPE, direction == CTA_TUPLE_ORIG ? 128 : 129);
    mnl_attr_nest_end(message, ports);
    mnl_attr_nest_end(message, whole);
  }
  mnl_attr_put_u32(message, CTA_ID, 1);
  mnl_attr_put_u16(message, CTA_ZONE, 2);
  if (index > 1 || message->nlmsg_len > capacity)
    return 0;
  if (!node::read_conntrack_event(std::as_bytes(std::span{buffer})))
    std::abort();
  std::memcpy(out, message, message->nlmsg_len);
  return message->nlmsg_len;
}
