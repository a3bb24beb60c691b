// Two subscriber edges on one link and two borders, which are killed, cut off, lose their uplinks and are drained under
// traffic. No fault excuses a connection for changing its functions.
#include "actors/edge/service/edge_controller.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"
#include "tests/edges/drawn_cluster.hpp"
#include "tests/edges/traffic.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

namespace glocal::edges {
namespace {

using namespace std::chrono_literals;

/// A part of the design that is taken away from outside, and that the checks have to miss.
enum class border_mutant { none, rows_end_with_their_edge, probes_go_unheard, nats_publish_nothing, drain_unplugs };
enum class border_fault { kill, reboot, unplug, lose_uplink, drain, rehash, kill_without_store };

const std::vector<std::string> subscriber_edges{"sub1", "sub2"}, border_edges{"bor1", "bor2"};

node::cluster_config draw_provider(sim::dice& dice, bool is_v4, const std::vector<std::string>& chain) {
  std::string text = "cluster: provider\nmanagement: 10.255.0.0/24\nunderlay: {mtu: 1700, routers: [core]}\n"
                     "store: {lease_ttl: 5s" +
                     std::string{draw_cache(dice)} +
                     "}\n"
                     "flow: {idle_timeout: 20s, established_timeout: 200s, closed_linger: 2s, capacity: 4096, "
                     "paths: 4096, neighbours: 2048}\n"
                     "vnf_classes:\n  - {name: fw, setup: ['true']}\n  - {name: nat, setup: ['true'], rewrites: true}\n"
                     "nodes:\n  - {name: s1, roles: [store, mano], control: '10.255.0.21:7400'}\n";
  int number = 0;
  for (const std::string_view edge : {"sub1", "sub2", "bor1", "bor2", "dc1", "dc2"}) {
    text += fmt::format("  - {{name: {0}, roles: [edge], lcores: {2}, control: '10.255.0.{1}:7400', "
                        "underlay: {{router: core, rloc: 172.16.{1}.0/31, gateway: 172.16.{1}.1}}",
                        edge, ++number, dice.chance(0.2) ? 2 : 1);
    const bool is_border = edge.starts_with("bor");
    const auto gateway = is_v4 ? fmt::format("{}.1.0.{}/24", is_border ? 203 : 10, number)
                               : fmt::format("2001:db8:{}::{}/64", is_border ? 203 : 10, number);
    if (!edge.starts_with("dc"))
      text += fmt::format(", attachments: [{{name: hosts, interface: eth1, gateway: '{}'{}}}]", gateway,
                          !is_border ? ""
                          : is_v4    ? ", prefixes: [0.0.0.0/0]"
                                     : ", prefixes: ['::/0']");
    text += "}\n";
  }
  text += "instances:\n";
  for (const auto* vnf_class : {"fw", "nat"})
    for (int i = 1; i <= 3; ++i)
      text += fmt::format("  - {{name: {0}-{1}, class: {0}, node: dc{2}}}\n", vnf_class, i, 1 + dice.below(2));
  text += fmt::format("services:\n  - {{name: all, match: [{{source: '{}', destination_ports: 80, protocol: tcp}}, "
                      "{{source: '{}', destination_ports: 80, protocol: udp}}], chain: [{}], policy: round-robin}}\n",
                      is_v4 ? "10.1.0.0/24" : "2001:db8:10::/64", is_v4 ? "10.1.0.0/24" : "2001:db8:10::/64",
                      fmt::join(chain, ", "));
  spdlog::debug("\n{}", text);
  auto config = node::load_cluster(text, "provider.yaml");
  if (!config)
    throw std::logic_error{to_string(config.error().front())};
  return std::move(*config);
}

class provider_scenario {
public:
  provider_scenario(std::uint64_t seed, const std::vector<std::string>& chain,
                    border_mutant mutant = border_mutant::none)
      : dice{seed}, mutant_{mutant}, is_v4_{dice.chance(0.6)}, elects_gateway_{dice.chance(0.5)},
        cluster_{draw_provider(dice, is_v4_, chain), {}, seed, users_} {
    users_.cluster = &cluster_;
    cluster_.wait = [this](std::chrono::milliseconds span) { pass(span); };
    users_.is_lost = [](const std::string&) { return false; };
    users_.hosts = {{is_v4_ ? "10.1.0.7" : "2001:db8:10::7", "sub"}, {is_v4_ ? "203.1.0.9" : "2001:db8:203::9", "bor"}};
    users_.services["all"] = {cluster_.config.services.front()};
    users_.entry_of = [this](const host& who, const connection& of) { return entry_of(who, of); };
    users_.is_behind = [this](const host& who, const std::string& edge) {
      return edge.starts_with(who.edge) && !without_uplink_.contains(edge);
    };
    pass(7s);
    if (mutant == border_mutant::probes_go_unheard)
      for (const auto* edge : {"dc1", "dc2"})
        cluster_.machines.at(edge).offers->listen(actors::edge_names::switch_agent(edge), nullptr);
    begin_connections(12);
  }

