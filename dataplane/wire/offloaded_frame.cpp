#include "dataplane/wire/offloaded_frame.hpp"

#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/headers.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::dataplane {
namespace {

constexpr std::size_t tcp_checksum_offset = 16, udp_checksum_offset = 6;
/// Congestion window reduced (RFC 3168 section 6.1.2).
constexpr std::uint8_t tcp_cwr = 0x80;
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

} // namespace

offloaded_frame::offloaded_frame(byte_view frame, const offload_request& request) noexcept
    : frame_{frame}, request_{request} {
  if (request.gso_type == 0 || request.segment_bytes == 0)
    return;
  auto& whole = whole_.emplace();
  const bool is_one_packet = !parse(frame, whole) && whole.is_ip() && !whole.is_fragment && !whole.is_icmp();
  const bool is_tunnel =
      (request.flags & offload_request::needs_checksum) != 0 && request.checksum_start != whole.l4_offset;
  if (!is_one_packet || is_tunnel || whole.payload_length > max_segments * request.segment_bytes ||
      (whole.tuple.protocol != ip_protocol::tcp && whole.tuple.protocol != ip_protocol::udp))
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
    std::memcpy(out.data, frame_.data(), frame_.size()); // g++ 12 makes a loop of ranges::copy: 15 % of an edge's time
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

  auto* ip = out.data + whole.l3_offset;
  const std::size_t ip_bytes = out.length - whole.l3_offset;
  if (whole.kind == packet_kind::ipv4) {
    change_word(ip + 2, ip_bytes, ip + 10);
    change_word(ip + 4, load_be16(ip + 4) + segments_, ip + 10);
  } else
    store_be16(ip + 4, static_cast<std::uint16_t>(ip_bytes - ipv6_header_bytes));

  const std::span message{out.data + whole.l4_offset, std::size_t{out.length} - whole.l4_offset};
  const bool is_tcp = whole.tuple.protocol == ip_protocol::tcp;
  if (is_tcp) {
    store_be32(&message[4], load_be32(&message[4]) + static_cast<std::uint32_t>(before));
    if (segments_ > 0)
      message[13] &= ~std::byte{tcp_cwr};
    if (!is_done_)
      message[13] &= ~std::byte{tcp_flag::fin | tcp_flag::psh};
  } else
    store_be16(&message[4], static_cast<std::uint16_t>(message.size()));
  const auto offset = is_tcp ? tcp_checksum_offset : udp_checksum_offset;
  const auto pseudo = pseudo_header_sum(whole.tuple.source, whole.tuple.destination, whole.tuple.protocol,
                                        static_cast<std::uint32_t>(message.size()));
  store_be16(&message[offset], static_cast<std::uint16_t>(~checksum_fold(pseudo)));
  finish_checksum(message, offset);
  ++segments_;
  return true;
}

} // namespace glocal::dataplane
