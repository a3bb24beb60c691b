#pragma once
// Which connections a trace or a capture may want, so that all others can stay on the fast path and in the offload.

#include "dataplane/southbound/trace_record.hpp"

namespace glocal::dataplane {

/// False if no packet of the connection fits the filter, in either direction. A pure function.
[[nodiscard]] inline bool may_match(const trace_filter& filter, std::uint32_t tenant,
                                    const five_tuple& tuple) noexcept {
  const auto& match = filter.match;
  const auto fits = [&](const five_tuple& way) {
    // Ports that are 0 may be left out of the flow's key.
    const bool has_ports = way.source_port != 0 || way.destination_port != 0;
    return (!match.source || match.source->contains(way.source)) &&
           (!match.destination || match.destination->contains(way.destination)) &&
           match.protocol.value_or(way.protocol) == way.protocol &&
           (!has_ports ||
            (match.source_ports.contains(way.source_port) && match.destination_ports.contains(way.destination_port)));
  };
  return filter.tenant.value_or(tenant) == tenant && (fits(tuple) || fits(tuple.reversed()));
}

} // namespace glocal::dataplane
