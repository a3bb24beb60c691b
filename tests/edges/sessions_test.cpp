// Connections outlive their function, and nothing opens by that. Each scenario of the second kind is run once more
// without the rule that it is about, and must then fail.

#include "actors/model/codec.hpp"
#include "base/log.hpp"
#include "tests/edges/strict_network.hpp"

#include <catch2/catch.hpp>

#include <ranges>

namespace glocal::edges {
namespace {

using namespace std::chrono_literals;
using actors::session_rules;
using model::instance_phase;
using talks = std::vector<strict_network::talk>;

/// Both IP versions, each with whole tables and with state on demand.
std::uint64_t strict_seed() {
  spdlog::set_level(spdlog::level::off);
  return GENERATE(range<std::uint64_t>(0, 4));
}

/// @param instances each as `fw-1 dc1`.
std::string catalogue_of(std::string_view chain, const std::vector<std::string>& instances) {
  auto out = fmt::format(
      "services: [{{name: all, match: [{{protocol: [tcp, udp], destination_ports: 80}}], chain: [{}]}}]\ninstances:\n",
      chain);
  for (const auto& each : instances)
    out += fmt::format("  - {{name: {}, class: {}, node: {}}}\n", each.substr(0, each.find(' ')),
                       each.substr(0, each.find('-')), each.substr(each.find(' ') + 1));
  return out;
}

talks open_some(strict_network& net, int count = 6) {
  talks out;
  for (int i = 0; i < count; ++i)
    out.push_back(net.open(i % 3 == 2 ? ip_protocol::udp : ip_protocol::tcp).value());
  return out;
}

/// The server sends first.
std::ptrdiff_t broken_among(strict_network& net, const talks& all) {
  return std::ranges::count_if(all, [&](const auto& each) { return !net.passes_both_ways(each); });
}

void drain(strict_network& net, const std::string& instance, instance_phase phase = instance_phase::draining) {
  net.change_instance(instance, [phase](auto& row) { row.phase = phase; });
}

void change_setup(strict_network& net, const std::string& vnf_class) {
  auto row = model::decode<model::vnf_class>(net.cluster.descriptor("class/" + vnf_class)).value();
  row.setup.emplace_back("true");
  REQUIRE(net.cluster.edit_catalogue({{"class/" + vnf_class, model::encode(row)}}));
}

/// Until `is_done`, all connections talk and new ones begin. @return how many packets were lost.
std::ptrdiff_t losses_until(strict_network& net, talks all, const std::function<bool()>& is_done) {
  std::ptrdiff_t lost = 0;
  for (const auto end = net.cluster.now() + 30s; !is_done(); net.cluster.pass(100ms)) {
    REQUIRE(net.cluster.now() < end);
    if (const auto more = net.open(ip_protocol::tcp))
      all[all.size() / 2 + static_cast<std::size_t>(net.cluster.now() / 100ms) % (all.size() / 2)] = *more;
    else
      ++lost;
    lost += broken_among(net, all);
  }
  return lost;
}

bool forgotten_stays_dropped(std::uint64_t seed, session_rules rules) {
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, rules};
  const auto all = open_some(net, 2);
  net.start_instance("fw-2", "fw", "dc2");
  net.function("fw-1").conntrack->forget({all[0].tuple});
  net.cluster.pass(100ms);
  net.lose("dc1");
  net.cluster.pass(3s);
  REQUIRE(net.passes_both_ways(all[1]));
  return !net.passes(all[0], true) && !net.passes(all[0], false);
}

bool earlier_connection_is_not_restored(std::uint64_t seed, session_rules rules) {
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, rules};
  const auto all = open_some(net, 2);
  net.cluster.pass(2s);
  net.cluster.simulation.network().partition({{"dc1"}, {"s1"}});
  net.close(all[0]);
  net.cluster.pass(2500ms);
  net.is_closed_to_new = true;
  REQUIRE(!net.open(all[0].tuple));
  REQUIRE(net.crossed == std::vector<std::string>{"fw-1"});
  net.lose("dc1");
  net.start_instance("fw-2", "fw", "dc2");
  net.cluster.pass(3s);
  REQUIRE(net.passes_both_ways(all[1]));
  return !net.passes(all[0], true) && !net.passes(all[0], false);
}

bool other_class_gets_nothing(std::uint64_t seed, session_rules rules) {
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, rules};
  (void)open_some(net);
  net.cluster.pass(2s);
  net.lose("dc1");
  net.start_instance("fw-1", "other", "dc2");
  return net.function("fw-1").conntrack->size() == 0;
}

