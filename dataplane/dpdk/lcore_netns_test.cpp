// The lcore on real kernel interfaces, in namespaces of its own: needs no root where user namespaces are allowed.

#include "dataplane/dpdk/lcores.hpp"
#include "dataplane/dpdk/packet_socket.hpp"
#include "dataplane/wire/testing/packet_runs.hpp"
#include "dataplane/wire/vlan_tag.hpp"
#include "tests/support/skip.hpp"

#include <catch2/catch.hpp>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <thread>

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

/// Before main and before any thread: a user, network and mount namespace of our own, with root in it. Dies with us.
[[gnu::constructor]] void enter_own_namespaces() {
  const auto user = getuid(), group = getgid();
  if (unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWNS) != 0) {
    std::perror("this test needs user namespaces: unshare");
    std::exit(1);
  }
  std::ofstream{"/proc/self/setgroups"} << "deny";
  std::ofstream{"/proc/self/uid_map"} << "0 " << user << " 1";
  std::ofstream{"/proc/self/gid_map"} << "0 " << group << " 1";
  // DPDK looks for its runtime directory below /run.
  if (mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      mount("tmpfs", "/run", "tmpfs", 0, nullptr) != 0) {
    std::perror("mount");
    std::exit(1);
  }
}

void shell(const std::string& command) {
  INFO(command);
  REQUIRE(std::system(command.c_str()) == 0);
}

eal& environment() {
  static const auto started = eal::start({.name = "dpdk-netns-test", .memory_mb = 64});
  REQUIRE(started.has_value());
  return **started;
}

port_config gateway(port_id id, const std::string& device) {
  port_config config;
  config.id = id;
  config.name = "test" + std::to_string(id);
  config.device = device;
  config.addresses = {parse_interface_address("10.1.0.1/24").value(),
                      parse_interface_address("2001:db8::1/64").value()};
  return config;
}

/// A raw socket on an interface: sends whole frames, and waits for one of a kind.
class wire_end {
public:
  explicit wire_end(const char* interface) : socket_{socket(AF_PACKET, SOCK_RAW, htons(ETH_P_ALL))} {
    sockaddr_ll address{};
    address.sll_family = AF_PACKET;
    address.sll_protocol = htons(ETH_P_ALL);
    address.sll_ifindex = static_cast<int>(if_nametoindex(interface));
    REQUIRE(bind(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    const int on = 1;
    REQUIRE(setsockopt(socket_, SOL_PACKET, PACKET_AUXDATA, &on, sizeof on) == 0);
  }
  ~wire_end() { close(socket_); }
  wire_end(const wire_end&) = delete;
  wire_end& operator=(const wire_end&) = delete;

  [[nodiscard]] bool try_to_send(const bytes& frame) const {
    return ::send(socket_, frame.data(), frame.size(), 0) == static_cast<ssize_t>(frame.size());
  }
  void send(const bytes& frame) const { REQUIRE(try_to_send(frame)); }
  /// The first frame that `is_wanted` accepts; empty after 30 s without one.
  template <class Predicate>
  bytes receive(Predicate is_wanted) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{30};
    bytes frame(longest_frame);
    for (auto left = end - std::chrono::steady_clock::now(); left.count() > 0;
         left = end - std::chrono::steady_clock::now()) {
      pollfd waiting{socket_, POLLIN, 0};
      if (::poll(&waiting, 1, static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count())) <= 0)
        continue;
      frame.resize(longest_frame);
      const auto size = read_into(frame);
      frame.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
      parsed_packet parsed;
      if (!parse(frame, parsed) && is_wanted(parsed))
        return frame;
    }
    return {};
  }

  /// Of the frame that came last: the kernel takes the tag off, and tells it apart.
  [[nodiscard]] std::uint16_t last_vlan() const { return last_vlan_; }

private:
  static constexpr std::size_t longest_frame = 16'384;

