#include "actors/edge/steering/link_targets.hpp"

#include <catch2/catch.hpp>

#include <set>

using namespace glocal;
using namespace glocal::actors;

namespace {

const auto any_rloc = *parse_ip("172.16.1.2");

/// @param length of its EID prefix, if it has one.
bool follow(link_targets& to, const std::string& name, std::optional<std::uint8_t> length, bool has_instances = false,
            std::vector<ip_address> further_rlocs = {}) {
  known_edge edge{
      .name = name, .rlocs = {any_rloc}, .shortest_prefix = length, .further_rlocs = std::move(further_rlocs)};
  if (has_instances)
    edge.classes = {"firewall"};
  return to.follow(name, &edge);
}

/// Edges `prefix`10, `prefix`11, ... with an EID prefix each.
void add_edges(link_targets& to, const std::string& prefix, int count, std::uint8_t length) {
  for (int n = 10; n < 10 + count; ++n)
    CHECK(follow(to, prefix + std::to_string(n), length));
}

/// Those that are only pinged stand in brackets.
std::string names_of(const link_targets& targets) {
  std::string out;
  for (const auto& each : targets.wanted(false))
    out += (out.empty() ? "" : " ") + (each.when != link_targets::published::never ? each.node : "(" + each.node + ")");
  return out;
}

} // namespace

TEST_CASE("edges with instances come first, then landmarks, then who has several ways") {
  link_targets targets{"p50"};
  add_edges(targets, "p", 50, 24);
  add_edges(targets, "wide", 2, 8);
  CHECK(follow(targets, "p40", 24, true));
  CHECK(follow(targets, "p30", 24, false, {any_rloc}));
  CHECK(names_of(targets) == "p40 wide10 wide11 p10 p11 p12 p13 p14 p15 (p30)");
  CHECK(follow(targets, "p40", 24));
  CHECK(targets.follow("p30", nullptr));
  CHECK(names_of(targets) == "wide10 wide11 p10 p11 p12 p13 p14 p15");
}

TEST_CASE("a landmark has the same landmarks as the others") {
  link_targets targets{"p12"};
  add_edges(targets, "p", 50, 24);
  CHECK(names_of(targets) == "p10 p11 p13 p14 p15 p16 p17");
  CHECK_FALSE(targets.has_instances());
  CHECK(follow(targets, "p12", 24, true));
  CHECK(targets.has_instances());
}

TEST_CASE("default routes make more landmarks, but not any number") {
  link_targets targets{"here"};
  const auto gateways = GENERATE(12, 80);
  add_edges(targets, "p", 50, 24);
  add_edges(targets, "g", gateways, 0);
  CHECK(targets.wanted(false).size() == (gateways == 12 ? 12 : 32));
}

TEST_CASE("an edge that only the cluster file names is not probed, and one that stays as it is is no news") {
  link_targets targets{"here"};
  add_edges(targets, "p", 2, 24);
  CHECK_FALSE(follow(targets, "p10", 24));
  CHECK_FALSE(follow(targets, "idle", std::nullopt));
  CHECK_FALSE(follow(targets, "", 16));
  CHECK(names_of(targets) == "p10 p11");
}

TEST_CASE("of many edges with instances the gateways are beacons, then data centres, then some by lot") {
  link_targets targets{"here"};
  add_edges(targets, "p", 80, 24);
  add_edges(targets, "g", 2, 0);
  std::vector<std::string> nodes{"g10", "g11", "west", "zenith"};
  for (int n = 10; n < 90; ++n)
    nodes.push_back("p" + std::to_string(n));
  for (const auto& node : nodes)
    CHECK(follow(targets, node,
                 node[0] == 'g'   ? 0
                 : node[0] == 'p' ? std::optional<std::uint8_t>{24}
                                  : std::nullopt,
                 true));
  const auto wanted = targets.wanted(false);
  REQUIRE(wanted.size() == nodes.size());
  CHECK(std::ranges::count(wanted, link_targets::published::always, &link_targets::target::when) == 16);
  CHECK(std::set{wanted[0].node, wanted[1].node} == std::set<std::string>{"g10", "g11"});
  CHECK(std::set{wanted[2].node, wanted[3].node} == std::set<std::string>{"west", "zenith"});
  CHECK_FALSE(std::ranges::is_sorted(wanted.begin() + 4, wanted.begin() + 16, {}, &link_targets::target::node));
  CHECK(follow(targets, "p50", 0, true));
}
