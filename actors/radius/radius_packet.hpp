#pragma once
// Accounting-Request and Accounting-Response of RADIUS (RFC 2866; the IPv6 attributes: RFC 3162, RFC 4818, RFC 6911),
// and Status-Server (RFC 5997).
//
// Threading: pure functions.

#include "base/expected.hpp"
#include "base/net.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::actors::radius {

inline constexpr std::size_t max_packet_bytes = 4096;

namespace attribute {
inline constexpr std::uint8_t user_name = 1, nas_ip_address = 4, nas_port = 5, framed_ip_address = 8, framed_route = 22,
                              vendor_specific = 26, nas_identifier = 32, proxy_state = 33, status_type = 40,
                              delay_time = 41, session_id = 44, session_time = 46, multi_session_id = 50,
                              event_timestamp = 55, message_authenticator = 80, interim_interval = 85, nas_port_id = 87,
                              nas_ipv6_address = 95, framed_ipv6_prefix = 97, framed_ipv6_route = 99,
                              delegated_ipv6_prefix = 123, framed_ipv6_address = 168;
}

/// Values of Acct-Status-Type.
namespace status {
inline constexpr std::uint32_t start = 1, stop = 2, interim = 3, on = 7, off = 8;
}

struct request {
  std::uint8_t identifier = 0;
  std::string authenticator;
  /// By type and value, in their order.
  std::vector<std::pair<std::uint8_t, std::string>> attributes;
  /// 0: it is a Status-Server.
  std::uint32_t status_type = 0;
  /// The subscriber's, each with the type of its attribute.
  std::vector<std::pair<std::uint8_t, ip_prefix>> addresses{};
  /// Of the datagram; the socket fills it in.
  ip_address sender{};

  /// The value of the first attribute of that type; empty when there is none.
  [[nodiscard]] std::string_view text(std::uint8_t type) const noexcept;
  /// The same of one that has four bytes.
  [[nodiscard]] std::optional<std::uint32_t> number(std::uint8_t type) const noexcept;
  /// The values of a vendor's attributes of that type (RFC 2865 section 5.26).
  [[nodiscard]] std::vector<std::string_view> of_vendor(std::uint32_t vendor, std::uint8_t type) const;
  /// The same of the first that has four bytes.
  [[nodiscard]] std::optional<std::uint32_t> number_of_vendor(std::uint32_t vendor, std::uint8_t type) const;
  /// Cisco's AV pair `parent-session-id`; empty when there is none.
  [[nodiscard]] std::string_view parent_session() const;
};

/// Without the blanks around it, and the zero byte that some gateways end a text with.
[[nodiscard]] std::string_view text_in(std::string_view value) noexcept;

enum class refusal : std::uint8_t { malformed, wrong_secret };

[[nodiscard]] expected<request, refusal> parse_request(std::string_view datagram, std::string_view secret);
[[nodiscard]] std::string response_to(const request& asked, std::string_view secret);
/// Sets the length of a packet, and replaces its authenticator by the MD5 of the packet and the secret (section 3).
/// REQUIRES: it has a header, and at most max_packet_bytes.
void sign(std::string& packet, std::string_view secret);

} // namespace glocal::actors::radius
