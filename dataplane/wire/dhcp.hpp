#pragma once
// The options of a DHCP message, and the relay agent's own option.
//
// Threading: pure functions. Sources: RFC 2131 section 2, RFC 2132 section 2, RFC 3046.

#include "dataplane/wire/packet.hpp"
#include "dataplane/wire/parse.hpp"

#include <string_view>

namespace glocal::dataplane::dhcp {

inline constexpr std::uint16_t server_port = 67, client_port = 68;
/// Offsets in a message.
inline constexpr std::size_t your_address_at = 16, relay_address_at = 24, hardware_address_at = 28, options_at = 240;
inline constexpr std::uint8_t agent_option = 82;

/// The value of the message's first option of that code. Empty if it has none.
[[nodiscard]] byte_view option(byte_view message, std::uint8_t code) noexcept;
/// Of its agent option; empty if it has none.
[[nodiscard]] std::string_view circuit_id(byte_view message) noexcept;
[[nodiscard]] byte_view remote_id(byte_view message) noexcept;

/// Gives a client's request the circuit's id, and its MAC address as the remote id. It stays as it is if an access node
/// or another relay has handled it, if it is malformed, or if it would exceed `mtu`. REQUIRES: it is UDP in IPv4.
void add_agent_option(packet& frame, parsed_packet& parsed, std::string_view circuit, std::size_t mtu) noexcept;
/// Takes the agent option out of a reply if it has this circuit id. REQUIRES: it is UDP in IPv4.
void remove_agent_option(packet& frame, const parsed_packet& parsed, std::string_view circuit) noexcept;

} // namespace glocal::dataplane::dhcp
