#include "node/drivers/conntrack_editor.hpp"

#include "node/drivers/conntrack_event.hpp"
#include "node/drivers/named_namespace.hpp"

#include <libmnl/libmnl.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <sys/socket.h>

namespace glocal::node {
namespace {

/// Each answer takes up to 4 KiB of a socket's default 208 KiB.
constexpr std::size_t conntrack_requests_at_once = 32;
/// An IPv6 entry with all attributes has 620 bytes.
constexpr std::size_t conntrack_request_bytes = 1024;

nlmsghdr* begin_request(std::byte* at, std::uint8_t kind, std::uint16_t flags, const five_tuple& about) {
  std::fill_n(at, conntrack_request_bytes, std::byte{});
  auto* out = mnl_nlmsg_put_header(at);
  out->nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8U | kind;
  out->nlmsg_flags = NLM_F_REQUEST | flags;
  static_cast<nfgenmsg*>(mnl_nlmsg_put_extra_header(out, sizeof(nfgenmsg)))->nfgen_family =
      about.source.is_v4() ? AF_INET : AF_INET6;
  return out;
}

void put_nest(nlmsghdr* to, std::uint16_t type, const auto& fill) {
  auto* nest = mnl_attr_nest_start(to, type);
  fill();
  mnl_attr_nest_end(to, nest);
}

void put_address(nlmsghdr* to, std::uint16_t of_v4, std::uint16_t of_v6, const ip_address& address) {
  mnl_attr_put(to, address.is_v4() ? of_v4 : of_v6, address.bits() / 8U, address.octets.data());
}

void put_tuple(nlmsghdr* to, std::uint16_t type, const five_tuple& tuple, std::uint16_t own_zone = 0) {
  put_nest(to, type, [&] {
    put_nest(to, CTA_TUPLE_IP, [&] {
      put_address(to, CTA_IP_V4_SRC, CTA_IP_V6_SRC, tuple.source);
      put_address(to, CTA_IP_V4_DST, CTA_IP_V6_DST, tuple.destination);
    });
    put_nest(to, CTA_TUPLE_PROTO, [&] {
      mnl_attr_put_u8(to, CTA_PROTO_NUM, tuple.protocol);
      if (tuple.protocol == ip_protocol::icmp) { // an echo request
        mnl_attr_put_u16(to, CTA_PROTO_ICMP_ID, htons(tuple.source_port));
        mnl_attr_put_u8(to, CTA_PROTO_ICMP_TYPE, 8);
        return mnl_attr_put_u8(to, CTA_PROTO_ICMP_CODE, 0);
      }
      if (tuple.protocol == ip_protocol::icmp6) {
        mnl_attr_put_u16(to, CTA_PROTO_ICMPV6_ID, htons(tuple.source_port));
        mnl_attr_put_u8(to, CTA_PROTO_ICMPV6_TYPE, 128);
        return mnl_attr_put_u8(to, CTA_PROTO_ICMPV6_CODE, 0);
      }
      mnl_attr_put_u16(to, CTA_PROTO_SRC_PORT, htons(tuple.source_port));
      mnl_attr_put_u16(to, CTA_PROTO_DST_PORT, htons(tuple.destination_port));
    });
    if (own_zone != 0)
      mnl_attr_put_u16(to, CTA_TUPLE_ZONE, htons(own_zone));
  });
}

nlmsghdr* request_about(std::byte* at, std::uint8_t kind, std::uint16_t flags, const model::zoned_tuple& which) {
  auto* out = begin_request(at, kind, flags, which.tuple);
  put_tuple(out, CTA_TUPLE_ORIG, which.tuple);
  if (which.zone != 0)
    mnl_attr_put_u16(out, CTA_ZONE, htons(which.zone));
  return out;
}

void put_translation(nlmsghdr* to, std::uint16_t type, const ip_address& address, std::uint16_t port) {
  put_nest(to, type, [&] {
    put_address(to, CTA_NAT_V4_MINIP, CTA_NAT_V6_MINIP, address);
    put_nest(to, CTA_NAT_PROTO, [&] {
      mnl_attr_put_u16(to, CTA_PROTONAT_PORT_MIN, htons(port));
      mnl_attr_put_u16(to, CTA_PROTONAT_PORT_MAX, htons(port));
    });
  });
}

void put_tcp(nlmsghdr* to, const model::connection& entry) {
  constexpr std::uint8_t flags = IP_CT_TCP_FLAG_WINDOW_SCALE | IP_CT_TCP_FLAG_BE_LIBERAL;
  constexpr nf_ct_tcp_flags lenient{flags, flags};
  put_nest(to, CTA_PROTOINFO, [&] {
    put_nest(to, CTA_PROTOINFO_TCP, [&] {
      mnl_attr_put_u8(to, CTA_PROTOINFO_TCP_STATE, std::to_underlying(entry.state));
      mnl_attr_put_u8(to, CTA_PROTOINFO_TCP_WSCALE_ORIGINAL, entry.window_scales[0]);
      mnl_attr_put_u8(to, CTA_PROTOINFO_TCP_WSCALE_REPLY, entry.window_scales[1]);
      mnl_attr_put(to, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, sizeof lenient, &lenient);
      mnl_attr_put(to, CTA_PROTOINFO_TCP_FLAGS_REPLY, sizeof lenient, &lenient);
    });
  });
}

/// The kernel translates only what it has bound itself, so it gets the reply's tuple as it would be without a NAT.
nlmsghdr* request_to_create(std::byte* at, const model::connection& entry) {
  const auto &original = entry.original, &reply = entry.reply;
  auto* out = begin_request(at, IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL, original.tuple);
  const bool has_one_zone = original.zone == reply.zone;
  put_tuple(out, CTA_TUPLE_ORIG, original.tuple, has_one_zone ? std::uint16_t{0} : original.zone);
  put_tuple(out, CTA_TUPLE_REPLY, original.tuple.reversed(), has_one_zone ? std::uint16_t{0} : reply.zone);
  if (has_one_zone && original.zone != 0)
    mnl_attr_put_u16(out, CTA_ZONE, htons(original.zone));
  if (entry.is_translated()) {
    put_translation(out, CTA_NAT_DST, reply.tuple.source, reply.tuple.source_port);
    put_translation(out, CTA_NAT_SRC, reply.tuple.destination, reply.tuple.destination_port);
  }
  mnl_attr_put_u32(out, CTA_STATUS,
                   htonl(IPS_CONFIRMED | (entry.status & (IPS_SEEN_REPLY | IPS_ASSURED | IPS_FIXED_TIMEOUT))));
  mnl_attr_put_u32(out, CTA_TIMEOUT, htonl(static_cast<std::uint32_t>(entry.timeout.count())));
  mnl_attr_put_u32(out, CTA_MARK, htonl(entry.mark));
  if (original.tuple.protocol == ip_protocol::tcp)
    put_tcp(out, entry);
  if (!entry.labels.empty())
    mnl_attr_put(out, CTA_LABELS, entry.labels.size(), entry.labels.data());
  if (!entry.helper.empty())
    put_nest(out, CTA_HELP, [&] { mnl_attr_put_strz(out, CTA_HELP_NAME, entry.helper.c_str()); });
  if (entry.master)
    put_tuple(out, CTA_TUPLE_MASTER, *entry.master);
  if (const auto& shifts = entry.sequence_shifts)
    for (const auto* next = shifts->data(); const auto way : {CTA_SEQ_ADJ_ORIG, CTA_SEQ_ADJ_REPLY})
      put_nest(out, static_cast<std::uint16_t>(way), [&] {
        for (const auto type : {CTA_SEQADJ_CORRECTION_POS, CTA_SEQADJ_OFFSET_BEFORE, CTA_SEQADJ_OFFSET_AFTER})
          mnl_attr_put_u32(out, static_cast<std::uint16_t>(type), htonl(*next++));
      });
  return out;
}

} // namespace

conntrack_editor::conntrack_editor() = default;

expected<descriptor, std::string> open_conntrack_socket(const std::string& name) {
  descriptor out;
  int code = 0;
  const auto entered = edit_namespace(name, [&](network_editor&) {
    // Once connected, it takes no answers from the function's processes.
    const sockaddr_nl kernel{.nl_family = AF_NETLINK, .nl_pad = 0, .nl_pid = 0, .nl_groups = 0};
    out = descriptor{::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER)};
    if (!out || ::connect(out.get(), reinterpret_cast<const sockaddr*>(&kernel), sizeof kernel) != 0)
      code = errno;
  });
  if (!entered)
    return unexpected{entered.error()};
  if (code != 0)
    return unexpected{"cannot open a socket to conntrack: " + std::generic_category().message(code)};
  return out;
}

