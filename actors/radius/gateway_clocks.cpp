#include "actors/radius/gateway_clocks.hpp"

#include <cstdlib>

namespace glocal::actors::radius {

unix_ms gateway_clocks::time_of(std::uint64_t gateway, const reading& told) {
  constexpr std::size_t most_gateways = 1 << 16;
  // A request that does not say for how long it has waited may come from a proxy's queue.
  constexpr unix_ms longest_untold_wait_ms = 86'400'000;
  if (clocks_.size() == most_gateways && !clocks_.contains(gateway))
    clocks_.clear();
  auto& its = clocks_[gateway];
  const auto seen = told.received - told.delay.value_or(0) - told.stamp, late = seen - its.behind;
  const bool has_jumped =
      late < -rounding_ms || late > (told.delay ? repeated_within_ms + arrival_rounding_ms : longest_untold_wait_ms);
  // A smaller step back looks like a late request. But requests are not all late by the same time for long.
  const bool is_as_suspected = its.suspected != 0 && std::abs(seen - its.suspected) <= rounding_ms;
  const bool has_lasted = told.received - its.suspected_since >= repeated_within_ms;
  if (has_jumped || (late > arrival_rounding_ms && is_as_suspected && has_lasted)) {
    const std::chrono::milliseconds whole = std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds{seen});
    its = {.behind = std::abs(seen) <= rounding_ms ? 0 : whole.count()};
  } else if (late <= arrival_rounding_ms) {
    its = {.behind = its.behind};
  } else if (!is_as_suspected && (its.suspected == 0 || seen < its.suspected || has_lasted)) {
    its = {its.behind, seen, told.received};
  }
  return told.stamp + its.behind;
}

} // namespace glocal::actors::radius
