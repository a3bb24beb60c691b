#include "node/config.hpp"

#include <catch2/catch.hpp>

namespace glocal::node {

TEST_CASE("an attachment's routers are its neighbours, one of each IP version") {
  const auto errors_of = [](const std::string& via) {
    const auto loaded = load_cluster(R"(cluster: lab
management: 10.255.0.0/24
underlay: {routers: [north]}
nodes:
  - name: west
    roles: [edge, store, mano]
    control: 10.255.0.1:7400
    underlay: {router: north, rloc: 172.16.1.2/30, gateway: 172.16.1.1}
    attachments:
      - name: internet
        interface: eth1
        gateway: [10.1.0.1/24, "fd00::1/64"]
        via: )" + via,
                                     "lab.yaml");
    return loaded ? "" : to_string(loaded.error().front());
  };
  CHECK(errors_of(R"([10.1.0.7, "fd00::7"])").empty());
  CHECK_THAT(errors_of("10.2.0.7"), Catch::StartsWith("lab.yaml:13:14: error: 10.2.0.7 is no neighbour"));
  CHECK_THAT(errors_of("10.1.0.1"), Catch::Contains("is no neighbour"));
  CHECK_THAT(errors_of("[10.1.0.7, 10.1.0.8]"), Catch::StartsWith("lab.yaml:13:25: error: a second router"));
}

} // namespace glocal::node
