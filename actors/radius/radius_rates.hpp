#pragma once
// The rates that an Accounting-Request names: by Mikrotik-Rate-Limit, WISPr's two maxima, or a Filter-Id `DOWN/UP`.
//
// Threading: a pure function.

#include "actors/members/rate_plan.hpp"
#include "actors/radius/radius_packet.hpp"

namespace glocal::actors::radius {

struct named_rates {
  /// Nothing when it names none that can be used.
  std::optional<members::rate_plan> plan{};
  /// For people: which attribute can't be taken as it is, and what holds instead.
  std::string problem{};
};

[[nodiscard]] named_rates rates_of(const request& asked);

} // namespace glocal::actors::radius
