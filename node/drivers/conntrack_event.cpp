#include "node/drivers/conntrack_event.hpp"

#include <libmnl/libmnl.h>

#include <algorithm>
#include <array>
#include <cstring>

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

namespace glocal::node {
namespace {

/// The payloads of one level of attributes, by their type. One that is absent is empty.
class conntrack_attributes {
public:
  explicit conntrack_attributes(std::span<const std::byte> bytes) {
    while (bytes.size() >= sizeof(nlattr)) {
      const auto* each = reinterpret_cast<const nlattr*>(bytes.data());
      if (!mnl_attr_ok(each, static_cast<int>(bytes.size())))
        return;
      if (const auto type = mnl_attr_get_type(each); type < payloads_.size())
        payloads_[type] = bytes.subspan(sizeof(nlattr), mnl_attr_get_payload_len(each));
      bytes = bytes.subspan(std::min<std::size_t>(MNL_ALIGN(each->nla_len), bytes.size()));
    }
  }

  [[nodiscard]] conntrack_attributes nested(std::uint16_t type) const { return conntrack_attributes{payloads_[type]}; }

  [[nodiscard]] std::string_view bytes(std::uint16_t type) const {
    return {reinterpret_cast<const char*>(payloads_[type].data()), payloads_[type].size()};
  }
  [[nodiscard]] bool has(std::uint16_t type) const { return !payloads_[type].empty(); }

  /// 0 unless it is there with that size.
  template <class Number>
  [[nodiscard]] Number number(std::uint16_t type) const {
    Number out = 0;
    if (payloads_[type].size() == sizeof out)
      for (const auto octet : payloads_[type])
        out = static_cast<Number>(out << 8U | std::to_integer<Number>(octet));
    return out;
  }

