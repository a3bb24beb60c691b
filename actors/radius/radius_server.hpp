#pragma once
// Receives RADIUS accounting on a UDP socket. A request is answered only when the store has its changes, so a gateway
// sends it again until then (RFC 2866 section 2). Requests that wait together are recorded together. A response
// leaves from the address that was asked.
//
// Threading: a thread of its own. count() is thread-safe.

#include "actors/radius/radius_packet.hpp"
#include "base/os/descriptor.hpp"
#include "node/config/config.hpp"
#include "node/refusals.hpp"

#include <atomic>
#include <functional>
#include <span>
#include <thread>

namespace glocal::actors::radius {

class server {
public:
  enum outcome : std::uint8_t { recorded, wrong_secret, malformed, failed };
  /// By outcome, as the metrics name them.
  static constexpr std::array<std::string_view, 4> outcome_names{"recorded", "wrong_secret", "malformed", "failed"};

  /// Carries requests out, or throws.
  using recorder = std::function<void(std::span<const request>)>;

  /// @error for the operator: the secret can't be read, or the address can't be bound.
  [[nodiscard]] static expected<std::unique_ptr<server>, std::string> start(const radius_config& config,
                                                                            recorder record);

  server(descriptor socket, std::string secret, recorder record);

  [[nodiscard]] std::uint64_t count(outcome of) const noexcept { return counts_[of].load(std::memory_order_relaxed); }

private:
  void serve_waiting();

  const descriptor socket_;
  const std::string secret_;
  const recorder record_;
  std::array<std::atomic<std::uint64_t>, outcome_names.size()> counts_{};
  bounded_log log_{spdlog::level::warn, "RADIUS requests without a response"};
  std::jthread thread_;
};

} // namespace glocal::actors::radius