  ssize_t read_into(bytes& frame) {
    iovec room{frame.data(), frame.size()};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(tpacket_auxdata))> beside{};
    msghdr message{nullptr, 0, &room, 1, beside.data(), beside.size(), 0};
    const auto size = recvmsg(socket_, &message, 0);
    tpacket_auxdata about{};
    std::memcpy(&about, beside.data() + CMSG_LEN(0), sizeof about);
    last_vlan_ = about.tp_vlan_tci;
    return size;
  }

  int socket_;
  std::uint16_t last_vlan_ = 0;
};

bool is_echo_reply(const parsed_packet& parsed) {
  return parsed.is_icmp() &&
         (parsed.icmp_type == icmp_type::echo_reply || parsed.icmp_type == icmp_type::v6_echo_reply);
}

/// Round trip of one echo request to the gateway through the kernel's own stack (so its ARP too); negative: no answer.
double ping_us(const char* address) {
  const int raw = socket(AF_INET, SOCK_RAW, IPPROTO_ICMP);
  REQUIRE(raw >= 0);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  inet_pton(AF_INET, address, &to.sin_addr);
  bytes message(8, std::byte{0});
  message[0] = std::byte{8};
  message[1 + 1] = std::byte{0xf7}, message[2 + 1] = std::byte{0xff}; // checksum of type 8 and all else zero
  const auto start = std::chrono::steady_clock::now();
  sendto(raw, message.data(), message.size(), 0, reinterpret_cast<const sockaddr*>(&to), sizeof to);
  double result = -1;
  pollfd waiting{raw, POLLIN, 0};
  while (result < 0 && ::poll(&waiting, 1, 30'000) > 0) {
    std::array<unsigned char, 256> answer{};
    if (recv(raw, answer.data(), answer.size(), 0) >= 28 && answer[20] == 0)
      result = std::chrono::duration<double, std::micro>{std::chrono::steady_clock::now() - start}.count();
  }
  close(raw);
  return result;
}

/// One ping that needs ARP, then fifty; all are answered.
void ping_often(const char* link) {
  const auto first = ping_us("10.1.0.1");
  CHECK(first > 0);
  std::vector<double> later;
  later.reserve(50);
  for (int i = 0; i < 50; ++i)
    later.push_back(ping_us("10.1.0.1"));
  std::ranges::sort(later);
  CHECK(later.front() > 0);
  std::cout << "ping over " << link << ": first with ARP " << first << " us, then median " << later[later.size() / 2]
            << " us, max " << later.back() << " us\n";
}

/// The lcore counts a packet after it has sent it, so who has received it may read the count too early.
/// @param of picks the counter. Of several lcores it is a sum, which statistics() makes anew.
template <class Of>
void check_reaches(const southbound& border, Of&& of, std::uint64_t wanted) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  while (of(border.statistics()).value() < wanted && std::chrono::steady_clock::now() < end)
    std::this_thread::yield();
  CHECK(of(border.statistics()).value() >= wanted);
}

/// A veth pair of which `lcore` gets one end and the kernel, with an address, the other.
void make_veth(const std::string& ours, const std::string& kernels) {
  shell("ip link add " + ours + " type veth peer name " + kernels);
  for (const auto& each : {ours, kernels}) {
    shell("sysctl -qw net.ipv6.conf." + each + ".disable_ipv6=1");
    shell("ip link set " + each + " up");
  }
  shell("ip addr add 10.1.0.7/24 dev " + kernels);
}

/// Submits until the port is closed and taken anew.
void submit_eventually(southbound& border, const command& order) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  auto result = border.submit(command{order});
  while (!result && result.error() == submit_error::busy && std::chrono::steady_clock::now() < end) {
    std::this_thread::yield();
    result = border.submit(command{order});
  }
  REQUIRE(result.has_value());
}

