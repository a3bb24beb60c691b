#include "dataplane/wire/offloaded_frame.hpp"

#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/headers.hpp"
#include "dataplane/wire/simple_packet.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::dataplane {
namespace {

constexpr std::size_t tcp_checksum_offset = 16, udp_checksum_offset = 6;
/// Congestion window reduced (RFC 3168 section 6.1.2).
constexpr std::uint8_t tcp_cwr = 0x80;
/// IP protocols of tunnels whose packets GRO merges, beside UDP.
constexpr std::uint8_t ipv4_in_ip = 4, ipv6_in_ip = 41, gre = 47;
/// In the first byte of GRE: a checksum follows the first four; and a sequence number, which segments can't share
/// (RFC 2890).
constexpr std::uint8_t gre_has_checksum = 0x80, gre_has_sequence = 0x10;
constexpr std::size_t gre_checksum_offset = 4;
/// Of one frame, behind which all others of its device wait: 64 KiB in segments of 32 bytes.
constexpr std::size_t max_segments = 2048;

/// Completes the checksum of `message`, in whose place the sum of the pseudo header stands.
void finish_checksum(std::span<std::byte> message, std::size_t offset) noexcept {
  const auto sum = internet_checksum(message);
  store_be16(message.data() + offset, sum == 0 && offset == udp_checksum_offset ? 0xffff : sum); // RFC 768
}

void change_word(std::byte* word, std::size_t value, std::byte* checksum) noexcept {
  const auto after = static_cast<std::uint16_t>(value);
  store_be16(checksum, checksum_update(load_be16(checksum), load_be16(word), after));
  store_be16(word, after);
}

/// Where the packet in the tunnel's packet `outer` begins at the earliest; nothing if no segments can be made of it.
std::optional<std::size_t> start_of_content(byte_view frame, const parsed_packet& outer) noexcept {
  const auto protocol = outer.tuple.protocol;
  if (protocol == ip_protocol::udp || protocol == ipv4_in_ip || protocol == ipv6_in_ip)
    return outer.payload_offset;
  if (protocol != gre || outer.payload_length == 0)
    return std::nullopt;
  const auto flags = load_u8(&frame[outer.l4_offset]);
  if ((flags & gre_has_sequence) != 0)
    return std::nullopt;
  return outer.l4_offset + gre_checksum_offset + ((flags & gre_has_checksum) != 0 ? 4 : 0);
}

/// The packet that fills the rest of the tunnel's packet `outer`, and has the unfinished checksum. Only what cutting
/// needs is filled in.
std::optional<parsed_packet> packet_inside(byte_view frame, const parsed_packet& outer,
                                           const offload_request& request) noexcept {
  // Tunnels' headers are short, so the offsets fit their fields.
  constexpr std::size_t most_header_bytes = 1024;
  const std::size_t end = std::size_t{outer.payload_offset} + outer.payload_length, l4_offset = request.checksum_start;
  const bool is_tcp = request.checksum_offset == tcp_checksum_offset;
  const std::size_t least_l4_bytes = is_tcp ? tcp_header_bytes : udp_header_bytes;
  const auto first = start_of_content(frame, outer);
  if (!first || l4_offset > most_header_bytes || l4_offset + least_l4_bytes > end)
    return std::nullopt;
  const std::size_t l4_bytes = is_tcp ? std::size_t{load_u8(&frame[l4_offset + 12])} >> 4 << 2 : udp_header_bytes;
  if (l4_bytes < least_l4_bytes || l4_offset + l4_bytes > end)
    return std::nullopt;

  const auto describe = [&](auto ip, std::size_t l3_offset) -> std::optional<parsed_packet> {
    if (l3_offset + ip.ip_bytes() != end)
      return std::nullopt;
    parsed_packet out;
    out.kind = ip.kind;
    out.tuple.source = ip.source_address();
    out.tuple.destination = ip.destination_address();
    out.tuple.protocol = is_tcp ? ip_protocol::tcp : ip_protocol::udp;
    out.l3_offset = static_cast<std::uint16_t>(l3_offset);
    out.l4_offset = static_cast<std::uint16_t>(l4_offset);
    out.payload_offset = static_cast<std::uint16_t>(l4_offset + l4_bytes);
    out.payload_length = static_cast<std::uint16_t>(end - l4_offset - l4_bytes);
    return out;
  };
  if (const auto at = l4_offset - ipv4_header_bytes;
      *first + ipv4_header_bytes <= l4_offset && is_simple_ipv4(frame.subspan(at, end - at)))
    return describe(simple_packet{&frame[at - ethernet_header_bytes]}, at);
  // Extension headers come in units of eight bytes.
  for (std::size_t header_bytes = ipv6_header_bytes; *first + header_bytes <= l4_offset; header_bytes += 8) {
    const auto at = l4_offset - header_bytes;
    if (auto found = describe(simple_packet_v6{&frame[at - ethernet_header_bytes]}, at);
        found && load_u8(&frame[at]) >> 4 == 6)
      return found;
  }
  return std::nullopt;
}

/// Makes the IP header of `of` that of segment `number`, which ends with the frame.
void fit_ip_header(const packet& frame, const parsed_packet& of, std::size_t number) noexcept {
  auto* ip = frame.data + of.l3_offset;
  const std::size_t ip_bytes = frame.length - of.l3_offset;
  if (of.kind == packet_kind::ipv4) {
    change_word(ip + 2, ip_bytes, ip + 10);
    change_word(ip + 4, load_be16(ip + 4) + number, ip + 10);
  } else
    store_be16(ip + 4, static_cast<std::uint16_t>(ip_bytes - ipv6_header_bytes));
}

void write_checksum(std::span<std::byte> message, const five_tuple& of) noexcept {
  const auto offset = of.protocol == ip_protocol::tcp ? tcp_checksum_offset : udp_checksum_offset;
  const auto pseudo =
      pseudo_header_sum(of.source, of.destination, of.protocol, static_cast<std::uint32_t>(message.size()));
  store_be16(&message[offset], static_cast<std::uint16_t>(~checksum_fold(pseudo)));
  finish_checksum(message, offset);
}

/// Makes the headers of the tunnel's packet `of` those of segment `number`, whose content is finished.
void fit_tunnel(const packet& frame, const parsed_packet& of, std::size_t number) noexcept {
  fit_ip_header(frame, of, number);
  const std::span message{frame.data + of.l4_offset, std::size_t{frame.length} - of.l4_offset};
  if (of.tuple.protocol == ip_protocol::udp) {
    store_be16(&message[4], static_cast<std::uint16_t>(message.size()));
    if (load_be16(&message[udp_checksum_offset]) != 0)
      write_checksum(message, of.tuple);
  } else if (of.tuple.protocol == gre && (load_u8(message.data()) & gre_has_checksum) != 0) {
    store_be16(&message[gre_checksum_offset], 0);
    finish_checksum(message, gre_checksum_offset);
  }
}

} // namespace

