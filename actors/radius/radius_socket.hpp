#pragma once
// The UDP socket at which a node takes accounting, and the gateways' secret. It outlasts the actors, so that requests
// wait in the kernel while one restarts. A response leaves from the address that was asked.
//
// Threading: thread-safe.

#include "actors/radius/radius_packet.hpp"
#include "base/os/descriptor.hpp"
#include "base/socket_address.hpp"

#include <chrono>
#include <memory>
#include <span>

namespace glocal::actors::radius {

struct unsent_response {
  socket_address to;
  ip_address from{};
  std::string packet{};
};

class radius_socket {
public:
  struct arrival {
    expected<request, refusal> asked;
    ip_address sender;
    /// Of use if it is a request.
    unsent_response answer;
  };

  /// @error the reason, for the operator.
  [[nodiscard]] static expected<std::shared_ptr<const radius_socket>, std::string>
  open(const ip_address& address, std::uint16_t port, std::string secret);
  radius_socket(descriptor socket, std::string secret) : socket_{std::move(socket)}, secret_{std::move(secret)} {}

  /// What has come, up to `most`. Blocks for at most `within` if nothing has.
  [[nodiscard]] std::vector<arrival> receive(std::size_t most, std::chrono::milliseconds within) const;
  /// Does not block. For what the kernel does not take, the gateway asks again.
  void send(std::span<unsent_response> responses) const;

private:
  const descriptor socket_;
  const std::string secret_;
};

} // namespace glocal::actors::radius
