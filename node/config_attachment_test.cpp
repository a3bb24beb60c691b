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

TEST_CASE("ports share a device when each has a VLAN of its own") {
  const auto load = [](const std::string& first, const std::string& second) {
    return load_cluster(R"(cluster: lab
management: 10.255.0.0/24
underlay: {}
nodes:
  - name: west
    roles: [edge, store, mano]
    control: 10.255.0.1:7400
    underlay: {interface: eth0, vlan: 2, rloc: 172.16.1.2/30, gateway: 172.16.1.1}
    attachments:
      - {name: red, gateway: 10.1.0.1/24, )" +
                            first + R"(}
      - {name: blue, gateway: 10.2.0.1/24, )" +
                            second + "}\n",
                        "lab.yaml");
  };
  const auto errors_of = [&](const std::string& first, const std::string& second) {
    const auto loaded = load(first, second);
    return loaded ? "" : to_string(loaded.error().front());
  };
  CHECK(errors_of("interface: eth0, vlan: 7", "interface: eth0").empty());
  CHECK(errors_of("interface: eth1, vlan: 2", "interface: eth2, vlan: 2").empty());
  CHECK(errors_of("interface: eth1, vlan: 7", "interface: eth1, vlan: 7") ==
        "lab.yaml:11:55: error: VLAN 7 of 'eth1' is already attachment 'red'\n"
        "  help: ports that share a device need a 'vlan' each; one may have none");
  CHECK_THAT(errors_of("interface: eth1", "interface: eth1"), Catch::Contains("error: 'eth1' is already attachment"));
  CHECK_THAT(errors_of("interface: eth0, vlan: 2", "interface: eth1"), Catch::Contains("a way into the underlay"));
  CHECK_THAT(errors_of("interface: eth1, vlan: 4095", "interface: eth2"), Catch::Contains("1 to 4094"));
  CHECK_THAT(errors_of("host: {name: h, addresses: [10.1.0.7/24]}, vlan: 7", "interface: eth1"),
             Catch::Contains("'vlan' needs an 'interface'"));
  const std::string card = "interface: 'pci:0000:3b:00.0";
  CHECK_THAT(errors_of(card + "', vlan: 7", card + ",a=1', vlan: 8"), Catch::Contains("another port has this card as"));
}

TEST_CASE("an edge has no more devices than DPDK has room for, with those of its instances") {
  const auto errors_of = [](int attachments, bool is_trunk, int instances) {
    std::string text = R"(cluster: lab
management: 10.255.0.0/24
underlay: {routers: [north]}
vnf_classes: [{name: firewall}]
nodes:
  - name: west
    roles: [edge, store, mano]
    control: 10.255.0.1:7400
    underlay: {router: north, rloc: 172.16.1.2/30, gateway: 172.16.1.1}
    attachments:
)";
    for (int i = 1; i <= attachments; ++i) {
      const auto number = std::to_string(i);
      text += "      - {name: a" + number + ", gateway: 10." + number + ".0.1/24, interface: eth" +
              (is_trunk ? "1, vlan: " : "") + number + "}\n";
    }
    for (int i = 0; i < instances; ++i)
      text += (i == 0 ? "instances:\n  - {name: fw-" : "  - {name: fw-") + std::to_string(i) +
              ", class: firewall, node: west}\n";
    const auto loaded = load_cluster(text, "lab.yaml");
    return loaded ? "" : to_string(loaded.error().front());
  };
  CHECK(errors_of(31, false, 0).empty());
  CHECK_THAT(errors_of(32, false, 0), Catch::Contains("33 devices, and an edge has at most 32"));
  CHECK(errors_of(100, true, 15).empty());
  CHECK_THAT(errors_of(100, true, 16), Catch::Contains("has room for 15 instances"));
  CHECK_THAT(errors_of(250, true, 3), Catch::Contains("has room for 2 instances"));
}

} // namespace glocal::node