  /// The fault, for longer than a lease lasts, and its repair.
  void suffer(border_fault fault, const std::string& edge) {
    spdlog::debug("{} ms: fault {} at {}", cluster_.now().count(), static_cast<int>(fault), edge);
    for (auto& each : users_.connections) // only their rows say where they go
      if (each.tuple.protocol == ip_protocol::tcp && dice.chance(0.3) && fault != border_fault::kill_without_store)
        each.silent_until = cluster_.now() + 7s;
    const auto lost_before = users_.lost();
    begin(fault, edge);
    pass(2s);
    if (fault != border_fault::kill_without_store)
      begin_connections(2);
    pass(6s);
    if (fault == border_fault::drain)
      expect(is_reported_drained(edge), edge + " has not reported that it is drained");
    end(fault, edge);
    pass(3s);
    if (fault == border_fault::drain || fault == border_fault::rehash)
      expect(users_.lost() == lost_before, fmt::format("{} packets were lost", users_.lost() - lost_before));
    if (fault == border_fault::kill_without_store)
      pass(15s);
    check_rows();
  }

  /// What must not have happened.
  [[nodiscard]] std::vector<std::string> findings() const {
    auto out = users_.wrongs;
    out.insert(out.end(), findings_.begin(), findings_.end());
    out.resize(std::min<std::size_t>(out.size(), 10));
    return out;
  }

  /// Every connection ends, and no row is left that a running edge wrote.
  void close_all() {
    for (auto& each : users_.connections)
      each.is = connection::phase::closing;
    pass(cluster_.config.flow.established_timeout + 2 * cluster_.config.flow.idle_timeout);
    for (const auto rows = cluster_.scan(store::table::flows).value(); const auto& row : rows)
      expect(false, "a row is left: " + to_string(model::decode<model::flow_record>(row.value).value().forward));
  }

  sim::dice dice;

private:
  void begin(border_fault fault, const std::string& edge) {
    auto& machine = cluster_.machines.at(edge);
    switch (fault) {
    case border_fault::kill_without_store: cluster_.kill("s1"); [[fallthrough]];
    case border_fault::kill:
    case border_fault::reboot:
      cluster_.kill(edge);
      if (fault == border_fault::reboot)
        cluster_.lose_flow_file(edge);
      if (mutant_ == border_mutant::rows_end_with_their_edge)
        erase_rows_of(edge);
      return;
    case border_fault::unplug: machine.unplugged.insert(machine.config->underlay->rloc.address); return;
    case border_fault::lose_uplink: without_uplink_.insert(edge); return;
    case border_fault::drain:
      if (mutant_ == border_mutant::drain_unplugs) { // it stops forwarding before the others have heard
        machine.unplugged.insert(machine.config->underlay->rloc.address);
        pass(200ms);
      }
      REQUIRE(cluster_.execute(store::put_op{store::table::placement, model::keys::drain_order(edge), {}, 0}));
      return;
    case border_fault::rehash: ++router_hash_; return;
    }
  }

