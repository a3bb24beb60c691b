#pragma once
// A node's report as the body of a message (schema/health.capnp).

#include "node/health/cluster_health.hpp"

namespace glocal::node {

[[nodiscard]] std::string encode_report(const node_report& report);
/// What can't be read is a report with only an error.
[[nodiscard]] node_report decode_report(std::string_view bytes);

} // namespace glocal::node
