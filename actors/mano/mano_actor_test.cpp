#include "actors/mano/mano_world_test.hpp"

#include <caf/send.hpp>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;

namespace {

mano_settings two_firewalls() {
  mano_settings out;
  out.classes.emplace_back().name = "firewall";
  out.services = {{"web", 0, 100, {{}}, {"firewall"}, {}, {}}};
  out.instances = {{"fw-1", "firewall", "dc1", mano_world::rloc_of(1)},
                   {"fw-2", "firewall", "dc2", mano_world::rloc_of(2)}};
  out.nodes = {{"dc1", mano_world::rloc_of(1)}, {"dc2", mano_world::rloc_of(2)}};
  return out;
}
mano_settings two_optimisers() {
  auto out = two_firewalls();
  out.classes[0].stateful = false;
  return out;
}

using names = std::vector<std::string>;

} // namespace

TEST_CASE("of several MANOs one acts, and another one takes over when it dies") {
  mano_world world;
  const auto a = world.add_mano("a", two_firewalls());
  world.pass(1s);
  const auto b = world.add_mano("b", two_firewalls());
  world.pass(1s);
  CHECK(world.said(a, "is_active") == "true");
  CHECK(world.said(a, "ready") == "true");
  CHECK(world.said(b, "is_active") == "false");
  CHECK(world.said(b, "active") == "a");
  CHECK(world.said(b, "ready") == "true");
  CHECK(world.edges.at("dc1").driver->running == std::set<std::string>{"fw-1"});

  caf::anon_send_exit(a, caf::exit_reason::kill);
  world.pass(1s);
  CHECK(world.said(b, "is_active") == "false"); // the lease of the dead one lives
  world.pass(3s);
  CHECK(world.said(b, "is_active") == "true");
  CHECK(world.said(b, "instances") == "2 of 2");
}

TEST_CASE("a MANO that is cut off from the store stops before another one begins") {
  mano_world world;
  const auto a = world.add_mano("a", two_firewalls());
  world.pass(1s);
  const auto b = world.add_mano("b", two_firewalls());
  world.pass(1s);
  REQUIRE(world.said(a, "is_active") == "true");
  world.simulation.network().partition({{"a"}, {"s1"}});
  bool never_two = true;
  for (int i = 0; i < 80; ++i) {
    world.pass(100ms);
    never_two &= !(world.said(a, "is_active") == "true" && world.said(b, "is_active") == "true");
  }
  CHECK(never_two);
  CHECK(world.said(b, "is_active") == "true");
  world.simulation.network().heal();
  world.pass(5s);
  CHECK(world.said(a, "is_active") == "false");
  CHECK(world.said(a, "active") == "b");
}

TEST_CASE("the cluster file is the first version, and the store the truth from then on") {
  mano_world world;
  const auto settings = two_firewalls();
  const auto a = world.add_mano("a", settings);
  world.pass(3s);
  CHECK(world.said(a, "ready") == "true");
  const auto key = model::keys::service("web");
  REQUIRE_FALSE(world.descriptor(key).empty());
  world.describe(key, "");
  caf::anon_send_exit(a, caf::exit_reason::kill);
  const auto b = world.add_mano("b", settings);
  world.pass(6s);
  CHECK(world.said(b, "is_active") == "true");
  CHECK(world.descriptor(key).empty());
}

TEST_CASE("a first catalogue is written whose classes are more than one batch holds") {
  mano_world world;
  auto settings = two_firewalls();
  for (int i = 0; i < 64; ++i) {
    auto with_many_rules = settings.classes.front();
    with_many_rules.name = "class-" + std::to_string(i);
    with_many_rules.setup.assign(8, std::string(store::limits::batch_bytes / 256, 'x'));
    settings.classes.push_back(std::move(with_many_rules));
  }
  const auto mano = world.add_mano("a", settings);
  world.pass(3s);
  CHECK(world.said(mano, "ready") == "true");
  CHECK(world.said(mano, "classes") == std::to_string(settings.classes.size()));
}

TEST_CASE("an instance of a stateless class is drained: no new flows, and its paths go round it") {
  mano_world world;
  (void)world.add_mano("a", two_optimisers());
  world.pass(4s);
  REQUIRE(world.candidates("firewall") == names{"fw-1", "fw-2"});
  world.put_path(0x10, {"fw-1"});
  world.put_path(0x12, {"fw-2"});
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::draining; });
  world.pass(2s);
  CHECK(world.candidates("firewall") == names{"fw-2"});
  CHECK(world.path(0x10) == names{"fw-2"});
  world.pass(3s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::drained);
  CHECK(world.edges.at("dc1").driver->running.contains("fw-1"));
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::running; });
  world.pass(2s);
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
}

