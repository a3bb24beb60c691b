// One subscriber's scan does not keep others from being served.

#include "dataplane/switch/testing/edge_bench.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

constexpr port_id second = 4, stranger = 5;

bytes syn(int host_number, std::uint16_t port) {
  const auto source = "10." + std::to_string(host_number) + ".0.7";
  return packet_builder{}.ip(source, "203.0.113.9").tcp(port, 80, tcp_flag::syn).build();
}

/// Beside the host at 10.1.0.0/16 another one of its tenant at 10.4.0.0/16, and one of tenant 9 at 10.5.0.0/16.
struct shared_edge : edge {
  explicit shared_edge(switch_config config) : edge{config} {
    order(add_port{attachment(second, "10.4.0.1/16")});
    auto other = attachment(stranger, "10.5.0.1/16");
    other.tenant = 9;
    order(add_port{other});
    order(set_mappings{eid_table::make({local_route("10.1.0.0/16", host), local_route("10.4.0.0/16", second),
                                        local_route("10.5.0.0/16", stranger, 9), remote_route("0.0.0.0/0", "192.0.2.1"),
                                        remote_route("0.0.0.0/0", "192.0.2.1", 9)})
                           .value()});
  }

  /// Of `count` new flows of the host, those put to the agent.
  std::size_t asked(port_id port, int host_number, int count) {
    for (int i = 0; i < count; ++i)
      receive(port, syn(host_number, next_++));
    return packet_ins().size();
  }

  /// Of `count` new flows of that source, each decided at once, those that begin.
  std::size_t begun(port_id port, const std::string& source, int count, const path_program& chain = elsewhere()) {
    const auto before = channel.statistics().flows_installed.value();
    for (int i = 0; i < count; ++i) {
      receive(port, packet_builder{}.ip(source, "203.0.113.9").tcp(next_++, 80, tcp_flag::syn).build());
      for (const auto& question : packet_ins())
        decide(*this, question, chain);
    }
    return channel.statistics().flows_installed.value() - before;
  }

private:
  std::uint16_t next_ = 1000;
};

} // namespace

TEST_CASE("a port has no more undecided flows than are left for all others") {
  shared_edge it{bench::small()}; // 8 holds
  CHECK(it.asked(host, 1, 20) == 5);
  CHECK(it.new_drops() == "held_port_full 15");
  CHECK(it.asked(second, 4, 20) == 2);
  CHECK(it.asked(stranger, 5, 20) == 1);
  CHECK(it.new_drops() == "held_port_full 37");
  // What was not answered is over.
  it.advance(3s);
  (void)it.new_drops();
  CHECK(it.asked(second, 4, 20) == 5);
}

TEST_CASE("a port that is answered gets its share back") {
  shared_edge it{bench::small()};
  for (int i = 0; i < 12; ++i) {
    it.receive(host, syn(1, static_cast<std::uint16_t>(2000 + i)));
    const auto question = it.packet_ins();
    REQUIRE(question.size() == 1);
    if (i % 2 == 0)
      decide(it, question[0], elsewhere());
    else
      it.order(refuse{.hold = question[0].hold, .reason = drop_reason::decision_refused});
  }
}

TEST_CASE("new flows of a port and of a tenant come at their rate, after a burst") {
  auto config = bench::small();
  config.holds = 64;
  config.held_packets = 64;
  config.packet_ins_per_port = 100;
  config.packet_ins_per_tenant = 150;
  config.packet_in_burst = 100ms; // 10 of the port, 15 of the tenant, and the one that is due
  shared_edge it{config};
  CHECK(it.asked(host, 1, 20) == 11);
  CHECK(it.new_drops() == "packet_in_policed 9");
  CHECK(it.asked(second, 4, 20) == 5); // the tenant's burst is spent
  CHECK(it.asked(stranger, 5, 20) == 11);
  it.advance(20ms);
  CHECK(it.asked(host, 1, 20) == 2);
}

TEST_CASE("of a port that is behind few flows begin, and known ones and ARP lose nothing") {
  auto config = bench::small();
  config.new_flows_when_behind = 1;
  edge it{config};
  it.receive(host, request(1).build());
  decide(it, it.packet_ins().at(0), here());
  (void)it.sent();
  std::vector<packet> burst;
  for (const auto& frame : {request(2).build(), request(3).build(), request(4).build(), query().build(),
                            request(1).build(), arp_request(host_mac, "10.1.0.7", "10.1.0.1")})
    burst.push_back(it.sink.make(frame, host));
  it.bench::edge.process_burst(burst, it.now_ns, it.sink, true);
  CHECK(it.packet_ins().size() == 1);
  CHECK(it.new_drops() == "overload 2");
  CHECK(it.sent_flows() == flows{"0 0>0", "1 5000>53", "2 1>80"});
  CHECK(it.channel.statistics().flows_now.value() == 2); // the query went without an entry
  it.receive_burst(host, {request(3).build(), request(4).build()});
  CHECK(it.packet_ins().size() == 2);
}

