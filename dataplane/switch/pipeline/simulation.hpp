#pragma once
// `trace --simulate` in the switch: it reports the verdicts of the pipeline's own decisions, and executes none.

#include "dataplane/switch/pipeline/bypass.hpp"
#include "dataplane/switch/pipeline/flow_cache.hpp"
#include "dataplane/switch/tables/tunnel_table.hpp"

namespace glocal::dataplane {

/// Writes the trace records of the order's frame, and changes nothing else but that frame's addresses.
void simulate(probe& order, switch_context& context, const forwarding_tables& tables, const flow_cache& flows,
              const tunnel_table& tunnels, const bypass& shortcuts) noexcept;

} // namespace glocal::dataplane
