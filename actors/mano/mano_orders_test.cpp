// Orders that overtake each other at an edge, or fail halfway, leave nothing behind and nothing half done.

#include "actors/mano/mano_world_test.hpp"

#include <caf/send.hpp>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;

namespace {

const model::vnf_instance firewall_at_dc1{"fw-1", "firewall", "dc1", mano_world::rloc_of(1)};

mano_settings one_movable_firewall() {
  mano_settings out;
  out.classes.emplace_back().name = "firewall";
  out.classes[0].transfer = {"take", "give"};
  out.instances = {firewall_at_dc1};
  for (std::size_t i = 1; i <= 3; ++i)
    out.nodes.push_back({"dc" + std::to_string(i), mano_world::rloc_of(i)});
  return out;
}

/// Has the answer once the simulation has run.
using awaited_reply = std::shared_ptr<model::lifecycle_reply>;

awaited_reply order(mano_world& world, std::uint16_t kind, const std::string& body) {
  auto out = std::make_shared<model::lifecycle_reply>();
  const auto host = world.edges.at("dc1").at.directory->find(edge_names::vnf_host("dc1"));
  world.simulation.system().spawn([=](caf::event_based_actor* self) {
    self->request(host, caf::infinite, runtime::wire_request_atom::value, std::string{"mano"},
                  runtime::make_message(kind, std::string_view{body}))
        .then([out](const runtime::wire_message& said) {
          *out = model::decode<model::lifecycle_reply>(said.text()).value();
        });
  });
  return out;
}
awaited_reply instantiate(mano_world& world) {
  return order(world, mano_kind::instantiate, model::encode(model::instantiate_request{firewall_at_dc1, {}, {}, {}}));
}
awaited_reply terminate(mano_world& world, bool when_quiet = false) {
  return order(world, mano_kind::terminate, model::encode(model::terminate_request{"fw-1", 0, when_quiet}));
}

std::size_t open_ports(const mano_edge& edge) {
  std::set<dataplane::port_id> open;
  for (const auto& each : edge.fast_path.orders)
    if (const auto* added = std::get_if<dataplane::add_port>(&each))
      open.insert(added->port->id);
    else if (const auto* removed = std::get_if<dataplane::remove_port>(&each))
      open.erase(removed->id);
  return open.size();
}

/// Function, ports and monitor: all of them, or none.
void check_has_firewall(mano_world& world, const std::string& node, bool wanted) {
  INFO(node);
  const auto& edge = world.edges.at(node);
  CHECK(edge.driver->running.contains("fw-1") == wanted);
  CHECK(open_ports(edge) == (wanted ? 2 : 0));
  CHECK(static_cast<bool>(edge.at.directory->find(edge_names::vnf_monitor(node, "fw-1"))) == wanted);
}

} // namespace

TEST_CASE("what a move has made goes when the move is called off") {
  mano_world world{{"dc1", "dc2", "dc3"}};
  (void)world.add_mano("a", one_movable_firewall());
  world.pass(4s);
  const auto status = [&] { return world.read<model::instance_status>(store::table::status, "firewall/fw-1"); };
  const auto before = status().value();
  auto& target = *world.edges.at("dc2").driver;
  target.takes_state = false;
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(10s);
  REQUIRE(world.instance("fw-1").node == "dc1");
  REQUIRE(target.running.contains("fw-1"));
  CHECK(status().value().incarnation == before.incarnation); // it is the one at dc1 that counts

  std::string home;
  SECTION("it stays") {
    world.edit("fw-1", [](auto& row) { row.next_node.clear(); });
    home = "dc1";
  }
  SECTION("it goes elsewhere") {
    world.edit("fw-1", [](auto& row) { row.next_node = "dc3"; });
    home = "dc3";
  }
  SECTION("it ends while that edge is cut off") {
    world.simulation.network().partition({{"dc2"}, {"s1"}});
    world.edit("fw-1", [](auto& row) { row.phase = model::instance_phase::ending; });
    world.pass(20s);
    REQUIRE(world.instance("fw-1").name.empty());
    CHECK(target.running.contains("fw-1")); // silence is no verdict
    world.simulation.network().heal();
  }
  SECTION("or it is not, and succeeds") {
    target.takes_state = true;
    home = "dc2";
  }
  world.pass(15s);
  for (const auto& [node, edge] : world.edges)
    check_has_firewall(world, node, node == home);
  CHECK(status().has_value() == !home.empty());
}

