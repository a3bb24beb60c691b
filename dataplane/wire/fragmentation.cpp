#include "dataplane/wire/fragmentation.hpp"

#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/headers.hpp"

#include <cstring>

namespace glocal::dataplane {
namespace {

/// Makes header and description those of a fragment with `bytes` of data.
void make_fragment(std::byte* frame, parsed_packet& parsed, std::size_t offset, std::size_t bytes,
                   bool has_more) noexcept {
  constexpr std::size_t more_fragments = 0x2000;
  parsed.is_fragment = true;
  parsed.has_more_fragments = has_more;
  parsed.fragment_offset = static_cast<std::uint16_t>(offset);
  parsed.fragment_bytes = static_cast<std::uint16_t>(bytes);
  parsed.ip_total_length = static_cast<std::uint32_t>(ipv4_header_bytes + bytes);
  parsed.tcp_flags = 0;
  auto* ip = frame + parsed.l3_offset;
  store_be16(ip + 2, static_cast<std::uint16_t>(parsed.ip_total_length));
  store_be16(ip + 6, static_cast<std::uint16_t>((has_more ? more_fragments : 0) | offset / 8));
  store_be16(ip + 10, 0);
  store_be16(ip + 10, internet_checksum({ip, ipv4_header_bytes}));
}

} // namespace

drop_verdict split_ipv4(packet& frame, parsed_packet& parsed, std::size_t mtu, packet& rest,
                        parsed_packet& rest_parsed) noexcept {
  const auto headers = parsed.l3_offset + ipv4_header_bytes; // parse() lets no options in
  const auto kept = (mtu - ipv4_header_bytes) / 8 * 8, moved = parsed.ip_total_length - ipv4_header_bytes - kept;
  if (!rest.set_length(headers + moved))
    return drop_reason::no_buffer;
  std::memcpy(rest.data, frame.data, headers);
  std::memcpy(rest.data + headers, frame.data + headers + kept, moved);
  rest_parsed = parsed;
  make_fragment(rest.data, rest_parsed, parsed.fragment_offset + kept, moved, parsed.has_more_fragments);
  (void)frame.set_length(headers + kept); // only shorter
  make_fragment(frame.data, parsed, parsed.fragment_offset, kept, true);
  return {};
}

} // namespace glocal::dataplane