std::unique_ptr<lcores> start_lcore(std::size_t count_of = 1, const std::string& flow_file = {}) {
  static int count = 0;
  lcore_config config;
  config.name = "test-lcore" + std::to_string(count++);
  config.tables.flows = 1024;
  config.tables.secrets = {1};
  config.tables.file.path = flow_file;
  config.lcores = count_of;
  auto started = lcores::start(environment(), config, [] {});
  REQUIRE(started.has_value());
  return std::move(*started);
}

/// One buffer, given out again and again.
struct one_buffer final : tx_sink {
  std::size_t transmit(port_id, std::span<const packet>) noexcept override { return 0; }
  void release(const packet&) noexcept override {}
  bool allocate(packet& out) noexcept override {
    out = room.view;
    return true;
  }
  packet_buffer room{{}, 128, 2048};
};

std::uint64_t dropped(const counters& all, drop_reason reason) {
  return all.drops[static_cast<std::size_t>(reason)].value();
}

} // namespace

TEST_CASE("a frame that an interface refuses is counted, and those behind it are sent") {
  make_veth("edge10", "host10");
  const auto reason = GENERATE(drop_reason::mtu_exceeded, drop_reason::tx_full);
  shell(reason == drop_reason::mtu_exceeded ? "ip link set edge10 mtu 600" : "ip link set host10 mtu 600");
  const auto edge = packet_socket::open("edge10").value();
  wire_end host{"host10"};
  const packet_buffer first{packet_builder{}.udp(1, 1).build()}, last{packet_builder{}.udp(3, 3).build()},
      too_long{packet_builder{}.udp(2, 2).payload(bytes(1000)).build()};
  const auto drops = std::make_unique<counters>();
  CHECK(edge->send(std::array{first.view, too_long.view, last.view}, {}, merging::none, *drops) == 3);
  CHECK(dropped(*drops, reason) == 1);
  for (const auto* sent : {&first, &last})
    CHECK(host.receive([](const parsed_packet& parsed) { return parsed.is_ip(); }) == sent->frame());
  shell("ip link del edge10");
}