  void end(border_fault fault, const std::string& edge) {
    cluster_.start("s1");
    cluster_.start(edge);
    cluster_.machines.at(edge).unplugged.clear();
    without_uplink_.clear();
    if (fault == border_fault::drain)
      REQUIRE(cluster_.execute(store::erase_op{store::table::placement, model::keys::drain_order(edge), {}}));
  }

  void begin_connections(int count) {
    for (int i = 0; i < count; ++i) {
      connection made{.client = 0, .server = 1, .service = "all"};
      made.tuple = {parse_ip(users_.hosts[0].address).value(), parse_ip(users_.hosts[1].address).value(),
                    static_cast<std::uint16_t>(1000 + users_.connections.size()), 80,
                    dice.chance(0.75) ? ip_protocol::tcp : ip_protocol::udp};
      made.is_in_pieces = made.tuple.protocol == ip_protocol::udp && dice.chance(0.3);
      made.has_errors = dice.chance(0.2);
      made.answered = cluster_.now();
      users_.connections.push_back(made);
    }
    pass(500ms);
  }

  void pass(std::chrono::milliseconds span) {
    constexpr auto between_questions = 100ms, longest_pause = 700ms;
    for (const auto end = cluster_.now() + span; cluster_.now() < end;) {
      if (cluster_.now() >= next_question_) {
        next_question_ = cluster_.now() + between_questions;
        run_routers();
        users_.talk();
        for (const auto& each : users_.connections)
          if (each.is != connection::phase::over &&
              cluster_.now() - std::max(each.answered, each.silent_until) > longest_pause)
            expect(false, to_string(each.tuple) + " has had no answer for too long");
      }
      cluster_.pass(std::min(end, next_question_) - cluster_.now());
    }
  }

  /// Those of a pair that its neighbours send to. Where a gateway is elected, the first of them is it.
  [[nodiscard]] std::vector<std::string> attracting(const std::vector<std::string>& edges) const {
    std::vector<std::string> out;
    for (const auto& edge : edges)
      if (const auto& it = cluster_.machines.at(edge);
          it.top && it.offers->standing().wants_traffic() && !without_uplink_.contains(edge))
        out.push_back(edge);
    if (elects_gateway_ && edges == subscriber_edges && out.size() > 1)
      out.resize(1);
    return out;
  }

  /// What BGP and VRRP would tell the edges.
  void run_routers() {
    for (const auto* pair : {&subscriber_edges, &border_edges})
      for (const auto& edge : *pair)
        if (const auto& it = cluster_.machines.at(edge); it.top) {
          it.offers->set_usable("hosts", "link", !without_uplink_.contains(edge));
          if (elects_gateway_ && pair == &subscriber_edges)
            it.offers->set_usable("hosts", "backup", attracting(*pair) == std::vector{edge});
        }
  }

  /// By a router's hash, which has nothing to do with the edges' own.
  [[nodiscard]] std::string entry_of(const host& who, const connection& of) const {
    const auto& pair = who.edge == "sub" ? subscriber_edges : border_edges;
    const auto edges = attracting(pair);
    return edges.empty() ? pair.front() : edges[(of.tuple.source_port + router_hash_) % edges.size()];
  }

  void erase_rows_of(const std::string& edge) {
    for (const auto rows = cluster_.scan(store::table::flows).value(); const auto& row : rows)
      if (model::decode<model::flow_record>(row.value).value().initiator == edge)
        REQUIRE(cluster_.execute(store::erase_op{store::table::flows, row.key, {}}));
    for (const auto rows = cluster_.scan(store::table::translations).value(); const auto& row : rows)
      if (model::decode<model::translation>(row.value).value().node == edge)
        REQUIRE(cluster_.execute(store::erase_op{store::table::translations, row.key, {}}));
  }

  [[nodiscard]] bool is_reported_drained(const std::string& edge) {
    const auto report =
        cluster_.execute(store::get_op{store::table::placement, model::keys::drain_report(edge)}).value();
    return report.found && report.found->value.ends_with("drained");
  }

