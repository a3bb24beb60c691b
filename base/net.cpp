#include "base/net.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <charconv>
#include <cstdio>
#include <cstring>

namespace glocal {
namespace {

/// Longest textual form: an IPv6 address with an embedded IPv4 one.
constexpr std::size_t max_address_text = INET6_ADDRSTRLEN;

template <class Int>
bool parse_number(std::string_view text, Int& out) {
  const auto* end = text.data() + text.size();
  const auto [stop, failure] = std::from_chars(text.data(), end, out);
  return failure == std::errc{} && stop == end && !text.empty();
}

/// Splits `address/length`; the length is absent when there is no slash.
struct split_prefix {
  std::string_view address, length;
  bool has_length;
};

split_prefix split(std::string_view text) {
  const auto slash = text.find('/');
  if (slash == std::string_view::npos)
    return {text, {}, false};
  return {text.substr(0, slash), text.substr(slash + 1), true};
}

expected<interface_address, address_error> parse_with_length(std::string_view text, bool length_required) {
  const auto parts = split(text);
  auto address = parse_ip(parts.address);
  if (!address)
    return unexpected{address.error()};
  if (!parts.has_length)
    return length_required ? expected<interface_address, address_error>{unexpected{address_error::malformed}}
                           : interface_address{*address, address->bits()};
  unsigned length = 0;
  if (!parse_number(parts.length, length))
    return unexpected{address_error::malformed};
  if (length > address->bits())
    return unexpected{address_error::prefix_too_long};
  return interface_address{*address, static_cast<std::uint8_t>(length)};
}

/// Text that is written in place, because a node that searches its flows makes a million tuples a second of it.
class address_writer {
public:
  address_writer& add(std::string_view text) {
    size_ += text.copy(text_.data() + size_, text.size());
    return *this;
  }
  address_writer& add(const ip_address& address) {
    if (address.is_v4()) {
      for (std::size_t i = 0; i < 4; ++i)
        add(i == 0 ? "" : ".").add_number(address.octets[i]);
      return *this;
    }
    char text[max_address_text];
    return add(inet_ntop(AF_INET6, address.octets.data(), text, sizeof text));
  }
  address_writer& add_endpoint(const ip_address& address, std::uint16_t port, bool has_port) {
    if (!has_port)
      return add(address);
    return (address.is_v4() ? add(address) : add("[").add(address).add("]")).add(":").add_number(port);
  }
  [[nodiscard]] std::string text() const { return {text_.data(), size_}; }

private:
  address_writer& add_number(unsigned number) {
    size_ = static_cast<std::size_t>(std::to_chars(text_.data() + size_, text_.data() + text_.size(), number).ptr -
                                     text_.data());
    return *this;
  }

