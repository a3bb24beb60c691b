#pragma once
// Sees the frames of DHCP that the relay sends to clients, and those of DHCPv6 in both directions.
//
// Threading: one thread at a time, in any namespace.

#include "base/bytes.hpp"
#include "base/expected.hpp"
#include "base/os/descriptor.hpp"

#include <functional>
#include <string>

namespace glocal::node {

class dhcp_watch {
public:
  /// @error for the operator.
  [[nodiscard]] static expected<dhcp_watch, std::string> open(const std::string& network_namespace,
                                                              const std::string& interface);
  /// Visits those that have passed the interface since the last call.
  void take(const std::function<void(byte_view frame, bool is_from_relay)>& visit);
  /// The kernel's number for it.
  [[nodiscard]] unsigned interface() const noexcept { return interface_; }

private:
  descriptor socket_;
  unsigned interface_ = 0;
};

} // namespace glocal::node