  /// Each connection has a row, which outlives the subscriber edge that has it.
  void check_rows() {
    for (std::size_t i = 0; i < users_.connections.size(); ++i) {
      const auto tuple = users_.connections[i].tuple;
      const auto row = cluster_.execute(store::get_op{store::table::flows, model::keys::flow(0, tuple)}).value().found;
      const auto owner = row ? model::decode<model::flow_record>(row->value).value().initiator : "nobody";
      expect(owner.starts_with("sub") && row->lease == actors::flow_lease_of(owner, cluster_.lease_of(owner)),
             fmt::format("the row of {} is on no lease of {}", to_string(tuple), owner));
    }
    if (mutant_ == border_mutant::nats_publish_nothing)
      for (const auto* edge : {"dc1", "dc2"})
        erase_rows_of(edge);
  }

  void expect(bool is_so, const std::string& otherwise) {
    if (!is_so)
      findings_.push_back(fmt::format("{} ms: {}", cluster_.now().count(), otherwise));
  }

  const border_mutant mutant_;
  const bool is_v4_, elects_gateway_;
  traffic users_;
  std::set<std::string> without_uplink_;
  std::size_t router_hash_ = 0;
  std::chrono::milliseconds next_question_{0};
  std::vector<std::string> findings_;
  simulated_cluster cluster_;
};

} // namespace

TEST_CASE("redundant edges take over each other's flows, on the same chains and within a second") {
  const auto* given = std::getenv("GLOCAL_SEED");
  spdlog::set_level(given != nullptr ? spdlog::level::debug : spdlog::level::off);
  const std::uint64_t seed =
      given != nullptr ? std::strtoull(given, nullptr, 10) : GENERATE(range<std::uint64_t>(1, GLOCAL_SEEDS / 4 + 2));
  INFO("replay: GLOCAL_SEED=" << seed << " edges_test 'redundant*'");
  const std::vector<std::vector<std::string>> chains{{"fw"}, {"fw", "nat"}, {"nat", "fw"}};
  provider_scenario it{seed, chains[seed % chains.size()]};
  for (int i = 0; i < 6; ++i) {
    using enum border_fault;
    const auto fault = any<border_fault>(it.dice, {kill, reboot, unplug, lose_uplink, drain, rehash});
    it.suffer(fault, any(it.dice, it.dice.chance(0.5) ? subscriber_edges : border_edges));
    REQUIRE_THAT(it.findings(), Catch::Equals(std::vector<std::string>{}));
  }
  it.close_all();
  REQUIRE_THAT(it.findings(), Catch::Equals(std::vector<std::string>{}));
}

TEST_CASE("a border is replaced while the store is down") {
  spdlog::set_level(spdlog::level::off);
  provider_scenario it{1, {"fw", "nat"}};
  it.suffer(border_fault::kill_without_store, "bor1");
  REQUIRE_THAT(it.findings(), Catch::Equals(std::vector<std::string>{}));
}

TEST_CASE("each mutant of redundant edges is caught") {
  spdlog::set_level(spdlog::level::off);
  using enum border_mutant;
  const auto [mutant, fault, edge, finding] = GENERATE(table<border_mutant, border_fault, std::string, std::string>({
      {rows_end_with_their_edge, border_fault::kill, "sub1", "in place of"},
      {probes_go_unheard, border_fault::kill, "bor1", "no answer"},
      {nats_publish_nothing, border_fault::rehash, "bor1", "no answer"},
      {drain_unplugs, border_fault::drain, "bor1", "packets were lost"},
  }));
  INFO("mutant " << static_cast<int>(mutant));
  provider_scenario it{2, {"fw", "nat"}, mutant};
  it.suffer(fault, edge);
  if (mutant == nats_publish_nothing) // the rows are gone now
    it.suffer(border_fault::reboot, edge);
  CHECK_THAT(fmt::format("{}", fmt::join(it.findings(), "\n")), Catch::Contains(finding));
}

} // namespace glocal::edges
