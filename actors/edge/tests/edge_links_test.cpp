// The ways to other edges: which are measured, what is published of them, and what follows from that.

#include "actors/edge/tests/edge_world_test.hpp"

#include "actors/edge/steering/instance_mover.hpp"
#include "actors/edge/steering/link_prober.hpp"
#include "actors/edge/steering/path_keeper.hpp"

#include <fmt/format.h>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;

namespace {

path_keeper_settings keeper_of_e1() {
  path_keeper_settings out;
  out.node = "e1";
  return out;
}

/// In the place of the one that there may be.
void start_prober(world& w, const link_prober_settings& settings) {
  if (const auto former = w.e1.directory->find(edge_names::link_prober("e1")))
    caf::anon_send_exit(former, caf::exit_reason::kill);
  w.simulation.run();
  w.e1.directory->add(edge_names::link_prober("e1"),
                      w.simulation.own(w.simulation.system().spawn<link_prober>(settings, *w.fast_path.counters,
                                                                                w.e1_client, w.e1.directory)));
}

ip_address rloc_of_pop(int number, int way = 0) {
  return *parse_ip(fmt::format("172.{}.{}.{}", 20 + way, number / 250, 1 + number % 250));
}

std::string name_of_pop(int number) {
  return fmt::format("a-pop-{:04}", number);
}

world world_with(std::vector<known_edge> edges_of_file) {
  return world{model::fallback::drop, 4096, {}, std::move(edges_of_file)};
}

std::vector<known_edge> pops_in_file(int count, int rlocs_of_each) {
  std::vector<known_edge> out;
  for (int n = 0; n < count; ++n) {
    auto& pop = out.emplace_back(name_of_pop(n));
    for (int way = 0; way < rlocs_of_each; ++way)
      pop.rlocs.push_back(rloc_of_pop(n, way));
    pop.further_rlocs.assign(pop.rlocs.begin() + 1, pop.rlocs.end());
  }
  return out;
}

/// Edges that have only subscribers, and names before all others.
void add_pops(world& w, int count) {
  for (int n = 0; n < count; ++n) {
    const auto eid = *parse_prefix(fmt::format("100.{}.{}.0/24", n / 250, n % 250));
    w.put(store::table::mappings, model::keys::mapping(0, eid),
          model::encode(model::eid_mapping{0, eid, name_of_pop(n), rloc_of_pop(n)}));
  }
}

std::optional<store::entry> row_of(world& w, const std::string& key) {
  return w.execute(store::get_op{store::table::links, key}).found;
}

model::link_state published(world& w, const std::string& to) {
  return model::decode<model::link_state>(row_of(w, model::keys::link("e1", to)).value().value).value();
}

std::uint64_t pings_sent(const world& w) {
  std::uint64_t sum = 0;
  for (const auto& slot : w.fast_path.counters->checks)
    sum += slot.sent.value();
  return sum;
}

} // namespace