TEST_CASE("the last instance of a stateless class is drained when its last flow has ended, though paths have it") {
  mano_world world;
  auto settings = two_optimisers();
  settings.instances.pop_back();
  (void)world.add_mano("a", settings);
  world.pass(4s);
  auto& flows = world.edges.at("dc1").fast_path.counters->ports[9].flows_now;
  flows.set(1);
  world.put_path(0x10, {"fw-1"});
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::draining; });
  world.pass(60s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::draining);
  flows.set(0);
  world.pass(5s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::drained);
}

TEST_CASE("an instance of a stateful class is drained when its last flow has ended") {
  mano_world world;
  (void)world.add_mano("a", two_firewalls());
  world.pass(4s);
  world.put_path(0x10, {"fw-1"});
  auto& counters = world.edges.at("dc1").fast_path.counters->ports;
  counters[9].flows_now.set(1); // the second of the ports an edge gives away is the first instance's way out
  world.pass(2s);
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::draining; });
  world.pass(10s);
  CHECK(world.path(0x10) == names{"fw-1"});
  CHECK(world.instance("fw-1").phase == model::instance_phase::draining);
  counters[9].flows_now.set(0);
  world.pass(4s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::drained);
}

// Found by scripts/sim-edges: an edge's restart ended the silent connections of a NAT that was to go.
TEST_CASE("an instance whose flows are silent is not drained because its edge has yet to count them") {
  mano_world world;
  (void)world.add_mano("a", two_firewalls());
  world.pass(4s);
  auto& edge = world.edges.at("dc1");
  auto& counters = *edge.fast_path.counters;
  counters.ports[9].flows_now.set(1);
  world.pass(2s);
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::draining; });
  world.pass(10s);
  SECTION("its monitor is new") {
    caf::anon_send_exit(edge.at.directory->find(edge_names::vnf_monitor("dc1", "fw-1")), caf::exit_reason::kill);
  }
  SECTION("they wait for their paths") {
    counters.ports[9].flows_now.set(0);
    counters.flows_waiting_on_paths.set(1);
  }
  world.pass(10s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::draining);
  counters.ports[9].flows_now.set(0);
  counters.flows_waiting_on_paths.set(0);
  world.pass(4s);
  CHECK(world.instance("fw-1").phase == model::instance_phase::drained);
}

TEST_CASE("an instance ends after its class's drain_timeout, whatever still crosses it") {
  mano_world world;
  auto wanted = two_firewalls();
  wanted.classes.at(0).drain_timeout = 20s;
  (void)world.add_mano("a", wanted);
  world.pass(30s);
  auto& way_out = world.edges.at("dc1").fast_path.counters->ports[9];
  way_out.flows_now.set(1);
  world.pass(2s);
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::ending; });
  const auto pass_busily = [&](int seconds) {
    for (int i = 0; i < 4 * seconds; ++i) {
      way_out.rx_packets.add();
      world.pass(250ms);
    }
  };
  pass_busily(19);
  CHECK(world.instance("fw-1").phase == model::instance_phase::ending);
  pass_busily(3);
  CHECK(world.edges.at("dc1").driver->running.empty());
}

TEST_CASE("a MANO that takes over is ready while an instance waits for its last flow to end") {
  mano_world world;
  const auto a = world.add_mano("a", two_firewalls());
  world.pass(4s);
  const auto b = world.add_mano("b", two_firewalls());
  world.edges.at("dc1").fast_path.counters->ports[9].flows_now.set(1);
  world.pass(2s);
  world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::ending; });
  caf::anon_send_exit(a, caf::exit_reason::kill);
  world.pass(10s);
  REQUIRE(world.said(b, "is_active") == "true");
  REQUIRE(world.instance("fw-1").phase == model::instance_phase::ending);
  CHECK(world.said(b, "ready") == "true");
}

