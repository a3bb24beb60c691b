#include "node/config/config.hpp"

#include <catch2/catch.hpp>

namespace glocal::node {
namespace {

using namespace std::chrono_literals;

auto load_class(const std::string& more) {
  return load_cluster(R"(cluster: lab
management: 10.255.0.0/24
underlay: {routers: [r]}
nodes:
  - name: west
    roles: [edge, store, mano]
    control: 10.255.0.1:7400
    underlay: {router: r, rloc: 172.16.1.2/30, gateway: 172.16.1.1}
vnf_classes:
  - {name: firewall)" + more +
                          "}\n",
                      "lab.yaml");
}

} // namespace

TEST_CASE("a class says how its instances are checked, and what happens while none is healthy") {
  const auto plain = load_class("");
  REQUIRE(plain);
  CHECK(plain->vnf_classes[0].health == model::health_check{});
  CHECK(plain->vnf_classes[0].when_down == model::fallback::drop);

  const auto strict = load_class(", health: {protocol: tcp, port: 443, period: 250ms, failures: 2}, when_down: pass");
  REQUIRE(strict);
  CHECK(strict->vnf_classes[0].health == model::health_check{ip_protocol::tcp, 443, 250ms, 2});
  CHECK(strict->vnf_classes[0].when_down == model::fallback::pass);
  CHECK(load_class(", health: {protocol: none}")->vnf_classes[0].health.protocol == 0);
}

TEST_CASE("a mirror is never waited for, and only a routed function has addresses") {
  const auto mirror = load_class(", mode: mirror");
  REQUIRE(mirror);
  CHECK(mirror->vnf_classes[0].when_down == model::fallback::pass);
  CHECK(mirror->vnf_classes[0].health.protocol == 0);
  const std::string bare_ports = ", driver: static, ports: {in: {interface: eth1}, out: {interface: eth2}}";
  CHECK(load_class(", mode: transparent" + bare_ports));

  const auto [keys, message] = GENERATE_COPY(table<std::string, std::string>({
      {", mode: mirror, when_down: drop", "a mirror never holds traffic up"},
      {", mode: mirror, rewrites: true", "a mirror can't rewrite"},
      {", mode: mirror, health: {protocol: udp}", "no probe comes back from a mirror"},
      {", mode: mirror, driver: memif, setup: [tap]", "a mirror needs kernel devices"},
      {", translations: cat", "'translations' needs 'rewrites: true'"},
      {bare_ports, "a port of a routed VNF needs 'address'"},
      {", mode: transparent, driver: static, ports: {in: {interface: a, peer: 192.0.2.2}, out: {interface: b}}",
       "'peer' is only for 'mode: routed'"},
  }));
  const auto loaded = load_class(keys);
  REQUIRE_FALSE(loaded);
  CHECK_THAT(loaded.error().at(0).message, Catch::StartsWith(message));
}

TEST_CASE("a class with 'nat' rewrites for one tenant, and its pool has a block for each subscriber") {
  const auto nat = [](const std::string& subscribers, const std::string& pool, const std::string& more = "") {
    return ", nat: {subscribers: [" + subscribers + "], pool: [" + pool + "], ports: 4032" + more + "}";
  };
  const auto sound = nat("10.1.0.0/24", "198.51.100.0/28");
  const auto plain = load_class(sound);
  REQUIRE(plain);
  CHECK(plain->vnf_classes[0].rewrites);
  CHECK(plain->vnf_classes[0].tenants == std::vector<model::tenant_id>{0});

  const auto [keys, message, advice] = GENERATE_COPY(table<std::string, std::string, std::string>({
      {nat("10.1.0.0/24", "198.51.100.0/29"), "the pool has 128 blocks of 4032 ports, and there are 256",
       "it takes 16 public addresses, such as a /28; or write 'ports: 2016'"},
      {nat("10.1.0.0/24", "198.51.100.0/24, 198.51.100.0/25"), "198.51.100.0/24 overlaps 198.51.100.0/25", "keep one"},
      {nat("10.1.0.0/24", "10.1.0.0/16"), "the public prefix 10.1.0.0/16 overlaps the subscribers'", "a public"},
      {sound + "}\n  - {name: other" + nat("10.2.0.0/24", "198.51.100.0/24"),
       "198.51.100.0/28 overlaps 198.51.100.0/24, the pool of class 'other'", "a public"},
      {nat("100.64.0.0/10", "198.18.0.0/15"), "these are 4194304 addresses, and the limit is 1048576", "name only"},
      {nat("'2001:db8::/32'", "198.51.100.0/24"), "a NAT can't use 2001:db8::/32", "name IPv4"},
      {nat("10.1.0.0/24", "198.51.100.0/24", ", groups: 12"), "12 is no power of two", "write 16"},
      {sound + ", when_down: pass", "a class with 'nat' lets nothing out untranslated", "remove 'when_down'"},
      {sound + ", tenants: [0, 1]", "a class with 'nat' serves one tenant", "give each"},
      {sound + ", scale: {max: 9}", "only 8 instances can own a group", "lower 'max'"},
  }));
  const auto loaded = load_class(keys);
  REQUIRE_FALSE(loaded);
  CHECK_THAT(loaded.error().at(0).message, Catch::StartsWith(message));
  CHECK_THAT(loaded.error().at(0).suggestion, Catch::StartsWith(advice));
}

TEST_CASE("a class names a container or a VM") {
  const auto container = load_class(", driver: container, image: 'oci:/fw:v1', command: [/fw, -v], env: {A: 1, B: ''},"
                                    " files: {/etc/rules: drop}, startup_timeout: 20s");
  REQUIRE(container);
  const auto& read = container->vnf_classes[0];
  CHECK(read.arguments == std::vector<std::string>{"/fw", "-v"});
  CHECK(read.environment == decltype(read.environment){{"A", "1"}, {"B", ""}});
  CHECK(read.files.at("/etc/rules") == "drop");
  CHECK(read.startup_timeout == 20s);
  CHECK(load_class(", driver: vm, kernel: /vmlinuz, initrd: /initrd, kernel_arguments: quiet"));
  CHECK(load_class(", driver: vm, image: /disk.qcow2@sha256:" + std::string(64, 'a')));
}

TEST_CASE("an image or a key that does not fit the driver is reported") {
  const auto [keys, message] = GENERATE(table<std::string, std::string>({
      {"driver: container", "needs 'image'"},
      {"driver: vm", "needs 'image' or 'kernel'"},
      {"image: 'oci:/fw'", "'image' is only for driver 'container' or 'vm'"},
      {"env: {A: b}", "'env' is only for driver"},
      {"driver: container, image: /fw", "is not a valid image"},
      {"driver: container, image: 'oci:fw:v1'", "no absolute path"},
      {"driver: container, image: 'docker://registry.example/fw:v1'", "needs its digest"},
      {"driver: container, image: 'oci:/fw@sha256:12'", "64 hexadecimal digits"},
      {"driver: container, image: 'oci:/fw', env: {GLOCAL_MTU: 9}", "not a valid name"},
      {"driver: container, image: 'oci:/fw', files: {/a/../b: c}", "not a valid path"},
      {"driver: vm, image: 'oci:/fw'", "is not a valid image"},
      {"driver: vm, image: /disk, initrd: /initrd", "needs 'kernel'"},
      {"driver: vm, image: /disk, command: x", "'command' is only for driver"},
      {"driver: process, command: [a, b]", "is a shell command"},
  }));
  const auto loaded = load_class(", " + keys);
  REQUIRE_FALSE(loaded);
  CHECK_THAT(loaded.error().at(0).message, Catch::Contains(message));
}

TEST_CASE("a port that a ping does not have is reported") {
  const auto loaded = load_class(", health: {port: 80}");
  REQUIRE_FALSE(loaded);
  CHECK(loaded.error().at(0).message == "port needs protocol udp or tcp");
}

TEST_CASE("a class that no row of the store has room for is reported") {
  const auto with_kib = [](std::size_t size) { return load_class(", setup: [" + std::string(size << 10, 'x') + "]"); };
  CHECK(with_kib(249));
  const auto loaded = with_kib(250);
  REQUIRE_FALSE(loaded);
  CHECK(loaded.error().at(0).message == "this descriptor takes 251 KiB in the store, and the limit is 250");
  CHECK(loaded.error().at(0).line == 10);
}

TEST_CASE("a service that no row of the store has room for is reported") {
  std::string matches = "[{protocol: tcp, source: '2001:db8::/32', destination: '2001:db9::/32', destination_ports: [1";
  for (int port = 2; port <= 1024; ++port)
    matches += ", " + std::to_string(port);
  matches += "]}]";
  std::string branches;
  for (std::size_t i = 0; i < model::chain_branch::max; ++i)
    branches += ", {when: " + matches + ", classes: firewall}";
  const auto loaded = load_class(", scale: {max: 1}}\nservices:\n  - {name: web, match: " + matches +
                                 ", chain: [firewall" + branches + "]");
  REQUIRE_FALSE(loaded);
  CHECK(std::ranges::any_of(loaded.error(), [](const auto& each) {
    return each.line == 12 && each.message.ends_with("KiB in the store, and the limit is 250");
  }));
}

TEST_CASE("a class says who makes its instances, how many, and what they take") {
  const auto program =
      load_class(", driver: process, command: forward, scale: {max: 3}, resources: {cpus: 0.25, memory_mib: 64}, "
                 "tenants: [0], transfer: {export: cat /state, import: 'cat > /state'}");
  REQUIRE(program);
  const auto& it = program->vnf_classes[0];
  CHECK(it.command == "forward");
  CHECK(it.scale == model::scale_range{1, 3, 70});
  CHECK(it.resources == model::vnf_resources{250, 64});
  CHECK(it.transfer == model::state_transfer{"cat /state", "cat > /state"});
  CHECK((load_class("")->vnf_classes[0].serves(0) && !load_class("")->vnf_classes[0].serves(7)));
  CHECK(load_class(", drain_timeout: 10m")->vnf_classes[0].drain_timeout == std::chrono::minutes{10});
  CHECK(load_class(", rewrites: true")->vnf_classes[0].serves(7));
  const auto box =
      load_class(", driver: static, ports: {in: {interface: eth1, address: 192.0.2.1/30, peer: 192.0.2.2}, "
                 "out: {interface: eth2, address: 'fd00::1/64', peer: 'fd00::2'}}");
  REQUIRE(box);
  CHECK(box->vnf_classes[0].ports->out.peer == *parse_ip("fd00::2"));
}

TEST_CASE("what a driver can't do is reported") {
  const struct {
    const char *text, *message;
  } rows[] = {
      {", command: forward", "'command' is only for driver 'process' or 'container', not for 'netns'"},
      {", driver: process", "driver 'process' needs 'command'"},
      {", driver: static", "driver 'static' needs 'ports'"},
      {", driver: memif, setup: [x], transfer: {export: a, import: b}",
       "'transfer' is only for driver 'netns' or 'process' or 'container', not for 'memif'"},
      {", driver: static, scale: {max: 2}, ports: {in: {interface: a, address: 192.0.2.1/30, peer: 192.0.2.2}, out: "
       "{interface: b, address: 192.0.2.5/30, peer: 192.0.2.6}}",
       "'scale' is only for driver 'netns' or 'process' or 'container' or 'vm' or 'memif', not for 'static'"},
      {", driver: static, ports: {in: {interface: a, address: 192.0.2.1/30, peer: 192.0.2.9}, out: {interface: b, "
       "address: 192.0.2.5/30, peer: 192.0.2.6}}",
       "peer 192.0.2.9 is not another host in the subnet of 192.0.2.1/30"},
      {", scale: {min: 4, max: 2}", "max 2 is below min 4"},
      {", resources: {cpus: many}", "'many' is not a valid number of CPUs"},
      {", tenants: []", "'tenants' is empty"},
      {", tenants: [1, 2]", "a class for several tenants needs 'rewrites: true', as their addresses may overlap"},
  };
  for (const auto& [text, message] : rows) {
    INFO(text);
    const auto loaded = load_class(text);
    REQUIRE_FALSE(loaded);
    CHECK(loaded.error().at(0).message == message);
  }
}

} // namespace glocal::node
