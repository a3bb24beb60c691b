#include "node/config/flow_sizing.hpp"

#include <catch2/catch.hpp>

using namespace glocal::node;

namespace {

cluster_config edge_beside_store(const std::string& port, const std::string& flow = "") {
  const auto config = load_cluster(flow + R"(cluster: lab
management: 10.255.0.0/24
underlay: {routers: [core]}
nodes:
  - {name: store1, roles: [store, mano], control: 10.255.0.21:7400}
  - name: edge
    roles: [edge]
    control: 10.255.0.11:7400
    underlay: {rloc: 172.16.1.2/30, gateway: 172.16.1.1, )" +
                                       port + "}\n",
                                   "lab.yaml");
  REQUIRE(config);
  return *config;
}

flow_settings sized_for(machine_size machine, const std::string& port, const std::string& flow = "") {
  const auto config = edge_beside_store(port, flow);
  return sized_flow_settings(config, *config.find_node("edge"), machine);
}

} // namespace

TEST_CASE("capacity and policers fit the node's share of its machine, unless the file states them") {
  constexpr machine_size large{std::uint64_t{32} << 30, 8};
  const auto alone = sized_for(large, "interface: eth0");
  CHECK(alone.capacity == 1u << 20);
  CHECK(alone.new_flows_per_port == 80'000);
  CHECK(alone.new_flows_per_tenant == 200'000);

  const auto in_lab = sized_for(large, "router: core");
  CHECK(in_lab.capacity == 1u << 19);
  CHECK(in_lab.new_flows_per_port == 40'000);

  // A million flows of 780 bytes are more than a 32nd of it.
  CHECK(sized_for({std::uint64_t{24} << 30, 8}, "interface: eth0").capacity == 1u << 19);

  const auto small = sized_for({std::uint64_t{1} << 30, 1}, "router: core");
  CHECK(small.capacity == 65'536);
  CHECK(small.new_flows_per_port == 20'000);

  const auto stated = sized_for(large, "interface: eth0", "flow: {capacity: 65536, new_flows_per_port: 0}\n");
  CHECK(stated.capacity == 65'536);
  CHECK(stated.new_flows_per_port == 0);
  CHECK(stated.new_flows_per_tenant == 200'000);
}
