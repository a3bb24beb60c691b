#include "node/config/config.hpp"

#include <catch2/catch.hpp>

namespace glocal::node {
namespace {

auto cluster_with_switch(const std::string& openflow, const std::string& attachment = "interface: p2",
                         const std::string& tls = "auto") {
  return load_cluster("security: {tls: " + tls + R"(}
cluster: lab
management: 10.255.0.0/24
underlay: {}
nodes:
  - name: west
    roles: [edge, store, mano]
    control: 10.255.0.1:7400
    underlay: {interface: p1, rloc: 172.16.1.2/30, gateway: 172.16.1.1}
    switch: {openflow: )" +
                          openflow + "}\n    attachments: [{name: hosts, gateway: 10.1.0.1/24, " + attachment + "}]",
                      "lab.yaml");
}

} // namespace

TEST_CASE("the session with a switch has TLS where it leaves the machine, and where the file says so") {
  const auto [session, uses_tls] = GENERATE(table<std::string, bool>({
      {"connect: 10.255.0.5:6653", true},
      {"listen: 0.0.0.0:6653", true},
      {"connect: 127.0.0.1:6653", false},
      {"listen: 127.0.0.1:6653, tls: on", true},
      {"connect: 10.255.0.5:6653, tls: off", false},
      {"bridge: br0", false},
  }));
  INFO(session);
  const auto config = cluster_with_switch("{interface: eth2, port: 48, " + session + "}").value();
  CHECK(config.nodes[0].openflow.value().uses_tls() == uses_tls);
}

TEST_CASE("a switch that can't work is refused, with the reason") {
  const std::string sound = "{interface: eth2, port: p48, connect: 10.255.0.5:6653}";
  const auto [openflow, attachment, tls, reason] =
      GENERATE_COPY(table<std::string, std::string, std::string, std::string>({
          {"yes", "interface: p2", "auto", "unknown switch 'yes'"},
          {"private", "interface: p2", "auto", "only the links that 'glocal up' makes"},
          {"{interface: eth2, port: p48}", "interface: p2", "auto", "nothing says how the edge reaches this switch"},
          {"{interface: eth2, port: p48, listen: 127.0.0.1:1, connect: 127.0.0.1:2}", "interface: p2", "auto", "both"},
          {"{interface: eth2, port: p48, connect: 10.255.0.5}", "interface: p2", "auto", "10.255.0.5:6653"},
          {sound, "interface: ge-0/0/1", "auto", "write its number"},
          {sound, "interface: p2", "off", "TLS between nodes is off"},
          {sound, "interface: p48", "auto", "is already the switch's 'port'"},
          {sound, "interface: p2, vlan: 5, outer_vlan: 6", "auto", "one tag only"},
          {sound, "host: {name: h, addresses: [10.1.0.7/24]}", "auto", "has to name a port of that switch"},
      }));
  INFO(openflow << ", " << attachment);
  const auto loaded = cluster_with_switch(openflow, attachment, tls);
  REQUIRE_FALSE(loaded);
  CHECK_THAT(to_string(loaded.error().at(0)), Catch::Contains(reason));
}

} // namespace glocal::node