TEST_CASE("the wire behind merged frames has the same bytes as without merging") {
  make_veth("edge12", "host12");
  shell("ip addr flush dev host12 && ip link set host12 mtu 1600 && ip link set edge12 mtu 1600");
  const auto what = GENERATE(merging::tcp, merging::overlay);
  const auto tags = GENERATE(port_tags{}, port_tags{7}, port_tags{7, 100});
  const auto edge = packet_socket::open("edge12").value(), host = packet_socket::open("host12").value();
  const auto drops = std::make_unique<counters>();
  one_buffer buffers;
  const auto across = [&](const packet_burst& burst, merging how) {
    REQUIRE(edge->send(burst.view(), tags, how, *drops) == burst.view().size());
    std::vector<bytes> out;
    while (out.size() < burst.view().size()) {
      pollfd waiting{host->number(), POLLIN, 0};
      REQUIRE(::poll(&waiting, 1, 5000) == 1);
      if (packet frame; host->receive(frame, buffers, *drops))
        out.emplace_back(std::from_range, frame.view());
    }
    return out;
  };
  if (what == merging::tcp && tags.outer_vlan == 0) {
    CHECK(edge->merging_for(port_kind::vnf_in) == merging::tcp);
    CHECK(across(packet_burst{run_of(packet_builder{}.tcp(1, 2), 20'000, 1000)}, what).size() == 20);
    CHECK(host->take_finished() == 1);
  }

  shell("ethtool -K edge12 tx off > /dev/null"); // the kernel cuts, as for a card without offloads
  CHECK(edge->merging_for(port_kind::vnf_in) == merging::none);
  const auto without_tags = [&](bytes frame) {
    const auto first = frame.begin() + vlan_tag_offset;
    const auto last = first + (tags.vlan != 0 ? 4 : 0) + (tags.outer_vlan != 0 ? 4 : 0);
    const bytes taken{first, last};
    frame.erase(first, last);
    return std::pair{taken, as_compared(frame)};
  };
  INFO("replay with --rng-seed " << Catch::rngSeed());
  std::mt19937_64 random{Catch::rngSeed()};
  for (int round = 0; round < 40; ++round) {
    const packet_burst burst{random_runs(random, what)};
    const auto alone = across(burst, merging::none);
    REQUIRE(std::ranges::equal(across(burst, what), alone, {}, without_tags, without_tags));
  }
  shell("ip link del edge12");
}

TEST_CASE("a merged frame that does not fit the rest of a burst begins the next one") {
  make_veth("edge13", "host13");
  shell("ip addr flush dev host13");
  const auto edge = packet_socket::open("edge13").value(), host = packet_socket::open("host13").value();
  const auto drops = std::make_unique<counters>();
  for (const std::size_t segments : {40, 10, 40}) {
    const packet_burst burst{run_of(packet_builder{}.tcp(1, 2), segments * 1000, 1000)};
    REQUIRE(host->send(burst.view(), {}, merging::tcp, *drops) == segments);
  }
  one_buffer buffers;
  for (std::size_t packets = 0; packets < 90;) {
    pollfd waiting{edge->number(), POLLIN, 0};
    REQUIRE(::poll(&waiting, 1, 5000) == 1);
    packets += edge->receive_burst(64, buffers, *drops, [](const packet&) {});
    CHECK((packets == 40 || packets == 50 || packets == 90));
  }
  CHECK(edge->take_finished() == 3);
  shell("ip link del edge13");
}

TEST_CASE("long frames are cut in their turn, count as one, and are counted when there is no room for them",
          "[udp_segmentation]") {
  if (utsname kernel{}; uname(&kernel) == 0 && strverscmp(kernel.release, "6.2") < 0) {
    glocal::skip_test("this kernel gives a packet socket no long frames of UDP");
    return;
  }
  make_veth("edge11", "host11");
  const auto edge = packet_socket::open("edge11").value();
  shell("ip link set edge11 down && ip link set edge11 up"); // leaves an error on the socket
  shell("ip neigh add 10.1.0.1 dev host11 lladdr 02:00:00:00:00:02");
  const descriptor host{socket(AF_INET, SOCK_DGRAM, 0)};
  const int segment_bytes = 1000;
  REQUIRE(setsockopt(host.get(), SOL_UDP, UDP_SEGMENT, &segment_bytes, sizeof segment_bytes) == 0);
  const auto send = [&](std::size_t size) {
    const sockaddr_in to{AF_INET, htons(9), {inet_addr("10.1.0.1")}, {}};
    REQUIRE(sendto(host.get(), bytes(size).data(), size, 0, reinterpret_cast<const sockaddr*>(&to), sizeof to) > 0);
  };
  one_buffer buffers;
  const auto drops = std::make_unique<counters>();
  const auto await_frame = [&] {
    pollfd waiting{edge->number(), POLLIN, 0};
    REQUIRE(::poll(&waiting, 1, 5000) == 1);
  };
  const auto payloads_of = [&](std::uint64_t frames) {
    std::vector<int> out;
    for (std::uint64_t finished = 0; finished < frames; finished += edge->take_finished()) {
      await_frame();
      if (packet frame; edge->receive(frame, buffers, *drops))
        out.push_back(parsed(frame.view()).payload_length);
    }
    return out;
  };
  for (const std::size_t size : {1, 2500, 2, 3000})
    send(size);
  CHECK(payloads_of(4) == std::vector{1, 1000, 1000, 500, 2, 1000, 1000, 1000});

  CHECK(edge->packets_of_next() == 0);
  send(40'500);
  await_frame();
  const auto foretold = edge->packets_of_next();
  CHECK(payloads_of(1).size() == foretold);

  const int room = 100'000;
  REQUIRE(setsockopt(edge->number(), SOL_SOCKET, SO_RCVBUF, &room, sizeof room) == 0);
  for (int i = 0; i < 20; ++i)
    send(50'000);
  const auto arrived = payloads_of(20).size();
  CHECK(arrived > 0);
  CHECK(dropped(*drops, drop_reason::rx_ring_full) > 0);
  CHECK(arrived + 50 * dropped(*drops, drop_reason::rx_ring_full) == 1000);
  shell("ip link del edge11");
}

TEST_CASE("an af_packet port answers ARP and ping, again after it was unplugged, and its interface stays") {
  make_veth("edge0", "host0");
  const auto edge = start_lcore();
  for (int round = 0; round < 3; ++round) {
    submit_eventually(*edge, add_port{gateway(3, "af_packet:edge0")});
    shell("ip neigh flush dev host0");
    ping_often("veth");
    check_reaches(*edge, [](const counters& all) -> auto& { return all.ports[3].rx_packets; }, 51);
    check_reaches(*edge, [](const counters& all) -> auto& { return all.ports[3].tx_packets; }, 51);
    REQUIRE(edge->submit(remove_port{3}).has_value());
  }
  shell("ip link show edge0 > /dev/null && ip link del edge0");
}

TEST_CASE("an af_packet port receives and sends jumbo frames") {
  make_veth("edge9", "host9");
  shell("ip link set edge9 mtu 9316 && ip link set host9 mtu 9316");
  lcore_config config;
  config.other_buffers = 512;
  config.greatest_mtu = max_port_mtu;
  const auto edge = lcores::start(environment(), config, [] {}).value();
  auto port = gateway(0, "af_packet:edge9");
  port.mac = edge_mac;
  port.mtu = max_port_mtu;
  submit_eventually(*edge, add_port{port});
  wire_end host{"host9"};
  for (const std::size_t ip_bytes : {1900, 1990, 2100, 9000, 9316}) { // around the end of a slot of the ring, too
    const auto ping = packet_builder{}.ip("10.1.0.9", "10.1.0.1").echo_request(1).payload(bytes(ip_bytes - 28)).build();
    host.send(ping);
    CHECK(host.receive(is_echo_reply).size() == ping.size());
  }
  shell("ip link del edge9");
}

TEST_CASE("a multicast neighbour solicitation reaches an af_packet port") {
  make_veth("edge1", "host1");
  const auto edge = start_lcore();
  auto config = gateway(0, "af_packet:edge1");
  config.mac = edge_mac; // not the device's: the port has to go promiscuous
  submit_eventually(*edge, add_port{config});
  wire_end host{"host1"};
  host.send(arp_request(host_mac, "10.1.0.9", "10.1.0.1"));
  CHECK_FALSE(host.receive([](const parsed_packet& parsed) { return parsed.kind == packet_kind::arp; }).empty());
  host.send(packet_builder{}.macs(host_mac, edge_mac).ip("2001:db8::9", "2001:db8::1").echo_request(7).build());
  CHECK_FALSE(host.receive(is_echo_reply).empty());
  shell("ip link del edge1");
}

TEST_CASE("two lcores share a port with one queue: each has its flows, and both learn who is on the link") {
  make_veth("edge4", "host4");
  const auto edge = start_lcore(2);
  REQUIRE(edge->size() == 2);
  auto config = gateway(0, "af_packet:edge4");
  config.mac = edge_mac;
  submit_eventually(*edge, add_port{config});
  wire_end host{"host4"};
  // Echoes of 32 hosts to the edge: each is answered, whichever lcore it belongs to.
  for (int i = 2; i < 34; ++i) {
    const auto from = "2001:db8::" + std::to_string(i);
    host.send(packet_builder{}.macs(host_mac, edge_mac).ip(from, "2001:db8::1").echo_request(7).build());
    CHECK_FALSE(host.receive([&](const parsed_packet& parsed) {
                      return is_echo_reply(parsed) && parsed.tuple.destination == parse_ip(from).value();
                    })
                    .empty());
  }
  check_reaches(*edge, [](const counters& all) -> auto& { return all.ports[0].tx_packets; }, 32);
  CHECK(edge->activity(0).rounds.value() > 0);
  CHECK(edge->activity(1).rounds.value() > 0);
  shell("ip link del edge4");
}

TEST_CASE("ports in different VLANs share a device, which stays open as long as one of them") {
  make_veth("edge9", "host9");
  const auto edge = start_lcore(GENERATE(1u, 2u));
  const auto in_vlan = [](port_id id, std::uint16_t vlan) {
    auto config = gateway(id, "af_packet:edge9");
    config.mac = edge_mac;
    config.vlan = vlan;
    return add_port{config};
  };
  wire_end host{"host9"};
  const auto ping = [&](std::uint16_t vlan) {
    host.send(packet_builder{}.macs(host_mac, edge_mac).vlan(vlan).ip("10.1.0.9", "10.1.0.1").echo_request(7).build());
  };
  const auto is_answered = [&](std::uint16_t vlan) {
    ping(vlan);
    return !host.receive(is_echo_reply).empty() && host.last_vlan() == vlan;
  };
  const auto strays = [](const counters& all) -> auto& {
    return all.drops[static_cast<std::size_t>(drop_reason::unknown_vlan)];
  };
  const auto open = [&](port_id id, std::uint16_t vlan) { // it is there when it says so
    submit_eventually(*edge, in_vlan(id, vlan));
    CHECK_FALSE(host.receive([&](const parsed_packet& parsed) {
                      return parsed.kind == packet_kind::arp && host.last_vlan() == vlan;
                    })
                    .empty());
  };
  open(0, 10);
  open(1, 4094);
  CHECK(is_answered(10));
  CHECK(is_answered(4094));
  ping(0);
  ping(11);
  check_reaches(*edge, strays, 2);

  open(2, 0);
  CHECK(is_answered(0));
  ping(11);
  check_reaches(*edge, strays, 3);
  CHECK(edge->submit(in_vlan(1, 11)).error() == submit_error::no_device);

  REQUIRE(edge->submit(remove_port{0}).has_value()); // that it was opened for
  open(0, 11);
  CHECK(is_answered(11));
  CHECK(is_answered(4094));
  ping(10);
  check_reaches(*edge, strays, 4);
  shell("ip link del edge9");
}

TEST_CASE("an idle lcore blocks") {
  make_veth("edge2", "host2");
  const auto edge = start_lcore();
  submit_eventually(*edge, add_port{gateway(0, "af_packet:edge2")});
  CHECK(ping_us("10.1.0.1") > 0);
  const auto cpu_us = [] {
    rusage used{};
    getrusage(RUSAGE_SELF, &used);
    return 1e6 * static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
           static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec);
  };
  const auto before = cpu_us();
  const auto rounds = edge->activity().rounds.value();
  ::poll(nullptr, 0, 2000);
  std::cout << "idle process: " << (cpu_us() - before) / 2e6 * 100 << " % of a core, "
            << edge->activity().rounds.value() - rounds << " rounds in 2 s\n";
  CHECK(edge->activity().rounds.value() - rounds < 1000);
  std::array<double, 100> woken{};
  for (auto& took : woken) {
    ::poll(nullptr, 0, 5); // the idleness that is measured
    took = ping_us("10.1.0.1");
  }
  std::ranges::sort(woken);
  CHECK(woken.front() > 0);
  std::cout << "a ping that wakes it, there and back: median " << woken[49] << " us, p99 " << woken[98] << " us\n";
  // It goes on blocking after its interface went down and after it vanished.
  shell("ip link set edge2 down; ip link set edge2 up");
  CHECK(ping_us("10.1.0.1") > 0);
  shell("ip link del edge2");
  const auto gone = edge->activity().rounds.value();
  ::poll(nullptr, 0, 200);
  CHECK(edge->activity().rounds.value() - gone < 1000);
}

TEST_CASE("among many ports that rest each is heard, also while another is flooded") {
  constexpr port_id ports = 24;
  const auto edge = start_lcore();
  for (port_id id = 0; id < ports; ++id) {
    const auto number = std::to_string(id);
    shell("n=" + number + "; ip link add many$n up type veth peer name far$n && ip link set far$n up");
    submit_eventually(*edge, add_port{gateway(id, "af_packet:many" + number)});
  }
  const auto question = arp_request(mac_address{{2, 0, 0, 0, 0, 7}}, "10.1.0.7", "10.1.0.1");
  wire_end flooded{"far0"};
  const bool is_busy = GENERATE(false, true);
  const std::jthread flood{[&](const std::stop_token& stop) {
    while (is_busy && !stop.stop_requested())
      (void)flooded.try_to_send(question);
  }};
  for (port_id id = 1; id < ports; ++id) {
    wire_end far{("far" + std::to_string(id)).c_str()};
    const auto heard = [id](const counters& all) -> auto& { return all.ports[id].rx_packets; };
    const auto before = heard(edge->statistics()).value();
    far.send(question);
    check_reaches(*edge, heard, before + 1);
  }
  shell("for i in $(seq 0 " + std::to_string(ports - 1) + "); do ip link del many$i; done");
}

TEST_CASE("a tap port answers ping and takes its interface with it") {
  const auto edge = start_lcore();
  submit_eventually(*edge, add_port{gateway(1, "tap:tap1")});
  shell("ip addr add 10.1.0.7/24 dev tap1 && ip link set tap1 up");
  ping_often("tap");
  REQUIRE(edge->submit(remove_port{1}).has_value());
  submit_eventually(*edge, add_port{gateway(1, "tap:tap2")});
  shell("! ip link show tap1 2> /dev/null");
}

TEST_CASE("a device that can't be opened is an error, and the lcore goes on") {
  make_veth("edge3", "host3");
  const auto edge = start_lcore();
  CHECK(edge->submit(add_port{gateway(0, "af_packet:absent")}).error() == submit_error::no_device);
  CHECK(edge->submit(add_port{gateway(0, "pigeon:edge3")}).error() == submit_error::no_device);
  auto huge = gateway(0, "af_packet:edge3");
  huge.mtu = 9000;
  CHECK(edge->submit(add_port{huge}).error() == submit_error::invalid);
  submit_eventually(*edge, add_port{gateway(0, "af_packet:edge3")});
  CHECK(ping_us("10.1.0.1") > 0);
  shell("ip link del edge3");
}

TEST_CASE("the kernel hears from a port that opens that its gateway has moved") {
  make_veth("edge5", "host5");
  shell("ip neigh add 10.1.0.1 dev host5 lladdr 02:00:00:00:00:66 nud reachable");
  const auto edge = start_lcore();
  submit_eventually(*edge, add_port{gateway(0, "af_packet:edge5")});
  check_reaches(*edge, [](const counters& all) -> auto& { return all.ports[0].tx_packets; }, 2);
  CHECK(ping_us("10.1.0.1") > 0);
  shell("ip link del edge5");
}

TEST_CASE("what came while the edge was down is counted when it is back, by whichever port") {
  make_veth("edge6", "host6");
  wire_end host{"host6"};
  const auto send = [&](int frames) {
    for (int i = 0; i < frames; ++i)
      host.send(arp_request(host_mac, "10.1.0.9", "10.1.0.1"));
  };
  const auto lost_before_a_life = [&](port_id port) {
    const auto edge = start_lcore(1, "/run/edge6.flows");
    submit_eventually(*edge, add_port{gateway(port, "af_packet:edge6")});
    send(5);
    check_reaches(*edge, [&](const counters& all) -> auto& { return all.ports[port].rx_packets; }, 5);
    return edge->statistics().drops[static_cast<std::size_t>(drop_reason::edge_down)].value();
  };
  send(3); // there never was an edge
  CHECK(lost_before_a_life(1) == 0);
  send(17);
  CHECK(lost_before_a_life(0) == 17);
  CHECK(lost_before_a_life(1) == 0);
  shell("ip link del edge6");
}

TEST_CASE("after a restart each flow is with the lcore that gets its packets, and EIDs are known") {
  const auto [before, after] = GENERATE(table<std::size_t, std::size_t>({{2, 2}, {1, 2}, {2, 3}, {2, 1}}));
  const auto file = "/run/" + std::to_string(before) + "to" + std::to_string(after) + ".flows";
  constexpr std::uint32_t flows = 64;
  const auto tuple = [](std::uint32_t number) {
    return five_tuple{ip_address::v4(0x0a01'0000 + number), ip_address::v4(0x0a02'0001), 1, 2, ip_protocol::udp};
  };
  auto edge = start_lcore(before, file);
  CHECK_FALSE(edge->has_mappings());
  submit_eventually(*edge, set_known_rlocs{eid_table::make({}).value()});
  submit_eventually(*edge, set_mappings{eid_table::make({}).value()});
  submit_eventually(*edge, set_path{{100, {}}});
  for (std::uint32_t i = 0; i < flows; ++i)
    submit_eventually(*edge, install_flow{.forward = tuple(i), .path = 100});
  check_reaches(*edge, [](const counters& all) -> auto& { return all.flows_installed; }, flows);
  edge.reset();

  edge = start_lcore(after, file);
  CHECK(edge->has_mappings());
  for (std::uint32_t i = 0; i < flows; ++i)
    submit_eventually(*edge, remove_flow{0, tuple(i)});
  check_reaches(
      *edge,
      [](const counters& all) -> auto& { return all.flows_removed[static_cast<std::size_t>(removal::commanded)]; },
      flows);
  edge.reset();

  // What the first life has left is not believed a second time.
  CHECK(start_lcore(before, file)->statistics().flows_restored.value() == 0);
}

TEST_CASE("overlay packets have their checksum, also on a device that offers to compute it") {
  make_veth("edge7", "host7");
  const bool has_offload = GENERATE(true, false);
  const auto vlan = GENERATE(as<std::uint16_t>{}, 0, 7);
  if (!has_offload)
    make_veth("edge8", "core");
  const auto edge = start_lcore();
  auto inner = gateway(0, "af_packet:edge7"), outer = gateway(1, has_offload ? "tap:core" : "af_packet:edge8");
  inner.mac = edge_mac;
  outer.kind = port_kind::underlay;
  outer.vlan = vlan;
  outer.addresses = {parse_interface_address("192.0.2.1/24").value()};
  submit_eventually(
      *edge,
      set_mappings{eid_table::make({{0, parse_prefix("10.1.0.0/24").value(), 0, {}},
                                    {0, parse_prefix("0.0.0.0/0").value(), no_port, parse_ip("192.0.2.2").value()}})
                       .value()});
  submit_eventually(*edge, add_port{outer});
  submit_eventually(*edge, add_port{inner});
  shell("ip link set core up");
  wire_end host{"host7"}, core{"core"};
  auto question = arp_request(host_mac, "192.0.2.2", "192.0.2.1"); // so the edge knows who has the RLOC
  if (packet_buffer tagged{question}; vlan != 0 && push_vlan(tagged.view, vlan))
    question = tagged.frame();
  core.send(question);
  check_reaches(*edge, [](const counters& all) -> auto& { return all.ports[1].rx_packets; }, 1);
  host.send(packet_builder{}.macs(host_mac, edge_mac).ip("10.1.0.9", "203.0.113.9").udp(1, 53).build());
  // With a wrong one it would not be parsed.
  CHECK_FALSE(core.receive([](const parsed_packet& parsed) { return parsed.tuple.destination_port == 4341; }).empty());
  CHECK(core.last_vlan() == vlan);
  shell(has_offload ? "ip link del edge7" : "ip link del edge7 && ip link del edge8");
}
