#include "dataplane/wire/tcp_reset.hpp"

#include "dataplane/wire/build.hpp"
#include "dataplane/wire/checksum.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

constexpr std::size_t sequence_at = 4, acknowledged_at = 8;

} // namespace

bool may_be_reset(const parsed_packet& parsed) noexcept {
  return parsed.is_ip() && parsed.tuple.protocol == ip_protocol::tcp && !parsed.is_icmp_error &&
         parsed.fragment_offset == 0 && (parsed.tcp_flags & tcp_flag::rst) == 0;
}

bare_segment reset_of_sender(const std::byte* frame, const parsed_packet& parsed) noexcept {
  const auto* tcp = frame + parsed.l4_offset;
  const auto has = [&](std::uint8_t flag) { return (parsed.tcp_flags & flag) != 0 ? 1U : 0U; };
  if (has(tcp_flag::ack) != 0)
    return {parsed.tuple.reversed(), tcp_flag::rst, load_be32(tcp + acknowledged_at)};
  return {parsed.tuple.reversed(), tcp_flag::rst | tcp_flag::ack, 0,
          load_be32(tcp + sequence_at) + parsed.payload_length + has(tcp_flag::syn) + has(tcp_flag::fin)};
}

bare_segment reset_of_receiver(const std::byte* frame, const parsed_packet& parsed) noexcept {
  return {parsed.tuple, tcp_flag::rst, load_be32(frame + parsed.l4_offset + sequence_at)};
}

bare_segment probe_of(const five_tuple& to_receiver) noexcept {
  return {to_receiver, tcp_flag::ack};
}

bool write_segment(packet& frame, const bare_segment& segment) noexcept {
  const auto& tuple = segment.tuple;
  const bool is_v4 = tuple.source.is_v4();
  if (!frame.set_length(ethernet_header_bytes + (is_v4 ? ipv4_header_bytes : ipv6_header_bytes) + tcp_header_bytes))
    return false;
  write_ethernet(frame.data, {}, {}, is_v4 ? ethertype::ipv4 : ethertype::ipv6);
  auto* tcp = frame.data + ethernet_header_bytes;
  tcp += write_ip(tcp, {.source = tuple.source,
                        .destination = tuple.destination,
                        .protocol = ip_protocol::tcp,
                        .payload_length = tcp_header_bytes});
  std::fill_n(tcp, tcp_header_bytes, std::byte{});
  store_be16(tcp, tuple.source_port);
  store_be16(tcp + 2, tuple.destination_port);
  store_be32(tcp + sequence_at, segment.sequence);
  store_be32(tcp + acknowledged_at, segment.acknowledged);
  store_u8(tcp + 12, tcp_header_bytes / 4 << 4);
  store_u8(tcp + 13, segment.flags);
  store_be16(tcp + 16, l4_checksum({tcp, tcp_header_bytes}, tuple.source, tuple.destination, ip_protocol::tcp));
  return true;
}

} // namespace glocal::dataplane
