#pragma once
// Walks the options of DHCPv6. Threading: pure functions. Source: RFC 8415 sections 9 and 21.

#include "base/bytes.hpp"

#include <utility>

namespace glocal::node::dhcp6 {

inline constexpr std::uint16_t client_port = 546, server_port = 547;
inline constexpr std::uint8_t reply = 7, release = 8, relay_forward = 12, relay_reply = 13;
inline constexpr std::uint16_t client_id = 1, ia_na = 3, ia_address = 5, interface_id = 18, ia_pd = 25, ia_prefix = 26,
                               remote_id = 37;
/// Before their options.
inline constexpr std::size_t message_header_bytes = 4, ia_bytes = 12, ia_address_bytes = 24, ia_prefix_bytes = 25;

/// Calls `take` with the value of each option of this code that has at least `least_bytes`.
void for_each_option(byte_view options, std::uint16_t code, std::size_t least_bytes, const auto& take) {
  constexpr std::size_t header_bytes = 4;
  while (options.size() >= header_bytes) {
    const std::size_t bytes = load_be16(options.data() + 2);
    if (bytes > options.size() - header_bytes)
      return;
    if (load_be16(options.data()) == code && bytes >= least_bytes)
      take(options.subspan(header_bytes, bytes));
    options = options.subspan(header_bytes + bytes);
  }
}

struct relayed_message {
  byte_view message;
  /// The Interface-Id of the relay that is nearest to the client, of those that have one.
  byte_view circuit{};
  /// The Remote-Id of that relay, without its enterprise number (RFC 4649).
  byte_view remote{};
};

/// The message inside all relay messages of this type.
[[nodiscard]] inline relayed_message innermost(byte_view message, std::uint8_t relay_type) {
  constexpr std::uint16_t relay_message = 9;
  constexpr std::size_t relay_header_bytes = 34, enterprise_bytes = 4;
  relayed_message out{message};
  while (out.message.size() >= relay_header_bytes && load_u8(out.message.data()) == relay_type) {
    const auto options = std::exchange(out.message, {}).subspan(relay_header_bytes);
    for_each_option(options, relay_message, 0, [&](byte_view inner) { out.message = inner; });
    for_each_option(options, interface_id, 1, [&](byte_view id) {
      out.circuit = id;
      out.remote = {};
      for_each_option(options, remote_id, enterprise_bytes,
                      [&](byte_view its) { out.remote = its.subspan(enterprise_bytes); });
    });
  }
  return out;
}

} // namespace glocal::node::dhcp6
