// What a carrier-grade NAT has to be: by itself, and among the other classes, the services and the cluster's addresses.
#pragma once

#include "node/config/config.hpp"
#include "node/config/config_report.hpp"
#include "node/config/value_syntax.hpp"

namespace glocal::node {

namespace grammar {
/// Of the mapping `nat`.
void check_nat_pool(const yaml_field& in, model::nat_pool& out);
/// Of a class that has one. Sets the keys that it implies.
void settle_nat_class(const yaml_field& in, model::vnf_class& out);
} // namespace grammar

/// As check_catalogue().
void check_nats(const cluster_config& config, config_report& report, std::size_t own_classes, std::size_t own_services);

} // namespace glocal::node