expected<conntrack_editor, std::string> conntrack_editor::open(const std::string& name) {
  auto socket = open_conntrack_socket(name);
  if (!socket)
    return unexpected{socket.error()};
  conntrack_editor out;
  out.socket_ = std::move(*socket);
  return out;
}

void conntrack_editor::exchange(std::size_t count, const std::function<nlmsghdr*(std::size_t, std::byte*)>& write,
                                const std::function<void(std::size_t, const nlmsghdr*, int)>& read) {
  for (std::size_t first = 0; first < count; first += conntrack_requests_at_once) {
    buffer_.resize(conntrack_requests_at_once * conntrack_request_bytes);
    const auto end = std::min(count, first + conntrack_requests_at_once);
    std::size_t size = 0;
    for (auto i = first; i < end; ++i) {
      auto* request = write(i, buffer_.data() + size);
      request->nlmsg_seq = static_cast<std::uint32_t>(i);
      size += NLMSG_ALIGN(request->nlmsg_len);
    }
    if (::send(socket_.get(), buffer_.data(), size, 0) < 0) {
      const auto code = errno;
      for (auto i = first; i < end; ++i)
        read(i, nullptr, code);
      continue;
    }
    for (auto i = first; i < end; ++i) {
      const auto got = static_cast<int>(::recv(socket_.get(), buffer_.data(), buffer_.size(), 0));
      if (got <= 0) // a change is answered only if it fails
        break;
      const auto* answer = reinterpret_cast<const nlmsghdr*>(buffer_.data());
      if (!mnl_nlmsg_ok(answer, got) || answer->nlmsg_seq < first || answer->nlmsg_seq >= end)
        continue;
      const bool is_code = answer->nlmsg_type == NLMSG_ERROR;
      read(answer->nlmsg_seq, is_code ? nullptr : answer,
           is_code ? -static_cast<const nlmsgerr*>(mnl_nlmsg_get_payload(answer))->error : 0);
    }
  }
}

