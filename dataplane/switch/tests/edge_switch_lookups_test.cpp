// A switch that has only some of the mappings.
#include "dataplane/switch/testing/edge_bench.hpp"

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

/// Of tenant 0, all is covered but `zone`; and in that, `answered`.
eid_coverage all_but(std::string_view zone, std::initializer_list<std::string_view> answered = {}) {
  std::vector prefixes{covered_prefix(0, parse_prefix("0.0.0.0/0").value()),
                       uncovered_prefix(0, parse_prefix(zone).value())};
  for (const auto each : answered)
    prefixes.push_back(covered_prefix(0, parse_prefix(each).value(), 1));
  return {eid_table::make(prefixes).value(), std::make_shared<coverage_marks>(2)};
}

bytes datagram(const std::string& from, const std::string& to) {
  return packet_builder{}.ip(from, to).udp(5000, 53).build();
}

} // namespace

TEST_CASE("packets to an address whose mapping is not cached wait for one lookup, and do not take the shorter prefix") {
  auto config = bench::small();
  config.entries_by_eid = GENERATE(true, false);
  edge it{config};
  it.order(set_mappings{edge::routes(), all_but("203.0.0.0/16")});
  it.receive_burst(host, {query(1).build(), query(2).build()});
  CHECK(it.sent().empty());
  const auto asked = it.packet_ins();
  REQUIRE(asked.size() == 1);
  CHECK(asked[0].reason == packet_in_reason::mapping_miss);

  const auto answered = all_but("203.0.0.0/16", {"203.0.113.9/32"});
  it.order(set_mappings{eid_table::make({local_route("10.1.0.0/16", host), remote_route("0.0.0.0/0", "192.0.2.1"),
                                         remote_route("203.0.113.9/32", another_edge)})
                            .value(),
                        answered});
  it.order(refuse{asked[0].hold, refuse::verdict::again});
  const auto sent = it.sent();
  REQUIRE(sent.size() == 2);
  for (const auto& each : sent)
    CHECK(to_string(parsed(each.frame).tuple.destination) == another_edge);
  CHECK((*answered.marks)[1]);
  CHECK(it.channel.statistics().mapping_misses.value() == 1);
}

TEST_CASE("the address of a host that has roamed away can't be forged because its mapping is not cached") {
  edge it;
  it.order(set_mappings{edge::routes(), all_but("10.1.0.0/16")});
  it.receive(host, query().build());
  CHECK(it.sent().empty());
  const auto asked = it.packet_ins().at(0);
  it.order(set_mappings{eid_table::make({local_route("10.1.0.0/16", host), remote_route("0.0.0.0/0", "192.0.2.1"),
                                         remote_route("10.1.0.7/32", another_edge)})
                            .value(),
                        all_but("10.1.0.0/16", {"10.1.0.7/32"})});
  it.order(refuse{asked.hold, refuse::verdict::again});
  CHECK(it.sent().empty());
  CHECK(it.new_drops() == "spoofed_source 1");
}

TEST_CASE("a source that no mapping could vouch for causes no lookup") {
  edge it;
  it.order(set_mappings{edge::routes(), all_but("10.77.0.0/16")});
  it.receive(host, datagram("10.77.0.1", "203.0.113.9"));
  CHECK(it.packet_ins().empty());
  CHECK(it.new_drops() == "spoofed_source 1");
}

TEST_CASE("a flow whose mapping was evicted waits for it again, and stays on its chain") {
  edge it;
  it.receive(host, request().build());
  decide(it, it.packet_ins().at(0), elsewhere());
  REQUIRE(it.sent_flows() == flows{"1 100/255 51514>80"});

  it.order(set_mappings{edge::routes(), all_but("203.0.0.0/16")});
  it.receive(host, request(51514, tcp_flag::ack).build());
  CHECK(it.sent().empty());
  const auto asked = it.packet_ins().at(0);
  CHECK(asked.reason == packet_in_reason::mapping_miss);
  it.order(set_mappings{edge::routes(), all_but("203.0.0.0/16", {"203.0.113.0/24"})});
  it.order(refuse{asked.hold, refuse::verdict::again});
  CHECK(it.sent_flows() == flows{"1 100/255 51514>80"});
  CHECK(it.packet_ins().empty());
}

TEST_CASE("a scan of unknown destinations makes few lookups, and another subscriber's is still made") {
  auto config = bench::small();
  config.packet_ins_of_modest = switch_config{}.packet_ins_of_modest;
  edge it{config};
  it.order(set_mappings{edge::routes(), all_but("203.0.0.0/16")});
  std::size_t lookups = 0;
  for (int i = 0; i < 5000; ++i) {
    it.receive(host, datagram("10.1.0.7", "203.0." + std::to_string(i / 250) + "." + std::to_string(1 + i % 250)));
    for (const auto& asked : it.packet_ins()) {
      ++lookups;
      it.order(refuse{asked.hold, refuse::verdict::drop, drop_reason::no_route});
    }
  }
  CHECK(lookups > 0);
  CHECK(lookups < 500);
  it.receive(host, datagram("10.1.0.8", "203.0.113.9"));
  CHECK(it.packet_ins().size() == 1);
}
