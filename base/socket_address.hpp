#pragma once
// An IP address and a port as the system's calls take and give them.

#include "base/net.hpp"

#include <cstdint>
#include <cstring>

#include <netinet/in.h>
#include <sys/socket.h>

namespace glocal {

struct socket_address {
  /// Room for a call to fill.
  socket_address() = default;
  socket_address(const ip_address& address, std::uint16_t port) noexcept {
    if (address.is_v4()) {
      sockaddr_in v4{AF_INET, htons(port), {}, {}};
      std::memcpy(&v4.sin_addr, address.octets.data(), sizeof v4.sin_addr);
      std::memcpy(&storage, &v4, size = sizeof v4);
    } else {
      sockaddr_in6 v6{AF_INET6, htons(port), 0, {}, 0};
      std::memcpy(&v6.sin6_addr, address.octets.data(), sizeof v6.sin6_addr);
      std::memcpy(&storage, &v6, size = sizeof v6);
    }
  }

  [[nodiscard]] sockaddr* get() noexcept { return reinterpret_cast<sockaddr*>(&storage); }

  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
};

/// REQUIRES, of both: `from` is of AF_INET or AF_INET6.
[[nodiscard]] inline ip_address address_in(const sockaddr* from) noexcept {
  ip_address out;
  if (from->sa_family == AF_INET) {
    std::memcpy(out.octets.data(), &reinterpret_cast<const sockaddr_in*>(from)->sin_addr, sizeof(in_addr));
  } else {
    out.family = ip_family::v6;
    std::memcpy(out.octets.data(), &reinterpret_cast<const sockaddr_in6*>(from)->sin6_addr, sizeof(in6_addr));
  }
  return out;
}
[[nodiscard]] inline std::uint16_t port_in(const sockaddr* from) noexcept {
  return ntohs(from->sa_family == AF_INET ? reinterpret_cast<const sockaddr_in*>(from)->sin_port
                                          : reinterpret_cast<const sockaddr_in6*>(from)->sin6_port);
}

} // namespace glocal