  /// A tuple has two addresses, and 25 other characters at most.
  std::array<char, 2 * max_address_text + 32> text_{};
  std::size_t size_ = 0;
};

bool parse_endpoint(std::string_view text, ip_address& address, std::uint16_t& port) {
  std::string_view host = text;
  std::string_view digits;
  if (text.starts_with('[')) {
    const auto close = text.find(']');
    if (close == std::string_view::npos)
      return false;
    host = text.substr(1, close - 1);
    auto rest = text.substr(close + 1);
    if (!rest.empty()) {
      if (rest.front() != ':')
        return false;
      digits = rest.substr(1);
    }
  } else if (const auto colon = text.find(':'); colon != std::string_view::npos && text.rfind(':') == colon) {
    host = text.substr(0, colon);
    digits = text.substr(colon + 1);
  }
  const auto parsed = parse_ip(host);
  if (!parsed)
    return false;
  address = *parsed;
  port = 0;
  return digits.empty() || parse_number(digits, port);
}

} // namespace

bool ip_address::is_unspecified() const noexcept {
  return std::all_of(octets.begin(), octets.end(), [](auto octet) { return octet == 0; });
}

bool ip_address::is_multicast() const noexcept {
  if (!is_v4())
    return octets[0] == 0xff;
  return (octets[0] & 0xf0) == 0xe0 || v4_value() == 0xffffffff;
}

ip_prefix ip_prefix::make(const ip_address& address, std::uint8_t length) noexcept {
  ip_prefix out{address, length};
  // Tables of a million rules ask this all the time: two words, not sixteen octets.
  std::array<std::uint64_t, 2> words;
  static_assert(sizeof words == sizeof out.address.octets);
  std::memcpy(words.data(), out.address.octets.data(), sizeof words);
  for (unsigned i = 0; i < 2; ++i) {
    const auto kept = std::clamp(static_cast<int>(length) - static_cast<int>(64 * i), 0, 64);
    words[i] &= kept == 0 ? 0 : __builtin_bswap64(~std::uint64_t{0} << (64 - kept));
  }
  std::memcpy(out.address.octets.data(), words.data(), sizeof words);
  return out;
}

bool ip_prefix::contains(const ip_address& candidate) const noexcept {
  return candidate.family == address.family && make(candidate, length).address == make(address, length).address;
}

bool ip_prefix::contains(const ip_prefix& other) const noexcept {
  return other.length >= length && contains(other.address);
}

bool ip_prefix::overlaps(const ip_prefix& other) const noexcept {
  return contains(other) || other.contains(*this);
}

std::uint64_t hash_value(const five_tuple& tuple, std::uint64_t key) noexcept {
  const auto source = tuple.source.words(), destination = tuple.destination.words();
  const auto rest = std::uint64_t{tuple.source_port} << 48 | std::uint64_t{tuple.destination_port} << 32 |
                    std::uint64_t{tuple.protocol} << 8 | static_cast<std::uint64_t>(tuple.source.family);
  // Digits of pi, as nobody has chosen them.
  auto out = folded_product(source[0] ^ key ^ 0x243f'6a88'85a3'08d3, source[1] ^ 0x1319'8a2e'0370'7344);
  out = folded_product(out ^ destination[0] ^ 0xa409'3822'299f'31d0, destination[1] ^ 0x082e'fa98'ec4e'6c89);
  return folded_product(out ^ 0x4528'21e6'38d0'1377, rest ^ key ^ 0xbe54'66cf'34e9'0c6c);
}

expected<ip_address, address_error> parse_ip(std::string_view text) {
  if (text.empty() || text.size() >= max_address_text)
    return unexpected{address_error::malformed};
  char terminated[max_address_text];
  std::memcpy(terminated, text.data(), text.size());
  terminated[text.size()] = '\0';
  ip_address out;
  if (inet_pton(AF_INET, terminated, out.octets.data()) == 1)
    return out;
  if (inet_pton(AF_INET6, terminated, out.octets.data()) == 1) {
    out.family = ip_family::v6;
    return out;
  }
  return unexpected{address_error::malformed};
}

expected<ip_prefix, address_error> parse_prefix(std::string_view text) {
  const auto parsed = parse_with_length(text, false);
  if (!parsed)
    return unexpected{parsed.error()};
  const auto prefix = parsed->subnet();
  if (prefix.address != parsed->address)
    return unexpected{address_error::host_bits_set};
  return prefix;
}

expected<interface_address, address_error> parse_interface_address(std::string_view text) {
  return parse_with_length(text, true);
}

expected<mac_address, address_error> parse_mac(std::string_view text) {
  mac_address out;
  if (text.size() != 17)
    return unexpected{address_error::malformed};
  for (std::size_t i = 0; i < 6; ++i) {
    const auto* at = text.data() + 3 * i;
    const auto [stop, failure] = std::from_chars(at, at + 2, out.octets[i], 16);
    if (failure != std::errc{} || stop != at + 2 || (i < 5 && at[2] != ':'))
      return unexpected{address_error::malformed};
  }
  return out;
}

std::string to_string(const ip_address& address) {
  return address_writer{}.add(address).text();
}

std::string to_string(const ip_prefix& prefix) {
  return to_string(prefix.address) + "/" + std::to_string(prefix.length);
}

std::string to_string(const interface_address& address) {
  return to_string(address.address) + "/" + std::to_string(address.length);
}

std::string to_string(const mac_address& address) {
  char text[18];
  const auto& o = address.octets;
  std::snprintf(text, sizeof text, "%02x:%02x:%02x:%02x:%02x:%02x", o[0], o[1], o[2], o[3], o[4], o[5]);
  return text;
}

std::string to_string(const five_tuple& tuple) {
  const bool has_ports = tuple.source_port != 0 || tuple.destination_port != 0;
  address_writer out;
  out.add(protocol_name(tuple.protocol)).add(" ").add_endpoint(tuple.source, tuple.source_port, has_ports);
  return out.add(" > ").add_endpoint(tuple.destination, tuple.destination_port, has_ports).text();
}

expected<five_tuple, address_error> parse_five_tuple(std::string_view text) {
  const auto space = text.find(' ');
  const auto arrow = text.find(" > ");
  if (space == std::string_view::npos || arrow == std::string_view::npos || arrow <= space)
    return unexpected{address_error::malformed};
  five_tuple out;
  const auto protocol = parse_protocol(text.substr(0, space));
  if (!protocol)
    return unexpected{protocol.error()};
  out.protocol = *protocol;
  if (!parse_endpoint(text.substr(space + 1, arrow - space - 1), out.source, out.source_port) ||
      !parse_endpoint(text.substr(arrow + 3), out.destination, out.destination_port) ||
      out.source.family != out.destination.family)
    return unexpected{address_error::malformed};
  return out;
}

std::string protocol_name(std::uint8_t protocol) {
  switch (protocol) {
  case ip_protocol::icmp: return "icmp";
  case ip_protocol::tcp: return "tcp";
  case ip_protocol::udp: return "udp";
  case ip_protocol::icmp6: return "icmp6";
  case ip_protocol::sctp: return "sctp";
  default: return std::to_string(protocol);
  }
}

expected<std::uint8_t, address_error> parse_protocol(std::string_view text) {
  for (const std::uint8_t known :
       {ip_protocol::icmp, ip_protocol::tcp, ip_protocol::udp, ip_protocol::icmp6, ip_protocol::sctp})
    if (text == protocol_name(known))
      return known;
  std::uint8_t number = 0;
  if (!parse_number(text, number))
    return unexpected{address_error::malformed};
  return number;
}

} // namespace glocal

std::size_t std::hash<glocal::ip_address>::operator()(const glocal::ip_address& address) const noexcept {
  return glocal::hash_bytes(address.octets.data(), address.octets.size(), static_cast<std::uint64_t>(address.family));
}
