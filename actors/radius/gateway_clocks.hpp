#pragma once
// Turns gateways' Event-Timestamps into times of this cluster.
//
// A request's arrival, less its Acct-Delay-Time, says when its event was, but is too late for a copy that was sent
// again unchanged. Its timestamp orders one gateway's events exactly, but by a clock that may be weeks off, and may
// jump. So the timestamp counts, moved by how far that gateway's clock has shown itself to be off.
//
// State: a restart loses it, and the next request of each gateway gives it again. Threading: one thread at a time.

#include "actors/subscribers/holder.hpp"

#include <unordered_map>

namespace glocal::actors::radius {

/// For so long a gateway sends the very same packet again (RFC 5080 section 2.2.1).
inline constexpr unix_ms repeated_within_ms = 30'000;
/// Times are whole seconds, and a beginning is the difference of two.
inline constexpr unix_ms rounding_ms = 2000;
/// The same for a time that is compared with an arrival.
inline constexpr unix_ms arrival_rounding_ms = 3000;

class gateway_clocks {
public:
  struct reading {
    unix_ms stamp = 0, received = 0;
    /// Nothing if the request has no Acct-Delay-Time.
    std::optional<unix_ms> delay{};
  };

  /// When the event was. At most 2 s after the request came.
  [[nodiscard]] unix_ms time_of(std::uint64_t gateway, const reading& told);

private:
  struct clock {
    /// How far it is behind, in whole seconds.
    unix_ms behind = 0;
    /// How far all requests since that time have said it is, if that is further; 0: the last one has not.
    unix_ms suspected = 0, suspected_since = 0;
  };

  std::unordered_map<std::uint64_t, clock> clocks_;
};

} // namespace glocal::actors::radius