TEST_CASE("an edge measures the ways to others, and goes past one that does not answer") {
  world w;
  w.publish_service();
  w.put(store::table::instances, "fw-2",
        model::encode(model::vnf_instance{"fw-2", "firewall", "dc2", *parse_ip("172.16.3.2")}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{
            "firewall", {{"fw-1", "dc", rloc_of_dc, 0, 0}, {"fw-2", "dc2", *parse_ip("172.16.3.2"), 0, 0}}}));
  const auto add = [&](const std::string& name, caf::actor actor) {
    w.e1.directory->add(name, w.simulation.own(std::move(actor)));
  };
  add(edge_names::path_keeper("e1"),
      w.simulation.system().spawn<path_keeper>(keeper_of_e1(), *w.fast_path.counters, w.e1_client, w.e1.directory));
  start_prober(w, {"e1"});
  w.pass(3s);
  const auto measured = w.execute(store::get_op{store::table::links, model::keys::link("e1", "dc")}).found;
  REQUIRE(measured);
  CHECK(model::decode<model::link_state>(measured->value)->delay_us == Approx{250});

  w.raise(connection);
  w.pass(100ms);
  const auto id = w.published(connection)->path;
  const auto chain = [&] {
    return model::decode<model::service_path>(
               w.execute(store::get_op{store::table::paths, model::keys::path(id)}).found->value)
        ->instances.at(0);
  };
  const auto chosen = [&] {
    std::set<std::string> out;
    for (int port = 1; port <= 8; ++port) {
      const auto tuple = "tcp 10.1.0.7:" + std::to_string(port) + " > 203.0.113.9:80";
      w.raise(tuple);
      w.pass(100ms);
      const auto path = w.published(tuple).value().path;
      const auto found = w.execute(store::get_op{store::table::paths, model::keys::path(path)}).found;
      out.insert(model::decode<model::service_path>(found->value)->instances.at(0));
    }
    return out;
  };
  const auto before = chain();
  w.fast_path.deaf_rlocs.insert(before == "fw-1" ? rloc_of_dc : *parse_ip("172.16.3.2"));
  w.pass(900ms);
  CHECK(chain() != before);

  SECTION("new flows take it again when it answers, though another prober sees that") {
    w.fast_path.deaf_rlocs = {before == "fw-1" ? *parse_ip("172.16.3.2") : rloc_of_dc};
    w.pass(2s);
    w.fast_path.deaf_rlocs.clear();
    start_prober(w, {"e1"});
    w.pass(2s);
    CHECK(chosen() == std::set<std::string>{"fw-1", "fw-2"});
  }
  SECTION("new flows go past it as well") {
    if (GENERATE(false, true)) {
      caf::anon_send_exit(w.e1.directory->find(edge_names::service_module("e1", "web")), caf::exit_reason::kill);
      w.pass(2s);
    }
    CHECK(chosen() == std::set<std::string>{chain()});
  }
  SECTION("when nobody answers it is this edge that is cut off, and nothing is moved") {
    const auto now = chain();
    w.fast_path.deaf_rlocs = {rloc_of_dc, *parse_ip("172.16.3.2")};
    w.pass(3s);
    CHECK(chain() == now);
  }
}

