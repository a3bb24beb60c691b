#pragma once
// Reads the leases in the replies that the DHCP relay passes to clients, and names their holders.
//
// A holder is the circuit, where an access node has named that; else the client. A circuit id is local to its access
// node, which the remote id names (RFC 3046 section 3.1). A client that is known by its MAC address has the same label
// in both IP versions. Threading: one thread at a time. Sources: RFC 2132 sections 9.6 and 9.14, RFC 4361, RFC 8415
// section 11, RFC 6221.

#include "base/bytes.hpp"
#include "base/net.hpp"

#include <chrono>
#include <map>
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
  /// The circuit id alone, if the label also has a remote id.
  std::optional<std::string> circuit{};
};

class lease_reader {
public:
  /// @param frame one that the relay has got. A DHCPv6 server need not repeat its Remote-Id (RFC 4649 section 5).
  void note_request(byte_view frame);
  /// @param frame one that the relay has sent. @param own_circuit the id that the edge itself has added, if any.
  [[nodiscard]] std::vector<dhcp_lease> read(byte_view frame, std::string_view own_circuit) const;

private:
  [[nodiscard]] std::vector<dhcp_lease> read_dhcp6(byte_view payload) const;

  /// The remote ids of the last requests, and of those before them, by a hash of circuit, client and transaction.
  std::map<std::uint64_t, std::string> remotes_, former_remotes_;
};

} // namespace glocal::node