TEST_CASE("an instance moves with its state; its old place sends on and ends when it is quiet") {
  mano_world world;
  auto settings = two_firewalls();
  settings.classes[0].transfer = {"take", "give"};
  (void)world.add_mano("a", settings);
  world.pass(4s);
  auto &dc1 = world.edges.at("dc1"), &dc2 = world.edges.at("dc2");
  dc1.driver->states["fw-1"] = "connections";
  world.put_path(0x10, {"fw-1"});
  world.miss_path("dc1", 0x10);
  world.miss_path("dc2", 0x10);
  world.pass(1s);
  dc1.fast_path.orders.clear();
  dc2.fast_path.orders.clear();

  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(700ms);
  CHECK(world.instance("fw-1").node == "dc2");
  CHECK(world.instance("fw-1").rloc == mano_world::rloc_of(2));
  CHECK(dc2.driver->states["fw-1"] == "connections");
  CHECK(dc1.driver->running.contains("fw-1"));
  REQUIRE_FALSE(dc1.fast_path.all<dataplane::set_path>().empty());
  CHECK(dc1.fast_path.all<dataplane::set_path>().back().path.hops[0].has_moved_away());
  REQUIRE_FALSE(dc2.fast_path.all<dataplane::set_path>().empty());
  for (const auto& order : dc2.fast_path.all<dataplane::set_path>())
    CHECK(order.path.hops[0].local); // from the first moment on
  CHECK(dc1.fast_path.all<dataplane::remove_port>().empty());

  world.pass(5s);
  CHECK_FALSE(dc1.driver->running.contains("fw-1"));
  CHECK(dc1.fast_path.all<dataplane::remove_port>().size() == 2);
  CHECK_FALSE(dc1.fast_path.all<dataplane::set_path>().back().path.hops[0].has_moved_away());
  CHECK(world.instance("fw-1").former_nodes.empty());
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
}

TEST_CASE("an instance moves away from an edge that is gone, whichever MANO is asked") {
  mano_world world;
  auto settings = GENERATE(two_firewalls(), two_optimisers());
  if (GENERATE(false, true))
    settings.classes[0].transfer = {"take", "give"};
  const auto first = world.add_mano("a", settings);
  world.pass(4s);
  (void)world.add_mano("b", settings);
  world.simulation.network().partition({{"dc1"}, {"a", "b", "s1", "dc2"}});
  if (GENERATE(false, true))
    caf::anon_send_exit(first, caf::exit_reason::kill);
  world.pass(10s);
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(60s);
  CHECK(world.instance("fw-1").node == "dc2");
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
  world.simulation.network().heal();
  world.pass(20s);
  CHECK_FALSE(world.edges.at("dc1").driver->running.contains("fw-1"));
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
}

TEST_CASE("an instance does not move without its state while its edge may still have that") {
  mano_world world;
  auto settings = two_firewalls();
  settings.classes[0].transfer = {"take", "give"};
  (void)world.add_mano("a", settings);
  world.pass(4s);
  world.edges.at("dc1").driver->states["fw-1"] = "connections";
  // It reports, and only the MANO does not reach it; or it is silent for a short time.
  const bool reports = GENERATE(true, false);
  world.simulation.network().partition({{"dc1"}, reports ? names{"a"} : names{"a", "s1"}});
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(reports ? 120s : 30s);
  REQUIRE(world.instance("fw-1").node == "dc1");
  world.simulation.network().heal();
  world.pass(20s);
  CHECK(world.edges.at("dc2").driver->states["fw-1"] == "connections");
}

TEST_CASE("an instance its monitor calls dead is made anew") {
  mano_world world;
  const auto a = world.add_mano("a", two_firewalls());
  world.pass(4s);
  auto& driver = *world.edges.at("dc1").driver;
  driver.dead.insert("fw-1");
  world.pass(2s);
  driver.dead.clear();
  driver.running.erase("fw-1");
  world.pass(6s);
  CHECK(driver.running.contains("fw-1"));
  CHECK(world.said(a, "ready") == "true");
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
}

TEST_CASE("of many paths those that no flow is on are ended after a second look") {
  mano_world world;
  auto settings = two_firewalls();
  settings.paths = {.paths_kept = 2, .pause = 10s};
  (void)world.add_mano("a", settings);
  world.pass(5s);
  for (const model::path_id id : {10, 20, 30, 40})
    world.put_path(id, {"fw-1"});
  const auto tuple = *parse_five_tuple("tcp 10.1.0.7:51514 > 203.0.113.9:80");
  const model::flow_record flow{"web", "e1", 30, tuple, 0};
  REQUIRE(world.execute(store::put_op{store::table::flows, model::keys::flow(0, tuple), model::encode(flow), 0}).ok());
  world.pass(5s);
  CHECK(world.path(10) == names{"fw-1"});
  world.put_path(20, {"fw-2"}); // somebody has use for it
  world.pass(10s);
  CHECK(world.path(10).empty());
  CHECK(world.path(20) == names{"fw-2"});
  CHECK(world.path(30) == names{"fw-1"});
  CHECK(world.path(40).empty());
}