TEST_CASE("a scan leaves room in the table, on its own port and on others, and gives it back") {
  auto config = bench::small();
  config.flows = 1000;
  config.packet_ins_per_port = config.packet_ins_per_tenant = 0;
  auto chain = elsewhere();
  SECTION("for flows") {}
  SECTION("for entries, of which flows through a function here have four") {
    config.flows = 2000;
    config.entries_per_flow = 2;
    chain = here();
  }
  shared_edge it{config};
  for (int round = 0; round < 2; ++round) {
    CHECK(it.begun(host, "10.1.0.7", 2000, chain) == Approx(860).margin(10));
    for (std::uint16_t port = 1; port < 1500; ++port) // traffic of no service takes the rest, and gives way
      it.receive(host, query(port).build());
    CHECK(it.begun(host, "10.1.0.8", 20, chain) == 20);
    for (int forged = 10; forged < 250; ++forged)
      (void)it.begun(host, "10.1.0." + std::to_string(forged), 2, chain);
    CHECK(it.begun(second, "10.4.0.7", 15, chain) == 15);
    CHECK(it.drops(drop_reason::table_full) == 0);
    it.advance(61s);
    (void)it.events();
  }
}

TEST_CASE("none of a subnet's other sources shares a scanner's lot") {
  flow_shares shares{1000, 42};
  const auto origin = [&](std::uint32_t number) {
    return shares.origin_of(host, 0, ip_address::v4(0x0a01'0000 + number));
  };
  for (std::uint32_t flow = 0; shares.has_room(origin(0), 1000); ++flow)
    shares.add(flow, origin(0));
  std::size_t refused = 0;
  for (std::uint32_t number = 1; number < 65'536; ++number)
    refused += shares.has_room(origin(number), 1000) ? 0 : 1;
  CHECK(refused == 0);
}

TEST_CASE("a scan from many addresses leaves room for other subscribers, and one from one address for its neighbours") {
  flow_shares shares{1000, 42};
  const auto origin = [&](std::uint64_t subscriber, std::uint32_t number) {
    return shares.origin_of(host, 0, parse_ip("2001:db8::" + std::to_string(number)).value(), subscriber);
  };
  std::uint32_t flows = 0;
  while (shares.has_room(origin(1, 0), 1000))
    shares.add(flows++, origin(1, 0));
  CHECK(shares.has_room(origin(1, 1), 1000));
  for (; shares.has_room(origin(1, flows), 1000); ++flows)
    shares.add(flows, origin(1, flows));
  const auto scanned = flows;
  while (shares.has_room(origin(2, 9999), 1000))
    shares.add(flows++, origin(2, 9999));
  CHECK(flows - scanned >= 40);
}

TEST_CASE("a modest source goes first on the port that it shares with a scan") {
  auto config = bench::small();
  config.packet_ins_of_modest = 4; // and three at once
  config.holds = config.held_packets = 64;
  SECTION("at the port's rate") {
    config.packet_ins_per_port = 100;
  }
  SECTION("at the tenant's") {
    config.packet_ins_per_tenant = 100;
  }
  SECTION("among those that wait") {}
  shared_edge it{config};
  CHECK(it.asked(host, 1, 100) < 34);
  CHECK(it.begun(host, "10.1.0.8", 10) == 3);
}

TEST_CASE("flows that wait with many packets leave room for the first ones of others") {
  auto config = bench::small();
  config.holds = config.held_packets = 64;
  config.held_packets_per_flow = 32;
  shared_edge it{config};
  for (std::uint16_t port = 1; port < 20; ++port)
    it.receive_burst(host, std::vector(32, syn(1, port)));
  (void)it.packet_ins();
  CHECK(it.asked(second, 4, 2) == 2);
}

TEST_CASE("a tenant has one policer of its own, however its ports come and go") {
  auto config = bench::small();
  config.holds = config.held_packets = 256;
  config.packet_ins_per_port = 0;
  config.packet_ins_per_tenant = 100; // 11 at once
  shared_edge it{config};
  const auto add = [&](port_id id, std::uint32_t tenant) {
    auto port = attachment(id, "10." + std::to_string(id == host ? 1 : id) + ".0.1/16");
    port.tenant = tenant;
    it.order(add_port{port});
  };
  const auto attach = [&](std::uint32_t at_host, std::uint32_t at_second) {
    it.order(set_mappings{
        eid_table::make({local_route("10.1.0.0/16", host, at_host), local_route("10.4.0.0/16", second, at_second),
                         local_route("10.5.0.0/16", stranger, 9)})
            .value()});
  };
  SECTION("a port with a lower number does not double it") {
    add(second, 9);
    attach(0, 9);
    CHECK(it.asked(stranger, 5, 20) == 11);
    CHECK(it.asked(second, 4, 20) == 0);
  }
  SECTION("the tenant that gets the number of its first port does not share it") {
    it.order(remove_port{host});
    add(host, 8);
    attach(8, 0);
    CHECK(it.asked(second, 4, 20) == 11);
    CHECK(it.asked(host, 1, 20) == 11);
  }
}

TEST_CASE("at a shared port each tenant is policed by its own rate") {
  tenant_policers policers;
  policers.add_port(under, 0);
  policers.add_port(stranger, 9);
  const auto once = token_rate::of(1, 0);
  CHECK(policers.take(under, 9, once, 0));
  CHECK_FALSE(policers.take(stranger, 9, once, 0));
  CHECK(policers.take(under, 0, once, 0));
}