std::vector<expected<model::connection, int>> conntrack_editor::find(std::span<const model::zoned_tuple> tuples) {
  std::vector<expected<model::connection, int>> out(tuples.size(), unexpected{EIO});
  exchange(
      tuples.size(), [&](std::size_t i, std::byte* at) { return request_about(at, IPCTNL_MSG_CT_GET, 0, tuples[i]); },
      [&](std::size_t i, const nlmsghdr* answer, int code) {
        if (answer == nullptr)
          out[i] = unexpected{code};
        else if (auto entry = read_connection({reinterpret_cast<const std::byte*>(answer), answer->nlmsg_len}))
          out[i] = std::move(*entry);
      });
  return out;
}

std::vector<int> conntrack_editor::create(std::span<const model::connection> entries) {
  std::vector<int> out(entries.size());
  exchange(
      entries.size(), [&](std::size_t i, std::byte* at) { return request_to_create(at, entries[i]); },
      [&](std::size_t i, const nlmsghdr*, int code) { out[i] = code; });
  return out;
}

/// A reset below the highest acknowledgement that it has seen is invalid even to a liberal entry, and 2 GB later half
/// of all are (nf_conntrack_tcp_packet()).
void conntrack_editor::make_lenient(std::span<const model::zoned_tuple> tuples) {
  constexpr nf_ct_tcp_flags lenient{IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL | IP_CT_TCP_FLAG_MAXACK_SET};
  const auto write = [&](std::size_t i, std::byte* at) {
    auto* out = request_about(at, IPCTNL_MSG_CT_NEW, 0, tuples[i]);
    put_nest(out, CTA_PROTOINFO, [&] {
      put_nest(out, CTA_PROTOINFO_TCP, [&] {
        mnl_attr_put(out, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, sizeof lenient, &lenient);
        mnl_attr_put(out, CTA_PROTOINFO_TCP_FLAGS_REPLY, sizeof lenient, &lenient);
      });
    });
    return out;
  };
  exchange(tuples.size(), write, [](std::size_t, const nlmsghdr*, int) {});
}

void conntrack_editor::erase(std::span<const model::zoned_tuple> tuples) {
  exchange(
      tuples.size(),
      [&](std::size_t i, std::byte* at) { return request_about(at, IPCTNL_MSG_CT_DELETE, 0, tuples[i]); },
      [](std::size_t, const nlmsghdr*, int) {});
}

} // namespace glocal::node
