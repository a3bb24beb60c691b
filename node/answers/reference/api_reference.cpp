// Prints what comes from the declarations of node/answers: the references of routes and of metrics, or the console's
// types.

#include "node/answers/actors.hpp"
#include "node/answers/catalogue.hpp"
#include "node/answers/console.hpp"
#include "node/answers/edges.hpp"
#include "node/answers/faults.hpp"
#include "node/answers/flows.hpp"
#include "node/answers/health.hpp"
#include "node/answers/instances.hpp"
#include "node/answers/lisp.hpp"
#include "node/answers/metrics.hpp"
#include "node/answers/nat.hpp"
#include "node/answers/packets.hpp"
#include "node/answers/records.hpp"
#include "node/answers/reference/route_table.hpp"
#include "node/answers/reference/typescript.hpp"
#include "node/answers/routing.hpp"
#include "node/answers/sets.hpp"
#include "node/answers/status.hpp"
#include "node/answers/store_rows.hpp"
#include "node/answers/traffic.hpp"

#include <spdlog/fmt/fmt.h>

#include <bit>
#include <iostream>
#include <ranges>

namespace glocal::api {
namespace {

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions" // a pack in a structured binding
std::string section(std::string_view title, const auto& subject) {
  const auto& [... routes] = subject;
  return route_table(title, {{routes, fields::type_of<typename std::remove_cvref_t<decltype(routes)>::answer>}...});
}
#pragma GCC diagnostic pop

std::string routes_page() {
  return R"(# Routes of the HTTP API

<!-- Generated from node/answers; do not edit. Renew it with: scripts/build release update_references -->

Paths are relative to `/api/v1`. A `GET` takes its parameters as a percent-encoded query, and a `POST` as a JSON object.
A key with `?` is not in every answer, and `[…]` is a list. [HTTP API](api.md) explains access, errors, limits and pages.
)" + section("Nodes", status_routes) +
         section("Health and events", health_routes) + section("Actors", actor_routes) +
         section("Flows and paths", flow_routes) + section("Traffic", traffic_routes) +
         section("Traces and captures", packet_routes) + section("Services and classes", catalogue_routes) +
         section("Instances", instance_routes) + section("Edges", edge_routes) + section("Routing", routing_routes) +
         section("LISP", lisp_routes) + section("Sets and subscribers", set_routes) +
         section("Subscribers' records", record_routes) + section("NAT", nat_routes) + section("Faults", fault_routes) +
         section("Store", store_routes);
}

std::string metrics_page() {
  std::string out = R"(# Metric families

<!-- Generated from node/answers; do not edit. Renew it with: scripts/build release update_references -->

Samples also have the label `node`, and a histogram's buckets `le`. A node leaves out the families of roles and features
that it lacks. [Monitoring](metrics.md) explains scraping, latencies and alerts.

| family | type | labels | meaning |
|---|---|---|---|
)";
  using all = std::array<metric_family, sizeof metric_families / sizeof(metric_family)>;
  for (const auto& each : std::bit_cast<all>(metric_families))
    out += fmt::format("| `{}` | {} | {} | {}{}{} |\n", each.name, each.type,
                       each.labels | std::views::split(' ') | std::views::join_with(std::string_view{", "}) |
                           std::ranges::to<std::string>(),
                       each.help, each.note.empty() ? "" : " ", each.note);
  return out;
}

template <class... Answers>
std::vector<fields::type_reference> types_of() {
  return {fields::type_of<Answers>...};
}

/// What the console's views read. All that these contain comes with them.
std::string console_types() {
  return "// Generated from node/answers; do not edit. Renew it with: scripts/build release update_references\n" +
         typescript_of(types_of<cluster_picture, timeline_entry, found_flows, relayed_answer, shown_command,
                                command_result, actor_list, cluster_actor_trace, instance_log, descriptor_history,
                                shown_descriptor, nats_at_edge, traced_packet, address_holder, found_member,
                                metered_subscriber, subscriber_volume, subscriber_hour_list>());
}

} // namespace
} // namespace glocal::api

int main(int argc, char** argv) {
  const std::string_view wanted = argc == 2 ? argv[1] : "";
  if (wanted != "routes" && wanted != "metrics" && wanted != "console") {
    std::cerr << "usage: api_reference routes|metrics|console\n";
    return 2;
  }
  std::cout << (wanted == "routes"    ? glocal::api::routes_page()
                : wanted == "metrics" ? glocal::api::metrics_page()
                                      : glocal::api::console_types());
}