/// So many paths that some find their tag taken at the other instance.
bool tenants_keep_their_zones(std::uint64_t seed, session_rules rules) {
  constexpr std::uint16_t ports = 12;
  std::string catalogue = "instances: [{name: nat-1, class: nat, node: dc1}, {name: nat-2, class: nat, node: dc2}]\n"
                          "services:\n";
  for (std::uint16_t port = 1; port <= ports; ++port)
    for (const auto tenant : {0, 7})
      catalogue += fmt::format(
          "  - {{name: s-{0}-{1}, tenant: {0}, match: [{{protocol: tcp, destination_ports: {1}}}], chain: [nat], "
          "policy: round-robin}}\n",
          tenant, port);
  strict_network net{catalogue, seed, rules};
  talks all;
  for (std::uint16_t port = 1; port <= ports; ++port)
    for (int i = 0; i < 2; ++i) {
      all.push_back(net.open(ip_protocol::tcp, port).value());
      all.push_back(net.open(all.back().tuple, 7).value());
    }
  net.cluster.pass(2s);
  net.lose("dc1");
  net.cluster.pass(3s);
  return broken_among(net, all) == 0;
}

bool returning_path_finds_nothing_stale(std::uint64_t seed, session_rules rules) {
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, rules};
  const auto all = open_some(net, 2);
  net.start_instance("fw-2", "fw", "dc2");
  drain(net, "fw-1");
  net.cluster.pass(seed < 2 ? 3500ms : 10s);
  net.function("fw-2").conntrack->forget({all[0].tuple});
  drain(net, "fw-1", instance_phase::running);
  drain(net, "fw-2");
  net.cluster.pass(3s);
  REQUIRE(net.passes_both_ways(all[1]));
  REQUIRE(net.crossed == std::vector<std::string>{"fw-1"});
  return !net.passes(all[0], true);
}

bool tuple_is_never_used_twice(std::uint64_t seed, session_rules rules) {
  strict_network net{catalogue_of("nat", {"nat-1 dc1"}), seed, rules};
  auto all = open_some(net);
  net.start_instance("nat-2", "nat", "dc2");
  net.lose("dc1");
  net.cluster.pass(3s);
  net.cluster.start("dc1");
  net.cluster.pass(5s);
  all.append_range(open_some(net, 12));
  const auto outside = all | std::views::transform(&strict_network::talk::outside) | std::ranges::to<std::set>();
  REQUIRE(std::ranges::count(all, all.front().outside.source, [](const auto& each) { return each.outside.source; }) >
          6);
  return outside.size() == all.size();
}

} // namespace

TEST_CASE("sessions: connections outlive two datacentres in a row, also silent ones whose server sends first") {
  const auto seed = strict_seed();
  const std::string chain = GENERATE("fw, nat", "nat, fw");
  INFO("seed " << seed << ", chain " << chain);
  strict_network net{catalogue_of(chain, {"fw-1 dc1", "nat-1 dc1"}), seed, {}};
  const auto active = open_some(net), silent = open_some(net);
  for (const auto& [lost, next] : {std::pair<std::string, std::string>{"dc1", "2"}, {"dc2", "3"}}) {
    net.start_instance("fw-" + next, "fw", "dc" + next);
    net.start_instance("nat-" + next, "nat", "dc" + next);
    net.lose(lost);
    net.cluster.pass(2s);
    CHECK(broken_among(net, active) == 0);
  }
  // The server's edge has to find the path of a public address in the store, after the lost edges' leases have ended.
  net.cluster.pass(15s);
  net.lose("net");
  net.cluster.start("net");
  net.cluster.pass(3s);
  CHECK(broken_among(net, silent) == 0);
}

TEST_CASE("sessions: the busiest path goes on first, before the heir has the sessions of the others") {
  spdlog::set_level(spdlog::level::off);
  constexpr std::uint16_t paths = 4, on_each = 5;
  const auto busy = GENERATE(range<std::uint16_t>(0, 4));
  INFO("the busy path is number " << busy);
  std::string catalogue = "instances: [{name: fw-1, class: fw, node: dc1}]\nservices:\n";
  for (std::uint16_t port = 1; port <= paths; ++port)
    catalogue +=
        fmt::format("  - {{name: s-{0}, match: [{{protocol: tcp, destination_ports: {0}}}], chain: [fw]}}\n", port);
  strict_network net{catalogue, 0, {}};
  talks all;
  for (std::uint16_t i = 0; i < paths * on_each; ++i)
    all.push_back(net.open(ip_protocol::tcp, static_cast<std::uint16_t>(1 + i % paths)).value());
  net.start_instance("fw-2", "fw", "dc2");
  auto& heir = *net.function("fw-2").conntrack;
  heir.time_to_restore = 600ms;
  for (const auto end = net.cluster.now() + 3s; net.cluster.now() < end; net.cluster.pass(100ms))
    REQUIRE(net.passes_both_ways(all[busy]));

  net.lose("dc1");
  for (const auto end = net.cluster.now() + 20s; !net.passes(all[busy], true);)
    REQUIRE(net.cluster.now() < end);
  CHECK(heir.size() == on_each);
  CHECK(!net.passes(all[(busy + 1U) % paths], true));
  CHECK(net.crossed.empty());
  net.cluster.pass(12s);
  CHECK(broken_among(net, all) == 0);
}