TEST_CASE("paths that no flow is on do not keep the VLANs of a crowded function that rewrites") {
  mano_world world;
  auto settings = two_firewalls();
  settings.paths.pause = 10s;
  settings.classes[0].rewrites = GENERATE(false, true);
  (void)world.add_mano("a", settings);
  world.pass(5s);
  world.put_path(1000, {"fw-2"});
  for (model::path_id id = 2; id <= dataplane::max_path_vlan; id += 2)
    world.put_path(id, {"fw-1"});
  world.pass(15s);
  CHECK(world.path(2).empty() == settings.classes[0].rewrites);
  CHECK(world.path(1000) == names{"fw-2"});
}

TEST_CASE("a path that was given up goes, however few there are") {
  mano_world world;
  auto settings = two_firewalls();
  settings.paths.pause = 10s;
  settings.classes[0].rewrites = true;
  (void)world.add_mano("a", settings);
  world.pass(5s);
  world.put_path(2, {std::string{given_up}});
  world.put_path(4, {"fw-1"});
  world.pass(15s);
  CHECK(world.path(2).empty());
  CHECK(world.path(4) == names{"fw-1"});
}

TEST_CASE("a class is scaled out when its edges ask for it, and in after it") {
  mano_world world;
  auto settings = two_firewalls();
  settings.instances.clear();
  settings.classes[0].capacity = 100;
  settings.classes[0].scale = {1, 3, 50};
  (void)world.add_mano("a", settings);
  world.pass(5s);
  REQUIRE(world.candidates("firewall") == names{"firewall-1"});
  CHECK(world.instance("firewall-1").node == "dc1");
  auto& flows = world.edges.at("dc1").fast_path.counters->ports[9].flows_now;
  flows.set(90);
  world.pass(7s);
  CHECK(world.candidates("firewall") == names{"firewall-1", "firewall-2"});
  CHECK(world.instance("firewall-2").node == "dc2");
  flows.set(0);
  world.pass(25s);
  CHECK(world.candidates("firewall").size() == 1);
  CHECK(world.edges.at("dc1").driver->running.size() + world.edges.at("dc2").driver->running.size() == 1);
}

TEST_CASE("a path follows the instance that it was led to when that moves") {
  mano_world world{{"dc1", "dc2", "dc3"}};
  const auto put_firewall = [&](const std::string& name, const std::string& node, std::size_t number) {
    const model::vnf_instance row{name, "firewall", node, mano_world::rloc_of(number)};
    REQUIRE(world.execute(store::put_op{store::table::instances, name, model::encode(row), 0}).ok());
    world.pass(100ms);
  };
  put_firewall("fw-1", "dc2", 2);
  put_firewall("fw-2", "dc2", 2);
  world.put_path(2, {"fw-1"});
  world.miss_path("dc1", 2);
  world.pass(100ms);
  world.put_path(2, {"fw-2"});
  world.pass(100ms);
  put_firewall("fw-2", "dc3", 3);
  const auto orders = world.edges.at("dc1").fast_path.all<dataplane::set_path>();
  REQUIRE(orders.size() == 2);
  CHECK(orders.back().path.hops.at(0).rloc == mano_world::rloc_of(3));
}

TEST_CASE("paths are repaired across a class that no service has") {
  mano_world world;
  auto settings = two_firewalls();
  settings.services.clear();
  (void)world.add_mano("a", settings);
  world.pass(5s);
  world.put_path(2, {"fw-1"});
  world.edges.at("dc1").driver->dead = {"fw-1"};
  world.pass(1s);
  CHECK(world.path(2) == names{"fw-2"});
}

TEST_CASE("instances of a new recipe replace the old ones, one after the other") {
  mano_world world;
  (void)world.add_mano("a", two_firewalls());
  world.pass(4s);
  auto changed = two_firewalls().classes[0];
  changed.setup = {"nft flush ruleset"};
  world.describe(model::keys::vnf_class("firewall"), model::encode(changed));
  bool always_one = true;
  for (int i = 0; i < 40; ++i) {
    world.pass(500ms);
    always_one &= !world.candidates("firewall").empty();
  }
  CHECK(always_one);
  CHECK(world.instance("fw-1").recipe == model::recipe_of(changed));
  CHECK(world.instance("fw-2").recipe == model::recipe_of(changed));
  CHECK(world.candidates("firewall") == names{"fw-1", "fw-2"});
}

