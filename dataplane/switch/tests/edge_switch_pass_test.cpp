// Connections of no service: what their entries may stand for, and what becomes of their replies.

#include "dataplane/switch/testing/edge_bench.hpp"

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

/// The Internet's connection to port 80 of the host, and the host's answer.
bytes visit(std::uint16_t port) {
  return from_overlay(packet_builder{}.ip("203.0.113.9", "10.1.0.7").tcp(port, 80, tcp_flag::syn).build(),
                      of_no_service());
}
bytes answer(std::uint16_t port, std::uint8_t flags = tcp_flag::syn | tcp_flag::ack) {
  return packet_builder{}.ip("10.1.0.7", "203.0.113.9").tcp(80, port, flags).build();
}

/// An edge whose host is in VLAN 20, with a service for `match`, and a server at 10.4.0.9 in no VLAN.
struct edge_with_service : edge {
  static constexpr port_id servers = 4;

  explicit edge_with_service(const rule_match& match, const switch_config& config = small()) : edge{config} {
    auto tagged = attachment(host, "10.1.0.1/16");
    tagged.vlan = 20;
    order(add_port{tagged});
    order(add_port{attachment(servers, "10.4.0.1/16")});
    order(set_mappings{eid_table::make({local_route("10.1.0.0/16", host), local_route("10.4.0.0/16", servers),
                                        remote_route("0.0.0.0/0", "192.0.2.1")})
                           .value()});
    introduce(*this, servers, "10.4.0.9", "10.4.0.1");
    const rule begins{match, 3, 7, static_cast<std::uint32_t>(rule_action::decide)};
    const rule exact{match.mirrored(), 2, 7, static_cast<std::uint32_t>(rule_action::reply)};
    const rule wide{{}, 1, 7, static_cast<std::uint32_t>(rule_action::possible_reply)};
    rules = {linear_classifier_of({}),
             {{0, linear_classifier_of({begins, wide}), nullptr, linear_classifier_of({exact, wide})}}};
    order(rules);
  }

  set_classifier rules;
};

rule_match of_vlan(std::uint16_t vlan) {
  rule_match out;
  out.vlan = vlan;
  return out;
}
rule_match of_dscp(std::uint8_t dscp) {
  rule_match out;
  out.dscp = dscp;
  return out;
}

} // namespace

TEST_CASE("a packet that passed does not speak for one of its flow that a rule takes by its DSCP") {
  edge it;
  it.order(marked_udp_service());
  it.receive(host, query().build());
  it.receive(host, query().build());
  CHECK(it.sent_flows() == flows{"1 5000>53", "1 5000>53"});
  it.receive(host, query().dscp(46).build());
  CHECK(it.sent().empty());
  const auto asked = it.packet_ins();
  REQUIRE(asked.size() == 1);

  SECTION("once it is decided, all of its packets are on the path") {
    decide(it, asked[0], elsewhere());
    it.receive(host, query().build());
    CHECK(it.sent_flows() == flows{"1 100/255 5000>53", "1 100/255 5000>53"});
  }
  SECTION("when it may pass for want of a store, it is asked about no more") {
    it.order(refuse{asked[0].hold, refuse::verdict::pass});
    it.receive(host, query().dscp(46).build());
    CHECK(it.sent_flows() == flows{"1 5000>53", "1 5000>53"});
  }
  CHECK(it.packet_ins().empty());
}

TEST_CASE("flows that no such rule could take have their entries") {
  edge it;
  it.order(marked_udp_service());
  for (int i = 0; i < 3; ++i)
    it.receive(host, request(51514, tcp_flag::ack).build());
  CHECK(it.channel.statistics().exact_hits.value() == 2);
}

TEST_CASE("the replies of a connection that another edge let pass do so as well, and no others") {
  edge it;
  it.receive(under, visit(40000));
  (void)it.sent();

  SECTION("its own") {
    it.receive(host, answer(40000));
    CHECK(it.sent_flows() == flows{"1 80>40000"});
    CHECK(it.packet_ins().empty());
  }
  SECTION("not those of another connection") {
    it.receive(host, answer(40001));
    CHECK(it.packet_ins().size() == 1);
  }
  SECTION("nor, under other rules, what would begin it anew") {
    it.order(set_classifier{http_service()});
    it.receive(host, answer(40000, tcp_flag::syn));
    CHECK(it.packet_ins().size() == 1);
  }
  CHECK(it.sent().empty());
}

TEST_CASE("a connection that another edge has come to let pass leaves a function elsewhere that rewrites as well") {
  const bool rewrites = GENERATE(true, false);
  edge it;
  it.order(set_path{{.id = path, .hops = {remote_hop("192.0.2.1")}, .rewrites_elsewhere = rewrites}});
  const auto request = packet_builder{}.ip("203.0.113.9", "10.1.0.7").tcp(40000, 80, tcp_flag::ack).build();
  it.receive(under, from_overlay(request, at_step(path, 254)));
  REQUIRE(it.sent_flows() == flows{"0 40000>80"});
  it.receive(under, from_overlay(request, of_no_service()));
  REQUIRE(it.sent_flows() == flows{"0 40000>80"});
  it.receive(host, answer(40000, tcp_flag::ack));
  CHECK(it.sent_flows() == flows{rewrites ? "1 80>40000" : "1 " + std::to_string(path + 1) + "/255 80>40000"});
}