TEST_CASE("an edge that is cut off moves nothing, whoever is last to fall silent or first to answer again") {
  world w;
  const auto other = *parse_ip("172.16.3.2");
  link_prober_settings settings{"e1"};
  w.publish_service();
  w.raise(connection);
  if (GENERATE(false, true))
    settings.gateways = {{0, other}};
  else
    w.put(store::table::instances, "nat-1", model::encode(model::vnf_instance{"nat-1", "nat", "dc2", other}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-2", "e1", rloc_of_e1, 0, 0}}}));
  w.e1.directory->add(edge_names::path_keeper("e1"),
                      w.simulation.own(w.simulation.system().spawn<path_keeper>(keeper_of_e1(), *w.fast_path.counters,
                                                                                w.e1_client, w.e1.directory)));
  start_prober(w, settings);
  const auto is_moved = [&] {
    const auto row = w.execute(store::get_op{store::table::paths, model::keys::path(w.published(connection)->path)});
    return model::decode<model::service_path>(row.found->value)->instances.at(0) != "fw-1";
  };
  const auto silence = [&](std::set<ip_address> of, std::chrono::milliseconds span) {
    w.fast_path.deaf_rlocs = std::move(of);
    w.pass(span);
  };
  silence({}, 2s);
  silence({rloc_of_dc}, settings.period);
  silence({rloc_of_dc, other}, 5s);
  silence({rloc_of_dc}, 2 * settings.period);
  silence({}, 2s);
  CHECK_FALSE(is_moved());
  silence({rloc_of_dc}, 1s);
  CHECK(is_moved());
}

TEST_CASE("pings that a busy switch sends all at once are not missed while they are under way") {
  world w;
  w.publish_service();
  w.raise(connection);
  w.put(store::table::instances, "nat-1", model::encode(model::vnf_instance{"nat-1", "nat", "near", rloc_of_pop(1)}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-2", "e1", rloc_of_e1, 0, 0}}}));
  w.e1.directory->add(edge_names::path_keeper("e1"),
                      w.simulation.own(w.simulation.system().spawn<path_keeper>(keeper_of_e1(), *w.fast_path.counters,
                                                                                w.e1_client, w.e1.directory)));
  start_prober(w, {"e1"});
  w.pass(2s);
  const auto path = model::keys::path(w.published(connection)->path);
  const auto version = [&] { return w.execute(store::get_op{store::table::paths, path}).found->version; };
  const auto before = version();
  w.fast_path.is_busy = true;
  w.pass(1s);
  w.fast_path.is_busy = false;
  w.fast_path.deaf_rlocs = {rloc_of_dc};
  w.pass(100ms);
  const bool is_gone = GENERATE(false, true);
  if (!is_gone)
    w.fast_path.deaf_rlocs.clear();
  w.pass(1s);
  CHECK((version() != before) == is_gone);
}

TEST_CASE("what a lease took with it is published again, also when the controller that held it is gone") {
  world w;
  w.publish_service();
  start_prober(w, {"e1", 77});
  w.pass(3s);
  w.simulation.network().partition({{"e1"}, {"s1"}});
  caf::anon_send_exit(w.e1.directory->find(edge_names::controller("e1")), caf::exit_reason::kill);
  w.pass(30s);
  w.simulation.network().heal();
  w.pass(10s);
  CHECK(w.execute(store::get_op{store::table::links, model::keys::link("e1", "dc")}).found);
}

TEST_CASE("an edge with another RLOC is sent to there while the first does not answer") {
  const auto other = *parse_ip("172.17.3.2");
  auto w = world_with({{.name = "dc", .rlocs = {rloc_of_dc, other}, .further_rlocs = {other}}});
  w.put(store::table::instances, "fw-1", model::encode(model::vnf_instance{"fw-1", "firewall", "dc", rloc_of_dc}));
  link_prober_settings settings{"e1"};
  settings.underlays = {0, 9};
  start_prober(w, settings);
  const auto& detours = w.fast_path.detours;
  w.pass(2s);
  CHECK(detours.empty());
  w.fast_path.deaf_rlocs = {rloc_of_dc};
  w.pass(1s);
  CHECK(detours == std::vector{dataplane::detour{rloc_of_dc, other, 0}});
  w.fast_path.deaf_rlocs.clear();
  w.pass(2s);
  CHECK(detours.size() == 1); // not back at its first sign of life
  w.pass(2s);
  CHECK(detours.empty());

  w.fast_path.deaf_rlocs = {rloc_of_dc};
  w.pass(1s);
  start_prober(w, settings);
  for (int i = 0; i < 20; ++i) { // a new prober leaves a detour that is needed
    w.pass(100ms);
    CHECK(detours.size() == 1);
  }
  w.fast_path.deaf_rlocs.clear();
  start_prober(w, settings);
  w.pass(2s);
  CHECK(detours.empty()); // and ends one that is not

  w.fast_path.deaf_rlocs = {rloc_of_dc};
  w.pass(1s);
  CHECK(detours.size() == 1);
  (void)w.execute(store::erase_op{store::table::instances, "fw-1", {}});
  CHECK(detours.empty()); // nor is an edge that comes back sent to by a detour of its former life
}

TEST_CASE("an edge asks for an instance of its own to move when another edge's flows cross it, but not an operator's") {
  world w;
  const bool is_scaled = GENERATE(true, false);
  model::vnf_instance row{"fw-1", "firewall", "e1", rloc_of_e1};
  row.is_scaled = is_scaled;
  w.put(store::table::instances, "fw-1", model::encode(row));
  w.put(store::table::paths, model::keys::path(0x10), model::encode(model::service_path{0x10, "web", {"fw-1"}}));
  const bool is_its_turn = GENERATE(true, false); // one of a class at a time
  const bool is_last_elsewhere = GENERATE(false, true);
  model::vnf_instance other{"fw-2", "firewall", is_last_elsewhere ? "dc" : "e2", {}};
  other.next_node = is_its_turn ? "" : "e3";
  w.put(store::table::instances, "fw-2", model::encode(other));
  w.put(store::table::mappings, model::keys::mapping(0, *parse_prefix("203.0.113.0/24")),
        model::encode(model::eid_mapping{0, *parse_prefix("203.0.113.0/24"), "dc", rloc_of_dc}));
  w.put(store::table::links, model::keys::link("e1", "dc"), model::encode(model::link_state{"e1", "dc", 5000, 0}));
  for (std::uint16_t port = 1; port <= 40; ++port) {
    const auto tuple = *parse_five_tuple("tcp 10.9.0.7:" + std::to_string(port) + " > 203.0.113.9:80");
    w.put(store::table::flows, model::keys::flow(0, tuple),
          model::encode(model::flow_record{"web", "dc", 0x10, tuple, 0}));
  }
  w.e1.directory->add(edge_names::instance_mover("e1"), w.simulation.own(w.simulation.system().spawn<instance_mover>(
                                                            instance_mover_settings{"e1"}, w.e1_client, w.cache())));
  w.pass(60s);
  const auto version = w.execute(store::get_op{store::table::instances, "fw-1"}).found->version;
  const auto asked = w.execute(store::get_op{store::table::catalogue, "move/e1/fw-1"}).found;
  CHECK((asked ? asked->value : "") ==
        (is_scaled && is_its_turn && !is_last_elsewhere ? std::to_string(version) + " dc" : ""));
}

TEST_CASE("among hundreds of edges few are pinged, and fewer are published") {
  world w;
  w.publish_service();
  add_pops(w, 300);
  start_prober(w, {"e1"});
  w.pass(3s);
  const auto before = pings_sent(w);
  w.pass(1s);
  CHECK(pings_sent(w) - before == 5 * (1 + link_targets::least_landmarks));
  CHECK(row_of(w, "e1/dc"));
  CHECK(row_of(w, "e1/" + name_of_pop(7)));
  CHECK_FALSE(row_of(w, "e1/" + name_of_pop(8)));

  const auto all = *parse_prefix("0.0.0.0/0");
  w.put(store::table::mappings, model::keys::mapping(0, all),
        model::encode(model::eid_mapping{0, all, name_of_pop(299), rloc_of_pop(299)}));
  w.pass(3s);
  CHECK(row_of(w, "e1/" + name_of_pop(299)));
  CHECK_FALSE(row_of(w, "e1/" + name_of_pop(7)));
}

TEST_CASE("each of a thousand edges with four ways is sent to by one that answers, and they are not pinged at once") {
  constexpr int pops = 1000;
  auto w = world_with(pops_in_file(pops, 2));
  w.publish_service();
  add_pops(w, pops);
  link_prober_settings settings{"e1"};
  settings.underlays = {0, 9};
  start_prober(w, settings);
  w.pass(2s);
  CHECK_FALSE(row_of(w, "e1/" + name_of_pop(pops - 1)));
  const auto most_at_once = [&] {
    std::uint64_t most = 0;
    for (auto left = settings.period; left > 0ms; left -= 1ms) {
      const auto before = pings_sent(w);
      w.pass(1ms);
      most = std::max(most, pings_sent(w) - before);
    }
    return most;
  };
  (void)most_at_once(); // in long strides of the clock it has fallen behind
  const auto began = pings_sent(w);
  CHECK(most_at_once() < 100);
  CHECK(pings_sent(w) - began == 4 * pops + 2);

  w.fast_path.deaf_rlocs = {rloc_of_pop(pops - 1)};
  w.pass(1s);
  CHECK(w.fast_path.detours == std::vector{dataplane::detour{rloc_of_pop(pops - 1), rloc_of_pop(pops - 1, 1), 0}});
}

TEST_CASE("of more ways than there is room for, those to instances are measured") {
  auto w = world_with(pops_in_file(260, 4));
  add_pops(w, 260);
  link_prober_settings settings{"e1"};
  settings.underlays = {0, 7, 8, 9};
  start_prober(w, settings);
  w.pass(1s);
  w.publish_service();
  w.pass(2s);
  CHECK(row_of(w, "e1/dc"));
}

TEST_CASE("what an edge measures is for all others while it has instances") {
  world w;
  w.publish_service();
  start_prober(w, {"e1"});
  w.pass(3s);
  CHECK_FALSE(row_of(w, "@e1/dc"));
  w.put(store::table::instances, "fw-2", model::encode(model::vnf_instance{"fw-2", "firewall", "e1", rloc_of_e1}));
  w.pass(2s);
  CHECK(row_of(w, "@e1/dc"));
  const std::string gone = GENERATE("fw-1", "fw-2");
  (void)w.execute(store::erase_op{store::table::instances, gone, {}});
  if (GENERATE(false, true)) { // longer than it tries to erase a row, and not as long as the lease
    w.simulation.network().partition({{"e1"}, {"s1"}});
    w.pass(7s);
    w.simulation.network().heal();
  }
  w.pass(4s);
  CHECK(row_of(w, "e1/dc").has_value() == (gone == "fw-2"));
  CHECK_FALSE(row_of(w, "@e1/dc"));
}

TEST_CASE("of many changes the greatest are published first, and a loss that is over leaves no trace") {
  world w;
  w.publish_service();
  add_pops(w, 8);
  link_prober_settings settings{"e1"};
  settings.most_changes = 1;
  start_prober(w, settings);
  w.pass(3100ms);
  w.fast_path.deaf_rlocs = {rloc_of_dc, rloc_of_pop(0), rloc_of_pop(1)};
  w.pass(settings.period);
  w.fast_path.deaf_rlocs = {rloc_of_pop(1)};
  w.pass(settings.period);
  w.fast_path.deaf_rlocs.clear();
  w.pass(600ms);
  CHECK(published(w, name_of_pop(1)).loss > 0);
  CHECK(published(w, name_of_pop(0)).loss == 0);
  CHECK(published(w, "dc").loss == 0);
  w.pass(2s);
  CHECK(published(w, "dc").loss > 0);
  w.pass(40s);
  for (const auto& to : {name_of_pop(0), name_of_pop(1), std::string{"dc"}})
    CHECK(published(w, to).loss == 0);
}

namespace {

/// Edges with an instance each, the later the farther; the prober has published them.
struct world_of_pops : world {
  /// @param alive_of_ten the others never answer.
  explicit world_of_pops(int count, int alive_of_ten = 10) : pops{count} {
    for (int n = 0; n < pops; ++n) {
      const auto name = "fw-" + name_of_pop(n);
      put(store::table::instances, name,
          model::encode(model::vnf_instance{name, "firewall", name_of_pop(n), rloc_of_pop(n)}));
      fast_path.delays[rloc_of_pop(n)] = 1ms + n * 10us;
      if (n % 10 >= alive_of_ten)
        fast_path.deaf_rlocs.insert(rloc_of_pop(n));
    }
    e1.directory->add(edge_names::path_keeper("e1"),
                      simulation.own(simulation.system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
                        self->set_default_handler(caf::drop);
                        return {[this](const edges_unreachable& news) {
                          silent = news.edges;
                          ever_silent.insert_range(silent);
                        }};
                      })));
    start_prober(*this, {"e1"});
    pass(3s);
  }

  /// By number of the edge.
  std::map<int, double> published_us() {
    std::map<int, double> out;
    for (int n = 0; n < pops; ++n)
      if (row_of(*this, model::keys::link("e1", name_of_pop(n))))
        out[n] = ::published(*this, name_of_pop(n)).delay_us;
    return out;
  }

  double pings_a_period() {
    const auto before = pings_sent(*this);
    pass(1s);
    return static_cast<double>(pings_sent(*this) - before) / 5;
  }

  /// Has the switch program a path through that edge, or leads the path there.
  void lead_path_through(int number) {
    const model::service_path path{0x10, "web", {"fw-" + name_of_pop(number)}};
    put(store::table::paths, model::keys::path(path.id), model::encode(path));
    dataplane::packet_in miss;
    miss.reason = dataplane::packet_in_reason::path_miss;
    miss.spi = path.id;
    miss.hold = ++last_hold;
    tell(miss);
  }

  const int pops;
  /// As the prober has said.
  std::set<std::string> silent, ever_silent;
};

} // namespace

TEST_CASE("of hundreds of edges with instances few are pinged at a time, and beacons and the nearest are published") {
  const int pops = GENERATE(64, 512, 1000);
  world_of_pops w{pops};
  CHECK(w.pings_a_period() == witnesses + (pops > 64 ? 2 : 1));
  const auto rows = w.published_us();
  CHECK(rows.size() == 64);
  for (int n = 0; n < 48; ++n)
    CHECK(rows.contains(n));
}

TEST_CASE("an edge that comes much nearer, or stays when a near one goes, is published in another's place") {
  world_of_pops w{200};
  const auto before = w.published_us();
  int first_left_out = 0, last_left_out = 199;
  while (before.contains(first_left_out))
    ++first_left_out;
  while (before.contains(last_left_out))
    --last_left_out;
  w.fast_path.delays[rloc_of_pop(first_left_out)] -= 150us;
  w.pass(120s);
  CHECK(w.published_us() == before); // or those that are about as far would take turns

  w.fast_path.delays[rloc_of_pop(last_left_out)] = 100us;
  w.pass(60s); // two turns
  CHECK(w.published_us().contains(last_left_out));
  CHECK(w.published_us().size() == before.size());

  (void)w.execute(store::erase_op{store::table::instances, "fw-" + name_of_pop(last_left_out), {}});
  w.pass(3s);
  CHECK(w.published_us().contains(first_left_out));
  CHECK(w.published_us().size() == before.size());
}

TEST_CASE("the more edges have instances, the fewer changes each one publishes") {
  world_of_pops w{512};
  const auto before = w.published_us();
  for (auto& [rloc, delay] : w.fast_path.delays)
    delay *= 3;
  w.pass(20s);
  const auto is_changed = [&](const auto& row) {
    return !before.contains(row.first) || row.second != before.at(row.first);
  };
  const auto changes = std::ranges::count_if(w.published_us(), is_changed);
  CHECK(changes >= 5);
  CHECK(changes <= 4 + 20 * 4 * 64 / 512);
}

TEST_CASE("among hundreds of edges, one that a path leads through is missed as soon as among few") {
  world_of_pops w{200};
  const auto unused = w.pings_a_period();
  w.lead_path_through(150);
  CHECK(w.pings_a_period() == unused + 1);
  w.lead_path_through(151);
  CHECK(w.pings_a_period() == unused + 1);
  if (GENERATE(false, true)) {
    start_prober(w, {"e1"});
    w.pass(3s);
  }
  w.fast_path.deaf_rlocs = {rloc_of_pop(151)};
  w.pass(800ms);
  CHECK(w.silent == std::set{name_of_pop(151)});

  w.fast_path.deaf_rlocs.clear();
  (void)w.execute(store::erase_op{store::table::paths, model::keys::path(0x10), {}});
  w.pass(5s);
  CHECK(w.pings_a_period() == unused);
}

TEST_CASE("an unused edge is missed after its turn, and found again at once") {
  world_of_pops w{200};
  w.fast_path.deaf_rlocs = {rloc_of_pop(150)};
  w.pass(30s);
  CHECK(w.silent == std::set{name_of_pop(150)});
  w.fast_path.deaf_rlocs.clear();
  w.pass(400ms);
  CHECK(w.silent.empty());
}

TEST_CASE("an edge that has come back since its turn is not silent for a path that comes to lead through it") {
  world_of_pops w{200, 5};
  const auto back = name_of_pop(197);
  REQUIRE(w.silent.contains(back));
  w.fast_path.deaf_rlocs.erase(rloc_of_pop(197));
  w.lead_path_through(197);
  CHECK_FALSE(w.silent.contains(back));
  w.fast_path.deaf_rlocs.clear();
  w.pass(1s);
  CHECK(w.silent.empty());
}

TEST_CASE("edges that never answer are known, cost one ping a period, and hide nothing of the others") {
  world_of_pops w{1000, 1};
  CHECK(w.silent.size() == 900);
  CHECK(w.pings_a_period() == witnesses + 3);
  w.lead_path_through(500);
  w.fast_path.deaf_rlocs.insert(rloc_of_pop(500));
  w.pass(800ms);
  CHECK(w.silent.contains(name_of_pop(500)));
  w.lead_path_through(510);
  w.fast_path.deaf_rlocs.erase(rloc_of_pop(500));
  w.pass(400ms);
  CHECK(w.silent.size() == 900);
}

TEST_CASE("an edge that is cut off from hundreds blames none, then or afterwards, and does not ping them all") {
  world_of_pops w{200};
  w.lead_path_through(150);
  for (int n = 0; n < w.pops; ++n)
    w.fast_path.deaf_rlocs.insert(rloc_of_pop(n));
  w.pass(30s);
  CHECK(w.pings_a_period() <= witnesses + 1 + 2 * link_prober_settings{}.failures);
  w.fast_path.deaf_rlocs.clear();
  w.pass(30s);
  CHECK(w.ever_silent.empty());
}

TEST_CASE("an edge is not cut off when all that it pings in every period fail together, and one other answers") {
  world_of_pops w{40};
  w.lead_path_through(30);
  for (int n = 1; n < w.pops; ++n)
    w.fast_path.deaf_rlocs.insert(rloc_of_pop(n));
  w.pass(20s);
  CHECK(w.silent.size() == 39);
}