  [[nodiscard]] std::optional<ip_address> address(std::uint16_t type, ip_family family) const {
    ip_address out{.family = family};
    if (payloads_[type].size() != out.bits() / 8U)
      return std::nullopt;
    std::memcpy(out.octets.data(), payloads_[type].data(), payloads_[type].size());
    return out;
  }

private:
  /// No nest has more types than the message itself.
  std::array<std::span<const std::byte>, CTA_MAX + 1> payloads_{};
};

/// What differs between the IP versions.
struct family_attributes {
  ip_family family;
  std::uint16_t source, destination, echo_id, icmp_type;
  std::uint8_t icmp, echo_request, echo_reply;
};
constexpr family_attributes ipv4_attributes{
    ip_family::v4, CTA_IP_V4_SRC, CTA_IP_V4_DST, CTA_PROTO_ICMP_ID, CTA_PROTO_ICMP_TYPE, ip_protocol::icmp, 8, 0};
constexpr family_attributes ipv6_attributes{
    ip_family::v6,         CTA_IP_V6_SRC,      CTA_IP_V6_DST, CTA_PROTO_ICMPV6_ID,
    CTA_PROTO_ICMPV6_TYPE, ip_protocol::icmp6, 128,           129};

/// @param echo_type the only ICMP type that this direction may have.
std::optional<five_tuple> tuple_in(const conntrack_attributes& whole, const family_attributes& names,
                                   std::uint8_t echo_type) {
  const auto addresses = whole.nested(CTA_TUPLE_IP), ports = whole.nested(CTA_TUPLE_PROTO);
  const auto source = addresses.address(names.source, names.family);
  const auto destination = addresses.address(names.destination, names.family);
  if (!source || !destination)
    return std::nullopt;
  const auto protocol = ports.number<std::uint8_t>(CTA_PROTO_NUM);
  if (protocol != names.icmp)
    return five_tuple{*source, *destination, ports.number<std::uint16_t>(CTA_PROTO_SRC_PORT),
                      ports.number<std::uint16_t>(CTA_PROTO_DST_PORT), protocol};
  if (ports.number<std::uint8_t>(names.icmp_type) != echo_type)
    return std::nullopt;
  const auto id = ports.number<std::uint16_t>(names.echo_id);
  return five_tuple{*source, *destination, id, id, protocol};
}

constexpr std::size_t headers_bytes = sizeof(nlmsghdr) + sizeof(nfgenmsg);

} // namespace

std::chrono::steady_clock::time_point conntrack_entry::began(std::chrono::steady_clock::time_point now) const {
  if (made.count() == 0)
    return now;
  return now - std::max<std::chrono::nanoseconds>(std::chrono::system_clock::now().time_since_epoch() - made, {});
}

std::optional<conntrack_event> read_conntrack_event(std::span<const std::byte> message) {
  const auto* header = reinterpret_cast<const nlmsghdr*>(message.data());
  if (message.size() < headers_bytes || header->nlmsg_len < headers_bytes || header->nlmsg_len > message.size())
    return std::nullopt;
  const auto kind = NFNL_MSG_TYPE(header->nlmsg_type);
  const auto family = static_cast<const nfgenmsg*>(mnl_nlmsg_get_payload(header))->nfgen_family;
  if (NFNL_SUBSYS_ID(header->nlmsg_type) != NFNL_SUBSYS_CTNETLINK ||
      (kind != IPCTNL_MSG_CT_NEW && kind != IPCTNL_MSG_CT_DELETE) || (family != AF_INET && family != AF_INET6))
    return std::nullopt;

  const auto& names = family == AF_INET ? ipv4_attributes : ipv6_attributes;
  const conntrack_attributes all{message.first(header->nlmsg_len).subspan(headers_bytes)};
  const auto of_original = all.nested(CTA_TUPLE_ORIG), of_reply = all.nested(CTA_TUPLE_REPLY);
  const auto original = tuple_in(of_original, names, names.echo_request);
  const auto reply = tuple_in(of_reply, names, names.echo_reply);
  if (!original || !reply || original->protocol != reply->protocol)
    return std::nullopt;
  // A zone of one direction stands in that direction's tuple.
  const auto zone_of = [&](const conntrack_attributes& tuple) {
    return std::max(all.number<std::uint16_t>(CTA_ZONE), tuple.number<std::uint16_t>(CTA_TUPLE_ZONE));
  };
  conntrack_entry entry{*original,
                        *reply,
                        all.number<std::uint32_t>(CTA_ID),
                        zone_of(of_reply),
                        zone_of(of_original),
                        all.number<std::uint32_t>(CTA_MARK),
                        std::chrono::seconds{all.number<std::uint32_t>(CTA_TIMEOUT)}};
  entry.is_answered = (all.number<std::uint32_t>(CTA_STATUS) & IPS_SEEN_REPLY) != 0;
  if (all.has(CTA_TIMESTAMP))
    entry.made =
        std::chrono::nanoseconds{all.nested(CTA_TIMESTAMP).number<std::uint64_t>(CTA_TIMESTAMP_START) & INT64_MAX};
  if (const auto tcp = all.nested(CTA_PROTOINFO).nested(CTA_PROTOINFO_TCP); tcp.has(CTA_PROTOINFO_TCP_STATE))
    entry.state = static_cast<model::tcp_state>(tcp.number<std::uint8_t>(CTA_PROTOINFO_TCP_STATE));
  return conntrack_event{entry, kind == IPCTNL_MSG_CT_DELETE, (header->nlmsg_flags & NLM_F_CREATE) != 0};
}

std::optional<model::connection> read_connection(std::span<const std::byte> message) {
  const auto event = read_conntrack_event(message);
  if (!event)
    return std::nullopt;
  const auto& entry = event->entry;
  const conntrack_attributes all{
      message.first(reinterpret_cast<const nlmsghdr*>(message.data())->nlmsg_len).subspan(headers_bytes)};
  const auto tcp = all.nested(CTA_PROTOINFO).nested(CTA_PROTOINFO_TCP);
  const auto helper = all.nested(CTA_HELP).bytes(CTA_HELP_NAME);
  model::connection out{{entry.original, entry.original_zone},
                        {entry.reply, entry.reply_zone},
                        all.number<std::uint32_t>(CTA_STATUS),
                        entry.timeout,
                        entry.mark,
                        entry.state.value_or(model::tcp_state::none),
                        {tcp.number<std::uint8_t>(CTA_PROTOINFO_TCP_WSCALE_ORIGINAL),
                         tcp.number<std::uint8_t>(CTA_PROTOINFO_TCP_WSCALE_REPLY)},
                        std::string{all.bytes(CTA_LABELS)},
                        std::string{helper.substr(0, helper.find('\0'))}};
  const auto& names = entry.original.source.is_v4() ? ipv4_attributes : ipv6_attributes;
  out.master = tuple_in(all.nested(CTA_TUPLE_MASTER), names, names.echo_request);
  if (all.has(CTA_SEQ_ADJ_ORIG)) {
    auto* next = out.sequence_shifts.emplace().data();
    for (const auto& way : {all.nested(CTA_SEQ_ADJ_ORIG), all.nested(CTA_SEQ_ADJ_REPLY)})
      for (const auto type : {CTA_SEQADJ_CORRECTION_POS, CTA_SEQADJ_OFFSET_BEFORE, CTA_SEQADJ_OFFSET_AFTER})
        *next++ = way.number<std::uint32_t>(static_cast<std::uint16_t>(type));
  }
  return out;
}

} // namespace glocal::node