TEST_CASE("a connection that another edge has come to let pass leaves a function here that rewrites, and no other") {
  const std::uint16_t tag = GENERATE(7, 0);
  edge it;
  it.order(set_path{{path, {{true, in_arm, out_arm, {}, tag}}}});
  const auto request = packet_builder{}.ip("203.0.113.9", "10.1.0.7").tcp(40000, 80, tcp_flag::ack).build();
  it.receive(under, from_overlay(request, at_step(path, 255)));
  REQUIRE(it.sent_flows() == flows{"2 40000>80"});
  it.receive(under, from_overlay(request, of_no_service()));
  REQUIRE(it.sent_flows() == flows{"0 40000>80"});
  it.receive(host, answer(40000, tcp_flag::ack));
  CHECK(it.sent_flows() == flows{tag != 0 ? "1 80>40000" : "3 80>40000"});
}

TEST_CASE("what goes to a host in a service's VLAN is a reply, wherever it comes from") {
  auto config = bench::small();
  config.entries_by_eid = GENERATE(true, false);
  const std::uint16_t vlan = GENERATE(20, 21);
  edge_with_service it{of_vlan(vlan), config};
  it.receive(under, from_overlay(reply().build(), of_no_service()));
  it.receive(edge_with_service::servers, packet_builder{}.ip("10.4.0.9", "10.1.0.7").tcp(80, 1, tcp_flag::syn).build());
  const auto asked = it.packet_ins();
  CHECK(asked.size() == (vlan == 20 ? 2 : 0));
  CHECK(it.sent().size() == (vlan == 20 ? 0 : 2));
  for (const auto& each : asked)
    CHECK(each.reason == packet_in_reason::reply_rule);
}

TEST_CASE("what may be a reply with another DSCP is looked up once") {
  edge_with_service it{of_dscp(46)};
  it.receive(host, answer(40000));
  CHECK(it.sent().empty());
  const auto asked = it.packet_ins();
  REQUIRE(asked.size() == 1);
  CHECK(asked[0].reason == packet_in_reason::possible_reply);

  SECTION("it follows the path of its flow") {
    it.order(set_path{elsewhere()});
    it.order(install_flow{.forward = asked[0].tuple.reversed(), .path = path, .hold = asked[0].hold});
    CHECK(it.sent_flows() == flows{"1 101/255 80>40000"});
  }
  SECTION("it passes where there is none") {
    it.order(refuse{asked[0].hold, refuse::verdict::pass});
    it.receive(host, answer(40000, tcp_flag::ack));
    CHECK(it.sent_flows() == flows{"1 80>40000", "1 80>40000"});
  }
  SECTION("a SYN is no reply") {
    it.receive(host, request().build());
    it.receive(host, request(51514, tcp_flag::ack).build());
    CHECK(it.sent().size() == 2);
  }
  CHECK(it.packet_ins().empty());
}

TEST_CASE("a flow without entries is looked up once, and not with each packet or each change of other rules") {
  edge_with_service it{of_dscp(46)};
  it.rules.by_tenant[0].by_packet = linear_classifier_of({rule{}});
  it.order(it.rules);
  it.receive(host, query().build());
  it.order(refuse{it.packet_ins().at(0).hold, refuse::verdict::pass});
  it.receive(host, query().build());
  it.order(it.rules);
  it.receive(host, query().build());
  CHECK(it.packet_ins().empty());
  CHECK(it.sent().size() == 3);
}

TEST_CASE("the initiator's edge drops a reply that another edge has sent past the chain") {
  edge_with_service it{of_dscp(46)};
  it.receive(host, request().dscp(46).build());
  decide(it, it.packet_ins().at(0), elsewhere());
  (void)it.sent();
  it.receive(under, from_overlay(reply().build(), of_no_service()));
  CHECK(it.new_drops() == "reply_unknown_flow 1");
  it.receive(under, from_overlay(reply(4444).build(), of_no_service()));
  CHECK(it.sent_flows() == flows{"0 80>4444"});
}

TEST_CASE("an edge that does not know the services yet delivers no new flow of another edge") {
  auto config = bench::small();
  config.awaits_rules = true;
  bench it{config};
  it.order(add_port{attachment(host, "10.1.0.1/16")});
  it.order(add_port{underlay(under, "192.0.1.1/24", "192.0.1.254")});
  it.order(known_rlocs({"192.0.2.1"}));
  it.order(set_mappings{edge::routes()});
  it.receive(under, visit(40000));
  CHECK(it.new_drops() == "no_rules_yet 1");
}