offloaded_frame::offloaded_frame(byte_view frame, const offload_request& request) noexcept
    : frame_{frame}, request_{request} {
  if (request.gso_type == 0 || request.segment_bytes == 0)
    return;
  auto& whole = whole_.emplace();
  const bool is_one_packet = !parse(frame, whole) && whole.is_ip() && !whole.is_fragment && !whole.is_icmp();
  const bool is_tunnel =
      (request.flags & offload_request::needs_checksum) != 0 && request.checksum_start != whole.l4_offset;
  if (is_one_packet && is_tunnel) {
    outer_ = whole;
    whole_ = packet_inside(frame, *outer_, request);
  }
  if (!is_one_packet || !whole_ || whole_->payload_length > max_segments * request.segment_bytes ||
      (whole_->tuple.protocol != ip_protocol::tcp && whole_->tuple.protocol != ip_protocol::udp))
    whole_.reset();
}

drop_verdict offloaded_frame::next(packet& out) noexcept {
  is_done_ = true;
  if (whole_ ? cut_segment(out) : copy_whole(out))
    return {};
  return drop_reason::mtu_exceeded;
}

bool offloaded_frame::copy_whole(packet& out) const noexcept {
  if (!out.set_length(frame_.size()))
    return false;
  if (!frame_.empty())
    std::memcpy(out.data, frame_.data(), frame_.size());
  const std::size_t start = request_.checksum_start, offset = request_.checksum_offset;
  // At other offsets it is SCTP's, which is no sum.
  if ((request_.flags & offload_request::needs_checksum) != 0 && start + offset + 2 <= frame_.size() &&
      (offset == tcp_checksum_offset || offset == udp_checksum_offset))
    finish_checksum({out.data + start, frame_.size() - start}, offset);
  return true;
}

bool offloaded_frame::cut_segment(packet& out) noexcept {
  const auto& whole = *whole_; // NOLINT(bugprone-unchecked-optional-access): next() has looked
  const std::size_t before = segments_ * request_.segment_bytes;
  const auto bytes = std::min<std::size_t>(request_.segment_bytes, whole.payload_length - before);
  if (!out.set_length(whole.payload_offset + bytes))
    return false;
  std::memcpy(out.data, frame_.data(), whole.payload_offset);
  std::memcpy(out.data + whole.payload_offset, frame_.data() + whole.payload_offset + before, bytes);
  is_done_ = before + bytes == whole.payload_length;

  fit_ip_header(out, whole, segments_);
  const std::span message{out.data + whole.l4_offset, std::size_t{out.length} - whole.l4_offset};
  if (whole.tuple.protocol == ip_protocol::tcp) {
    store_be32(&message[4], load_be32(&message[4]) + static_cast<std::uint32_t>(before));
    if (segments_ > 0)
      message[13] &= ~std::byte{tcp_cwr};
    if (!is_done_)
      message[13] &= ~std::byte{tcp_flag::fin | tcp_flag::psh};
  } else
    store_be16(&message[4], static_cast<std::uint16_t>(message.size()));
  write_checksum(message, whole.tuple);

  if (outer_)
    fit_tunnel(out, *outer_, segments_);
  ++segments_;
  return true;
}

} // namespace glocal::dataplane