TEST_CASE("two edges whose instances fail together do not pass a path back and forth as fast as they can") {
  mano_world world{{"dc1", "dc2"}, true};
  mano_settings settings;
  settings.classes.emplace_back().name = "firewall";
  settings.instances = {{"fw-1", "firewall", "dc1", mano_world::rloc_of(1)},
                        {"fw-2", "firewall", "dc2", mano_world::rloc_of(2)}};
  (void)world.add_mano("a", settings);
  world.pass(5s);
  world.put_path(0x10, {"fw-1"});
  const auto digest = world.execute(store::get_op{store::table::digests, "firewall"}).found.value().value;
  world.simulation.network().set_faults([](const auto&) { return runtime::frame_verdict{.delay = 10ms}; });
  for (auto& [name, edge] : world.edges)
    edge.fast_path.deaf = {8};
  for (int i = 0; i < 20; ++i) { // the digest is two seconds behind
    (void)world.execute(store::put_op{store::table::digests, "firewall", digest, 0});
    world.pass(90ms);
  }
  for (const auto& [name, edge] : world.edges) {
    const auto changes = std::stoi(world.said(edge.at.directory->find(edge_names::path_keeper(name)), "repaired"));
    CHECK(changes >= 1);
    CHECK(changes <= 9);
  }
  world.edges.at("dc2").fast_path.deaf.clear();
  world.pass(5s);
  CHECK(world.path(0x10) == std::vector<std::string>{"fw-2"});
}

TEST_CASE("an instance that waits to be replaced takes flows again when the other one of its class ends or is away") {
  mano_world world;
  auto settings = two_firewalls();
  settings.classes[0].driver = "static"; // so it has no successors
  (void)world.add_mano("a", settings);
  for (auto& [name, edge] : world.edges)
    edge.fast_path.counters->ports[9].flows_now.set(1);
  world.pass(8s);
  auto changed = settings.classes[0];
  changed.setup = {"nft flush ruleset"};
  world.describe(model::keys::vnf_class("firewall"), model::encode(changed));
  world.pass(5s);
  const auto serving = world.candidates("firewall");
  REQUIRE(serving.size() == 1);
  SECTION("it ends") {
    world.edit(serving[0], [](auto& row) { row.phase = model::instance_phase::ending; });
    world.pass(5s);
  }
  SECTION("its node is away") {
    world.simulation.network().partition({{world.instance(serving[0]).node}, {"a", "s1"}});
    world.pass(20s);
  }
  CHECK(world.candidates("firewall") == names{serving[0] == "fw-1" ? "fw-2" : "fw-1"});
}

TEST_CASE("paths leave an instance that should be at an edge and is not") {
  mano_world world;
  auto settings = two_optimisers();
  settings.instances.pop_back();
  (void)world.add_mano("a", settings);
  world.pass(4s);
  // As a reboot of dc2 leaves it: a row, and no function. Nobody makes one that is to end.
  model::vnf_instance lost{"fw-2", "firewall", "dc2", mano_world::rloc_of(2)};
  lost.phase = model::instance_phase::ending;
  world.put_path(0x10, {"fw-2"});
  REQUIRE(world.execute(store::put_op{store::table::instances, "fw-2", model::encode(lost), 0}).ok());
  world.pass(10s);
  CHECK(world.path(0x10) == names{"fw-1"});
  CHECK(world.instance("fw-2").name.empty());
}

TEST_CASE("an instance that waits for its flows is not taken for quiet when its edge loses its lease") {
  mano_world world;
  (void)world.add_mano("a", two_firewalls());
  world.edges.at("dc1").fast_path.counters->ports[9].flows_now.set(1);
  world.pass(8s);
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(1s);
  world.simulation.network().partition({{"dc1"}, {"a", "s1"}});
  world.pass(25s);
  REQUIRE_FALSE(world.read<model::instance_status>(store::table::status, "firewall/fw-1"));
  CHECK(world.instance("fw-1").phase == model::instance_phase::draining);
  SECTION("the edge comes back") {
    world.simulation.network().heal();
    world.pass(60s);
    CHECK(world.instance("fw-1").phase == model::instance_phase::draining);
  }
  SECTION("it does not") {
    world.pass(20s);
    CHECK(world.instance("fw-1").node == "dc2");
  }
}
