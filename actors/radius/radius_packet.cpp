#include "actors/radius/radius_packet.hpp"

#include "actors/members/member.hpp"
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <sstream>
#include <stdexcept>

namespace glocal::actors::radius {

namespace {

constexpr char accounting_request = 4, accounting_response = 5, status_server = 12;
constexpr std::size_t authenticator_at = 4, authenticator_bytes = 16, header_bytes = 20;

std::uint32_t number_in(std::string_view bytes) noexcept {
  std::uint32_t out = 0;
  for (const unsigned char byte : bytes)
    out = out << 8 | byte;
  return out;
}

/// `10.1.80.0/29 0.0.0.0 1` (RFC 2865 section 5.22, RFC 3162 section 2.5), or with a netmask in the second place, as
/// Cisco has it. Nothing for a default route, which would make one subscriber of everybody.
std::optional<ip_prefix> prefix_of_route(std::string_view text) {
  std::istringstream words{std::string{text.substr(0, text.find('\0'))}};
  std::string network, next;
  words >> network >> next;
  auto read = parse_interface_address(network);
  if (const auto address = parse_ip(network); address && address->is_v4()) {
    const auto bits_of = [](const ip_address& of) {
      return number_in({reinterpret_cast<const char*>(of.octets.data()), 4});
    };
    const auto mask = parse_ip(next);
    const auto first = address->octets[0];
    auto length = first < 128 ? 8 : first < 192 ? 16 : 24;
    if (mask && mask->is_v4() && mask->octets[0] == 255)
      length = std::countl_one(bits_of(*mask));
    else if (bits_of(*address) << length != 0) // no network of its class
      length = 32;
    read = interface_address{*address, static_cast<std::uint8_t>(length)};
  }
  if (!read || read->length == 0 || read->address.is_unspecified())
    return std::nullopt;
  return ip_prefix::make(read->address, read->length);
}

/// Of a Status-Server: the HMAC of the packet, in which its own place counts as zeros (RFC 3579 section 3.2).
bool has_message_authenticator(std::string packet, std::string_view secret) {
  for (auto at = header_bytes; at < packet.size(); at += static_cast<unsigned char>(packet[at + 1])) {
    if (packet[at] != attribute::message_authenticator || packet[at + 1] != 2 + authenticator_bytes)
      continue;
    const auto said = packet.substr(at + 2, authenticator_bytes);
    packet.replace(at + 2, authenticator_bytes, authenticator_bytes, '\0');
    std::array<unsigned char, EVP_MAX_MD_SIZE> right{};
    return ::HMAC(::EVP_md5(), secret.data(), static_cast<int>(secret.size()),
                  reinterpret_cast<const unsigned char*>(packet.data()), packet.size(), right.data(),
                  nullptr) != nullptr &&
           ::CRYPTO_memcmp(right.data(), said.data(), authenticator_bytes) == 0;
  }
  return false;
}

bool has_request_authenticator(std::string packet, std::string_view secret) {
  const auto said = packet.substr(authenticator_at, authenticator_bytes);
  packet.replace(authenticator_at, authenticator_bytes, authenticator_bytes, '\0');
  sign(packet, secret);
  return ::CRYPTO_memcmp(&packet[authenticator_at], said.data(), authenticator_bytes) == 0;
}

/// False when the attribute is one that is read here, and is malformed.
bool read_attribute(request& into, std::uint8_t type, std::string_view value) {
  ip_address v6{{}, ip_family::v6};
  switch (type) {
  case attribute::status_type: into.status_type = number_in(value); return value.size() == 4;
  case attribute::framed_ip_address:
    // The two highest values ask the gateway to choose (RFC 2865 section 5.8), and 0 is sent before it has.
    if (const auto number = number_in(value); number != 0 && number < 0xffff'fffe)
      into.addresses.emplace_back(type, ip_prefix{ip_address::v4(number), 32});
    return value.size() == 4;
  case attribute::framed_ipv6_address:
    if (value.size() != v6.octets.size())
      return false;
    std::memcpy(v6.octets.data(), value.data(), value.size());
    if (!v6.is_unspecified())
      into.addresses.emplace_back(type, ip_prefix{v6, 128});
    return true;
  case attribute::framed_ipv6_prefix:
  case attribute::delegated_ipv6_prefix: {
    // A reserved byte, the length, and as many bytes of the prefix as that needs (RFC 3162 section 2.3).
    if (value.size() < 2 || value.size() > 2 + v6.octets.size())
      return false;
    const auto length = static_cast<std::uint8_t>(value[1]);
    if (length > 8 * (value.size() - 2))
      return false;
    std::memcpy(v6.octets.data(), value.data() + 2, value.size() - 2);
    if (const auto prefix = ip_prefix::make(v6, length); !prefix.address.is_unspecified())
      into.addresses.emplace_back(type, prefix);
    return true;
  }
  case attribute::framed_route:
  case attribute::framed_ipv6_route: // its form is the gateway's choice, so another one is no error
    if (const auto routed = prefix_of_route(value))
      into.addresses.emplace_back(type, *routed);
    return true;
  default: return true;
  }
}

} // namespace

std::string_view text_in(std::string_view value) noexcept {
  return members::trimmed(value.substr(0, value.find('\0')));
}

std::string_view request::text(std::uint8_t type) const noexcept {
  const auto found = std::ranges::find(attributes, type, &decltype(attributes)::value_type::first);
  return found == attributes.end() ? std::string_view{} : found->second;
}

std::optional<std::uint32_t> request::number(std::uint8_t type) const noexcept {
  const auto value = text(type);
  return value.size() == 4 ? std::optional{number_in(value)} : std::nullopt;
}

std::vector<std::string_view> request::of_vendor(std::uint32_t vendor, std::uint8_t type) const {
  std::vector<std::string_view> out;
  for (const auto& [outer, value] : attributes) {
    if (outer != attribute::vendor_specific || value.size() < 4 ||
        number_in(std::string_view{value}.substr(0, 4)) != vendor)
      continue;
    for (auto rest = std::string_view{value}.substr(4); rest.size() >= 2;) {
      const auto bytes = std::clamp<std::size_t>(static_cast<unsigned char>(rest[1]), 2, rest.size());
      if (static_cast<std::uint8_t>(rest[0]) == type)
        out.push_back(rest.substr(2, bytes - 2));
      rest.remove_prefix(bytes);
    }
  }
  return out;
}

std::optional<std::uint32_t> request::number_of_vendor(std::uint32_t vendor, std::uint8_t type) const {
  for (const auto value : of_vendor(vendor, type))
    if (value.size() == 4)
      return number_in(value);
  return std::nullopt;
}

std::string_view request::parent_session() const {
  constexpr std::uint32_t cisco = 9;
  constexpr std::string_view name = "parent-session-id=";
  for (const auto pair : of_vendor(cisco, 1))
    if (pair.starts_with(name))
      return pair.substr(name.size());
  return {};
}

void sign(std::string& packet, std::string_view secret) {
  packet[2] = static_cast<char>(packet.size() >> 8);
  packet[3] = static_cast<char>(packet.size());
  const auto all = packet + std::string{secret};
  if (::EVP_Digest(all.data(), all.size(), reinterpret_cast<unsigned char*>(&packet[authenticator_at]), nullptr,
                   ::EVP_md5(), nullptr) != 1)
    throw std::runtime_error{"RADIUS needs MD5, which this OpenSSL does not offer"};
}

expected<request, refusal> parse_request(std::string_view datagram, std::string_view secret) {
  const auto length = datagram.size() < header_bytes ? 0 : number_in(datagram.substr(2, 2));
  if (length < header_bytes || length > std::min(datagram.size(), max_packet_bytes) ||
      (datagram[0] != accounting_request && datagram[0] != status_server))
    return unexpected{refusal::malformed};
  datagram = datagram.substr(0, length); // the rest is padding
  request out{
      static_cast<std::uint8_t>(datagram[1]), std::string{datagram.substr(authenticator_at, authenticator_bytes)}, {}};
  const bool is_accounting = datagram[0] == accounting_request;
  if (is_accounting && !has_request_authenticator(std::string{datagram}, secret))
    return unexpected{refusal::wrong_secret};
  for (auto rest = datagram.substr(header_bytes); !rest.empty();) {
    const auto bytes = rest.size() < 2 ? 0 : number_in(rest.substr(1, 1));
    if (bytes < 2 || bytes > rest.size())
      return unexpected{refusal::malformed};
    const auto& [type, value] =
        out.attributes.emplace_back(static_cast<std::uint8_t>(rest[0]), rest.substr(2, bytes - 2));
    if (!read_attribute(out, type, value))
      return unexpected{refusal::malformed};
    rest.remove_prefix(bytes);
  }
  if (is_accounting != (out.status_type != 0))
    return unexpected{refusal::malformed};
  if (!is_accounting && !has_message_authenticator(std::string{datagram}, secret))
    return unexpected{refusal::wrong_secret};
  return out;
}

std::string response_to(const request& asked, std::string_view secret) {
  auto out = std::string{accounting_response, static_cast<char>(asked.identifier), 0, 0} + asked.authenticator;
  for (const auto& [type, value] : asked.attributes)
    if (type == attribute::proxy_state) // goes back as it came (RFC 2866 section 2.1)
      out += std::string{static_cast<char>(type), static_cast<char>(value.size() + 2)} + value;
  sign(out, secret);
  return out;
}

} // namespace glocal::actors::radius
