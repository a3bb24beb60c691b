// The sample function as its edge has it: started by the driver, reached over shared memory.

#include "dataplane/capture/capture_file.hpp"
#include "dataplane/dpdk/lcores.hpp"
#include "dataplane/dpdk/memif_guard.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"
#include "node/drivers/memif_driver.hpp"
#include "node/process.hpp"
#include "tests/support/own_namespaces.hpp"

#include <catch2/catch.hpp>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;
using namespace std::chrono_literals;

namespace {

[[gnu::constructor]] void before_main(int argc, char** argv) {
  enter_own_namespaces(argc, argv);
}

constexpr port_id subscribers = 0, in_arm = 2, out_arm = 3;
constexpr std::uint32_t path = 100;

/// What net_pcap calls itself: 02 "pcap" 00.
const auto pcap_mac = parse_mac("02:70:63:61:70:00").value();

bytes packet_of(const std::string& source) {
  return packet_builder{}.macs(host_mac, pcap_mac).ip(source, "203.0.113.9").udp(5000, 53).build();
}

void write_capture(const std::filesystem::path& file, const std::vector<bytes>& frames) {
  auto out = capture_writer::create(file);
  REQUIRE(out.has_value());
  for (const auto& frame : frames)
    out->write(frame, {});
}

port_config arm_port(port_id id, port_kind kind, const node::vnf_arm& arm) {
  port_config out;
  out.id = id;
  out.name = std::to_string(id);
  out.kind = kind;
  out.device = arm.interface;
  out.mac = arm.edge_mac;
  out.addresses = {{arm.edge_address, 30}};
  out.peer_v4 = arm.vnf_address;
  return out;
}

node::instance_spec shield(const std::string& options, std::uint32_t index) {
  node::instance_spec out;
  out.name = "shield";
  out.setup = {DDOS_FILTER " " + options};
  out.index = index;
  return out;
}

node::instance_spec idle(const std::string& program, std::chrono::milliseconds timeout) {
  node::instance_spec out;
  out.name = "idle";
  out.setup = {program};
  out.setup_timeout = timeout;
  return out;
}

/// As a node has it, whose own program is in that directory.
std::shared_ptr<const node::function_sandboxes> beside_the_filter() {
  return std::make_shared<node::function_sandboxes>(
      node::file_rules{.cluster_directory = std::filesystem::path{DDOS_FILTER}.parent_path()});
}

bool runs(const std::string& program) {
  return node::run_checked({.argv = {"pgrep", "--exact", program}}).has_value();
}

/// A process can start it once.
eal& environment() {
  static const auto started = eal::start({.name = "ddos-filter-test"});
  REQUIRE(started.has_value());
  return **started;
}

void order(southbound& edge, const command& what) {
  const auto until = std::chrono::steady_clock::now() + 5s;
  while (!edge.submit(command{what})) {
    REQUIRE(std::chrono::steady_clock::now() < until);
    std::this_thread::yield();
  }
}

} // namespace

