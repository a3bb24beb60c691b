#pragma once
// Reads the leases in the replies that the DHCP relay passes to clients, and names their holders.
//
// A holder is the circuit, where an access node has named that; else the client. A client that is known by its MAC
// address has the same label in both IP versions.
// Threading: pure functions. Sources: RFC 2132 sections 9.6 and 9.14, RFC 4361, RFC 8415 section 11, RFC 6221.

#include "base/bytes.hpp"
#include "base/net.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace glocal::node {

struct dhcp_lease {
  ip_prefix address;
  /// Printable ASCII of at most 128 bytes, without blanks at its ends.
  std::string label;
  /// 0: it is taken back. Nothing in IPv4, whose clients renew and release past the relay.
  std::optional<std::chrono::seconds> lifetime{};
};

/// @param frame one that the relay has sent. @param own_circuit the id that the edge itself has added, if any.
[[nodiscard]] std::vector<dhcp_lease> read_leases(byte_view frame, std::string_view own_circuit);

} // namespace glocal::node