TEST_CASE("sessions: a sole instance that dies gets its sessions back when it is made anew") {
  const auto seed = strict_seed();
  INFO("seed " << seed);
  strict_network net{catalogue_of("fw, nat", {"fw-1 dc1", "nat-1 dc2"}), seed, {}};
  const auto all = open_some(net);
  net.cluster.pass(2s);
  net.cluster.machines.at("dc1").functions->running.at("fw-1").is_dead = true;
  net.lose("dc2");
  net.cluster.start("dc2");
  net.cluster.pass(8s);
  CHECK(broken_among(net, all) == 0);
}

TEST_CASE("sessions: they outlive restarts of the clients' edge and of their own") {
  const auto seed = strict_seed();
  INFO("seed " << seed);
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, {}};
  auto all = open_some(net);
  net.cluster.pass(2s);
  for (const auto* edge : {"a", "dc1"}) {
    net.cluster.kill(edge);
    if (edge == std::string_view{"dc1"})
      net.function("fw-1").conntrack->forget({all.front().tuple});
    net.cluster.start(edge);
    net.cluster.pass(3s);
  }
  net.start_instance("fw-2", "fw", "dc2");
  net.lose("dc1");
  net.cluster.pass(3s);
  CHECK(!net.passes(all.front(), true));
  CHECK(broken_among(net, {all.begin() + 1, all.end()}) == 0);
}

TEST_CASE("sessions: an entry of UDP is carried over although its flow has ended, and was decided again") {
  const auto seed = strict_seed();
  INFO("seed " << seed);
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, {}};
  const talks all{net.open(ip_protocol::udp).value()};
  net.cluster.pass(2s);
  const auto row = net.cluster.scan(store::table::flows).value().at(0);
  net.cluster.pass(net.cluster.config.flow.idle_timeout + 5s);
  REQUIRE(net.cluster.scan(store::table::flows).value().empty());
  REQUIRE(net.passes(all.front(), true));
  REQUIRE(net.cluster.scan(store::table::flows).value().at(0).version != row.version);
  net.start_instance("fw-2", "fw", "dc2");
  net.lose("dc1");
  net.cluster.pass(3s);
  CHECK(broken_among(net, all) == 0);
}

TEST_CASE("sessions: without the store flows stay where they are, and go on when it is back") {
  const auto seed = strict_seed();
  INFO("seed " << seed);
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), seed, {}};
  const auto all = open_some(net);
  net.start_instance("fw-2", "fw", "dc2");
  net.cluster.simulation.network().partition({{"a", "net", "dc1", "dc2", "dc3"}, {"s1"}});
  net.lose("dc1");
  net.cluster.pass(4s);
  CHECK(!net.passes(all.front(), true));
  CHECK(net.crossed.empty());
  net.cluster.simulation.network().heal();
  net.cluster.pass(5s);
  CHECK(broken_among(net, all) == 0);
}

TEST_CASE("sessions: an entry that the function refuses fails that flow alone, and is counted") {
  spdlog::set_level(spdlog::level::off);
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), 0, {}};
  talks all;
  while (all.size() < 5)
    all.push_back(net.open(ip_protocol::tcp).value());
  net.start_instance("fw-2", "fw", "dc2");
  net.function("fw-2").conntrack->capacity = 3;
  net.lose("dc1");
  net.cluster.pass(3s);
  CHECK(broken_among(net, all) == 2);
  auto state = net.cluster.state_of("dc2", "edge/dc2/sessions");
  CHECK(state["restored"] + " " + state["lost"] == "3 2");
}