TEST_CASE("a function that is slow to begin gets its flows when packets come through it") {
  mano_world world{{"dc1", "dc2"}, true};
  (void)world.add_mano("a", one_movable_firewall());
  world.pass(4s);
  world.put_path(0x10, {"fw-1"});
  world.miss_path("dc2", 0x10);
  auto& target = world.edges.at("dc2");
  const auto is_local = [](const dataplane::set_path& order) { return order.path.hops.at(0).local; };
  target.fast_path.deaf = {8};
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(10s);
  REQUIRE(target.driver->running.contains("fw-1"));
  CHECK(world.instance("fw-1").node == "dc1");
  CHECK(std::ranges::none_of(target.fast_path.all<dataplane::set_path>(), is_local));
  SECTION("in the end") {
    target.fast_path.deaf.clear();
    world.pass(5s);
    CHECK(world.instance("fw-1").node == "dc2");
    CHECK(is_local(target.fast_path.all<dataplane::set_path>().back()));
    check_has_firewall(world, "dc2", true);
  }
  SECTION("or never") {
    world.edit("fw-1", [](auto& row) { row.next_node.clear(); });
    if (const bool is_restarted = GENERATE(false, true); is_restarted)
      caf::anon_send_exit(target.at.directory->find(edge_names::vnf_host("dc2")), caf::exit_reason::kill);
    world.pass(warm_up_time);
    check_has_firewall(world, "dc2", false);
    CHECK(world.candidates("firewall") == std::vector<std::string>{"fw-1"});
  }
}

TEST_CASE("an instance that can't be made takes no port of the edge along") {
  mano_world world;
  auto& edge = world.edges.at("dc1");
  edge.driver->broken = {"fw-1"};
  const auto started = instantiate(world);
  world.pass(1s);
  CHECK(started->failure == "no such image");
  CHECK(edge.fast_path.all<dataplane::remove_port>().empty());
}

TEST_CASE("an instance that is being started is not ended underneath") {
  mano_world world;
  const auto started = instantiate(world), ended = terminate(world);
  world.pass(5s);
  CHECK(started->done);
  check_has_firewall(world, "dc1", !ended->done);
}

TEST_CASE("an instance that is being ended is not said to run") {
  mano_world world;
  (void)instantiate(world);
  world.pass(1s);
  const auto ended = terminate(world, GENERATE(false, true)), started = instantiate(world);
  world.pass(5s);
  CHECK(ended->done);
  check_has_firewall(world, "dc1", started->done.has_value());
}

TEST_CASE("an instance whose second port can't be opened gives its first one back") {
  mano_world world;
  world.edges.at("dc1").fast_path.missing_devices = {9};
  const auto started = instantiate(world);
  world.pass(1s);
  CHECK_FALSE(started->done);
  check_has_firewall(world, "dc1", false);
}

TEST_CASE("ports that a busy switch has yet to give up are not opened ahead of that") {
  mano_world world;
  auto& fast_path = world.edges.at("dc1").fast_path;
  (void)instantiate(world);
  world.pass(1s);
  fast_path.is_busy = true;
  (void)terminate(world);
  world.simulation.run();
  fast_path.is_busy = false;
  const auto started = instantiate(world);
  world.pass(1s);
  check_has_firewall(world, "dc1", started->done.has_value());
}

TEST_CASE("a new switch agent hears of the instances though the switch is busy when it starts") {
  mano_world world;
  auto& edge = world.edges.at("dc1");
  (void)instantiate(world);
  world.pass(1s);
  edge.fast_path.is_busy = true;
  caf::anon_send_exit(edge.at.directory->find(edge_names::switch_agent("dc1")), caf::exit_reason::kill);
  world.pass(3s);
  edge.fast_path.orders.clear();
  edge.fast_path.is_busy = false;
  world.pass(3s);
  check_has_firewall(world, "dc1", true);
}
