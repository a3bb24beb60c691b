#include "dataplane/wire/dhcp.hpp"

#include "dataplane/wire/build.hpp"
#include "dataplane/wire/checksum.hpp"

#include <algorithm>
#include <optional>

namespace glocal::dataplane::dhcp {
namespace {

constexpr std::uint8_t pad_option = 0, end_option = 255, circuit_code = 1, remote_code = 2;
constexpr std::size_t option_head_bytes = 2, most_circuit_bytes = 64;

/// Where the first option of that code begins. It is whole.
std::optional<std::size_t> place_of(byte_view options, std::uint8_t code) noexcept {
  for (std::size_t at = 0; at < options.size();) {
    const auto its = load_u8(&options[at]);
    if (its == end_option)
      return code == end_option ? std::optional{at} : std::nullopt;
    if (its == pad_option) {
      ++at;
      continue;
    }
    if (at + 1 == options.size() || at + option_head_bytes + load_u8(&options[at + 1]) > options.size())
      break;
    if (its == code)
      return at;
    at += option_head_bytes + load_u8(&options[at + 1]);
  }
  return std::nullopt;
}

byte_view value_of(byte_view options, std::uint8_t code) noexcept {
  const auto at = code != end_option ? place_of(options, code) : std::nullopt;
  return at ? options.subspan(*at + option_head_bytes, load_u8(&options[*at + 1])) : byte_view{};
}

byte_view options_of(byte_view message) noexcept {
  constexpr std::uint32_t magic_cookie = 0x6382'5363;
  const bool has_any = message.size() > options_at && load_be32(&message[options_at - 4]) == magic_cookie;
  return has_any ? message.subspan(options_at) : byte_view{};
}

byte_view message_in(const packet& frame, const parsed_packet& parsed) noexcept {
  return frame.view().subspan(parsed.payload_offset, parsed.payload_length);
}

std::byte* write_option(std::byte* at, std::uint8_t code, byte_view value) noexcept {
  *at++ = std::byte{code};
  *at++ = static_cast<std::byte>(value.size());
  return std::ranges::copy(value, at).out;
}

/// Writes the UDP header anew, for the payload that `parsed` says.
void seal_datagram(packet& frame, const parsed_packet& parsed) noexcept {
  const auto& tuple = parsed.tuple;
  const auto bytes = static_cast<std::uint16_t>(udp_header_bytes + parsed.payload_length);
  auto* udp = frame.data + parsed.l4_offset;
  write_udp(udp, tuple.source_port, tuple.destination_port, bytes, 0);
  const auto sum = l4_checksum({udp, bytes}, tuple.source, tuple.destination, ip_protocol::udp);
  write_udp(udp, tuple.source_port, tuple.destination_port, bytes, sum != 0 ? sum : 0xffff);
}

} // namespace

byte_view option(byte_view message, std::uint8_t code) noexcept {
  return value_of(options_of(message), code);
}

byte_view remote_id(byte_view message) noexcept {
  return value_of(option(message, agent_option), remote_code);
}

std::string_view circuit_id(byte_view message) noexcept {
  const auto value = value_of(option(message, agent_option), circuit_code);
  return {reinterpret_cast<const char*>(value.data()), value.size()};
}

void add_agent_option(packet& frame, parsed_packet& parsed, std::string_view circuit, std::size_t mtu) noexcept {
  const auto message = message_in(frame, parsed), options = options_of(message);
  const auto end = place_of(options, end_option);
  if (!end || load_be32(&message[relay_address_at]) != 0 || place_of(options, agent_option))
    return;
  const auto sender = source_mac(frame.data);
  const auto name = std::as_bytes(std::span{circuit.substr(0, most_circuit_bytes)});
  std::array<std::byte, most_circuit_bytes + sizeof sender + (2 * option_head_bytes)> value{};
  const auto* value_end = write_option(write_option(value.data(), circuit_code, name), remote_code,
                                       std::as_bytes(std::span{sender.octets}));
  const byte_view added{value.data(), value_end};
  const auto payload_bytes = std::max(message.size(), options_at + *end + option_head_bytes + added.size() + 1);
  const auto ip_bytes = parsed.payload_offset - parsed.l3_offset + payload_bytes;
  if (ip_bytes > mtu || !frame.set_length(parsed.l3_offset + ip_bytes))
    return;
  *write_option(frame.data + parsed.payload_offset + options_at + *end, agent_option, added) = std::byte{end_option};

  constexpr std::size_t length_at = 2, checksum_at = 10;
  auto* ip = frame.data + parsed.l3_offset;
  const auto length = static_cast<std::uint16_t>(ip_bytes);
  store_be16(ip + checksum_at, checksum_update(load_be16(ip + checksum_at), load_be16(ip + length_at), length));
  store_be16(ip + length_at, length);
  parsed.ip_total_length = length;
  parsed.payload_length = static_cast<std::uint16_t>(payload_bytes);
  seal_datagram(frame, parsed);
}

void remove_agent_option(packet& frame, const parsed_packet& parsed, std::string_view circuit) noexcept {
  const auto message = message_in(frame, parsed);
  const auto value = option(message, agent_option);
  if (value.empty() || circuit_id(message) != circuit.substr(0, most_circuit_bytes))
    return;
  std::fill_n(frame.data + (value.data() - frame.data) - option_head_bytes, option_head_bytes + value.size(),
              std::byte{pad_option});
  seal_datagram(frame, parsed);
}

} // namespace glocal::dataplane::dhcp