TEST_CASE("sessions: a drain, an end, a move and an upgrade lose no packet, and take seconds") {
  const auto seed = strict_seed();
  INFO("seed " << seed);
  strict_network net{catalogue_of("fw, nat", {"fw-1 dc1", "fw-2 dc2", "nat-1 dc1"}), seed, {}};
  const auto all = open_some(net, 8);
  const auto are_named = [&](const std::set<std::string>& names) {
    return (net.instances() | std::views::keys | std::ranges::to<std::set>()) == names;
  };
  drain(net, "fw-2");
  CHECK(losses_until(net, all, [&] { return net.instances().at("fw-2").phase == instance_phase::drained; }) == 0);
  drain(net, "fw-2", instance_phase::ending);
  CHECK(losses_until(net, all, [&] { return are_named({"fw-1", "nat-1"}); }) == 0);

  net.change_instance("nat-1", [](auto& row) { row.next_node = "dc3"; });
  CHECK(losses_until(net, all,
                     [&] { return net.instances().at("nat-1").node == "dc3" && are_named({"fw-1", "nat-1"}); }) == 0);

  const auto before = net.instances().at("fw-1").recipe;
  change_setup(net, "fw");
  CHECK(losses_until(net, all,
                     [&] { return net.instances().at("fw-1").recipe != before && are_named({"fw-1", "nat-1"}); }) == 0);
  CHECK(net.crossed == std::vector<std::string>{"fw-1", "nat-1"});
}

TEST_CASE("sessions: a path stays at a NAT that drains until the other one has a tag for it") {
  spdlog::set_level(spdlog::level::off);
  constexpr std::uint16_t paths = dataplane::max_path_vlan + 6;
  std::string catalogue = "instances: [{name: nat-1, class: nat, node: dc1}]\nservices:\n";
  for (std::uint16_t port = 1; port <= paths; ++port)
    catalogue +=
        fmt::format("  - {{name: s-{0}, match: [{{protocol: tcp, destination_ports: {0}}}], chain: [nat]}}\n", port);
  strict_network net{catalogue, 0, {}};
  talks all;
  for (std::uint16_t port = 1; port <= paths; ++port) {
    if (port == 20) {
      net.start_instance("nat-2", "nat", "dc2");
      net.change_instance("nat-1", [](auto& row) { row.capacity = 1; });
      net.cluster.pass(3s);
    }
    all.push_back(net.open(ip_protocol::tcp, port).value());
  }
  drain(net, "nat-1");
  net.cluster.pass(30s);
  CHECK(broken_among(net, all) == 0);
  REQUIRE(net.instances().at("nat-1").phase == instance_phase::draining);
  for (int i = 0; i < 6; ++i, all.pop_back())
    net.close(all.back());
  net.cluster.pass(15s);
  CHECK(net.instances().at("nat-1").phase == instance_phase::drained);
  CHECK(broken_among(net, all) == 0);
}

TEST_CASE("sessions: a successor that does not start leaves the old instance serving, and its change is taken back") {
  spdlog::set_level(spdlog::level::off);
  strict_network net{catalogue_of("fw", {"fw-1 dc1"}), 0, {}};
  const auto all = open_some(net);
  const auto before = net.instances().at("fw-1");
  const auto good_class = net.cluster.descriptor("class/fw");
  net.cluster.machines.at("dc1").functions->is_broken = true;
  change_setup(net, "fw");
  const auto end = net.cluster.now() + 15s;
  CHECK(losses_until(net, all, [&] { return net.cluster.now() > end; }) == 0);
  CHECK(net.instances().at("fw-1") == before);
  CHECK_FALSE(net.instances().contains("fw-2"));
  CHECK(net.cluster.descriptor("class/fw") == good_class);
}

TEST_CASE("sessions: nothing opens, and each rule is needed for that") {
  using scenario = bool (*)(std::uint64_t, session_rules);
  const auto [name, holds, rule] = GENERATE(table<std::string, scenario, bool session_rules::*>({
      {"what was forgotten", forgotten_stays_dropped, &session_rules::erases_ended},
      {"an earlier connection", earlier_connection_is_not_restored, &session_rules::checks_flow},
      {"another class", other_class_gets_nothing, &session_rules::checks_class},
      {"another tenant", tenants_keep_their_zones, &session_rules::follows_tags},
      {"a path that returns", returning_path_finds_nothing_stale, &session_rules::lets_go},
      {"a tuple that is held elsewhere", tuple_is_never_used_twice, &session_rules::reserves_tuples},
  }));
  const auto seed = strict_seed();
  INFO(name << ", seed " << seed);
  CHECK(holds(seed, {}));
  session_rules mutant;
  mutant.*rule = false;
  if (seed == 0)
    CHECK(!holds(seed, mutant));
}

} // namespace glocal::edges