TEST_CASE("a flood's source is cut to its rate, others pass, and the process ends with its instance") {
  const std::filesystem::path directory = "/run/ddos-filter-test";
  std::filesystem::create_directories(directory);
  node::memif_driver driver{directory, beside_the_filter()};
  auto function = driver.start(shield("--rate 1", 0));
  if (!function)
    FAIL(function.error().message);
  CHECK(driver.alive("shield"));

  // Forty sources once (more than a burst, so the flood is judged in one go when both arms are there), one a hundred
  // times, and a last one: when that came through, all before it were judged.
  std::vector<bytes> frames;
  frames.reserve(141);
  for (int i = 0; i < 40; ++i)
    frames.push_back(packet_of("10.1.1." + std::to_string(i + 1)));
  frames.insert(frames.end(), 100, packet_of("10.1.2.1"));
  frames.push_back(packet_of("10.1.3.1"));
  const auto capture = directory / "flood.pcap";
  write_capture(capture, frames);

  lcore_config config;
  config.tables.flows = 1024;
  auto edge = lcores::start(environment(), config, [] {});
  REQUIRE(edge.has_value());
  auto& border = **edge;
  order(border, add_port{arm_port(in_arm, port_kind::vnf_in, function->in)});
  // An edge may send by one arm while the other still connects. Here that lasts until all is sent.
  auto not_connected = arm_port(out_arm, port_kind::vnf_out, function->out);
  not_connected.device = "vdev:net_null0,no-rx=1";
  order(border, add_port{not_connected});
  order(border, set_mappings{eid_table::make({{0, parse_prefix("10.1.0.0/16").value(), subscribers, {}}}).value()});
  order(border, set_path{{path, {{true, in_arm, out_arm, {}}}}});
  for (const auto& frame : frames)
    order(border, install_flow{.forward = parsed(frame).tuple, .path = path});
  port_config from;
  from.id = subscribers;
  from.name = "subscribers";
  from.addresses = {parse_interface_address("10.1.0.1/16").value()};
  from.device = "vdev:net_pcap0,rx_pcap=" + capture.string();
  order(border, add_port{from});

  const auto count_when = [&](port_id arm, counter port_counters::* of, std::uint64_t at_least) {
    const auto count = [&] { return (border.statistics().ports[arm].*of).value(); };
    const auto until = std::chrono::steady_clock::now() + 20s;
    while (count() < at_least && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(1ms);
    return count();
  };
  CHECK(count_when(in_arm, &port_counters::tx_packets, frames.size()) >= frames.size());
  order(border, remove_port{out_arm});
  order(border, add_port{arm_port(out_arm, port_kind::vnf_out, function->out)});
  CHECK(count_when(out_arm, &port_counters::rx_packets, 42) == 42);

  edge->reset();
  CHECK(driver.stop("shield").has_value());
  CHECK_FALSE(driver.alive("shield"));
  std::filesystem::remove_all(directory);
}

TEST_CASE("the rings of a function that has ended stay until the edge's burst on them has") {
  const std::filesystem::path directory = "/run/ddos-filter-test3";
  const auto has_rings = [] {
    std::ifstream maps{"/proc/self/maps"};
    return std::string{std::istreambuf_iterator<char>{maps}, {}}.find("memif_region") != std::string::npos;
  };
  const auto becomes = [&](bool wanted, std::chrono::milliseconds patience) {
    const auto until = std::chrono::steady_clock::now() + patience;
    while (has_rings() != wanted && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(1ms);
    return has_rings() == wanted;
  };
  node::memif_driver driver{directory, beside_the_filter()};
  const auto function = driver.start(shield("--rate 0", 0));
  REQUIRE(function.has_value());
  lcore_config config;
  config.tables.flows = 1024;
  auto edge = lcores::start(environment(), config, [] {});
  REQUIRE(edge.has_value());
  order(**edge, add_port{arm_port(in_arm, port_kind::vnf_in, function->in)});
  REQUIRE(becomes(true, 20s));
  {
    const memif_guard burst{0, memif_guard::way::tx}; // DPDK's first port; the lcore sends nothing there
    REQUIRE(driver.stop("shield").has_value());
    CHECK_FALSE(becomes(false, 300ms));
  }
  CHECK(becomes(false, 20s));
  edge->reset();
  std::filesystem::remove_all(directory);
}

TEST_CASE("a program that does not start is an error with its last output") {
  const std::filesystem::path directory = "/run/ddos-filter-test2";
  node::memif_driver driver{directory, beside_the_filter()};
  const auto function = driver.start(shield("--rate many", 1));
  REQUIRE_FALSE(function);
  CHECK_THAT(function.error().message, Catch::Contains("--rate"));
  CHECK_FALSE(driver.alive("shield"));
  std::filesystem::remove_all(directory);
}

TEST_CASE("a program that is never ready is not left running") {
  const std::filesystem::path directory = "/run/ddos-filter-test4";
  node::memif_driver driver{directory, beside_the_filter()};
  REQUIRE_FALSE(driver.start(idle("sh -c 'setsid tail -f /dev/null' sh", 1s)));
  CHECK_FALSE(runs("tail"));
  std::filesystem::remove_all(directory);
}

TEST_CASE("the next edge ends a program that was still starting") {
  const std::filesystem::path directory = "/run/ddos-filter-test5";
  std::jthread former{
      [&] { (void)node::memif_driver{directory}.start(idle("sh -c 'setsid tail -f /dev/null' sh", 30s)); }};
  for (const auto until = std::chrono::steady_clock::now() + 20s; !runs("tail");)
    REQUIRE(std::chrono::steady_clock::now() < until);
  CHECK(node::memif_driver{directory}.stop_all({}).has_value());
  CHECK_FALSE(runs("tail"));
  former.join();
  std::filesystem::remove_all(directory);
}
