#pragma once
// Second pass over the OpenFlow switches of a cluster file.

#include "node/config/config_report.hpp"

namespace glocal::node {

void check_openflow(const cluster_config& config, config_report& report);

} // namespace glocal::node
