// Actors of an edge that start while its switch has been running.

#include "actors/edge/tests/edge_world_test.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;
using namespace std::chrono_literals;

TEST_CASE("a killed service module comes back, and its flows are found in the store instead of decided twice") {
  world w;
  w.publish_service();
  w.raise(connection);
  const auto first = w.published(connection);
  caf::anon_send_exit(w.e1.directory->find(edge_names::service_module("e1", "web")), caf::exit_reason::kill);
  w.pass(1s);
  REQUIRE(w.e1.directory->find(edge_names::service_module("e1", "web")));
  w.fast_path.orders.clear();
  w.raise(connection);
  CHECK(w.published(connection) == first);
  REQUIRE(w.fast_path.all<dataplane::install_flow>().size() == 1);
  CHECK(w.fast_path.all<dataplane::install_flow>()[0].path == first->path);
  CHECK(w.fast_path.all<dataplane::install_flow>()[0].owner);
}

TEST_CASE("a flow that a former process decided is this one's when a reply asks for it") {
  world w;
  w.publish_service();
  const auto tuple = w.raise(connection).tuple;
  auto record = w.published(connection).value();
  const auto key = model::keys::flow(0, tuple);
  w.tell(dataplane::flow_removed{.forward = tuple, .cookie = cookie_of_web, .path = record.path});
  const bool is_ours = GENERATE(true, false);
  record.initiator = is_ours ? "e1" : "e2";
  w.put(store::table::flows, key, model::encode(record));
  w.fast_path.orders.clear();
  w.raise(to_string(tuple.reversed()), dataplane::packet_in_reason::reply_rule);
  CHECK(w.fast_path.all<dataplane::install_flow>().at(0).owner == is_ours);
  CHECK(w.execute(store::get_op{store::table::flows, key}).found->lease == (is_ours ? w.lease : 0));
}

TEST_CASE("a module takes over the flows of the one before it: their rows last as long as they do") {
  world w;
  w.publish_service();
  const auto tuple = w.raise(connection).tuple;
  const auto first = w.published(connection).value();
  const auto key = model::keys::flow(0, tuple);
  bool is_written_again = true;
  SECTION("as they were") {
    is_written_again = false;
  }
  SECTION("that are not on this process's lease") {
    w.put(store::table::flows, key, model::encode(first));
  }
  SECTION("that have gone with a former one's") {
    REQUIRE(w.execute(store::erase_op{store::table::flows, key, {}}).ok());
  }
  ++w.web.priority;
  w.describe(model::keys::service("web"), model::encode(w.web));
  w.pass(1s);
  REQUIRE(w.fast_path.all<dataplane::list_flows>().size() == 1);
  w.tell(dataplane::flow_listed{0, tuple, first.path});
  REQUIRE(w.published(connection) == (is_written_again ? resumed(first) : first));
  CHECK(w.execute(store::get_op{store::table::flows, key}).found->lease == 77);
  w.tell(dataplane::flow_removed{.forward = tuple, .cookie = cookie_of_web, .path = first.path});
  CHECK_FALSE(w.published(connection));
}

TEST_CASE("the switch has rules once the catalogue is known, even if that is empty, and never for want of it") {
  world w;
  CHECK_FALSE(w.fast_path.all<dataplane::set_classifier>().empty());
  w.publish_service();
  caf::anon_send_exit(w.s1.directory->find(std::string{store_node_name}), caf::exit_reason::kill);
  w.empty_cache();
  for (const auto& name : {edge_names::controller("e1"), edge_names::switch_agent("e1")}) {
    w.pass(1s);
    caf::anon_send_exit(w.e1.directory->find(name), caf::exit_reason::kill);
  }
  w.pass(1s);
  CHECK(w.fast_path.all<dataplane::set_classifier>().empty());
}

TEST_CASE("the services of the cluster file count until a MANO has begun the catalogue, and no longer") {
  world w;
  const auto module = edge_names::service_module("e1", "web");
  const auto start_again = [&] {
    w.fast_path.orders.clear();
    caf::anon_send_exit(w.e1.directory->find(edge_names::controller("e1")), caf::exit_reason::kill);
    w.pass(1s);
  };
  const auto begin_catalogue = [&] { w.apply({}, true); };
  w.services_of_the_file = {w.web};
  start_again();
  const auto presumed = w.e1.directory->find(module);
  REQUIRE(presumed);
  SECTION("it has them") {
    w.publish_service();
    begin_catalogue();
    w.pass(1s);
    CHECK(w.e1.directory->find(module) == presumed);
    w.describe(model::keys::service("web"), "");
  }
  SECTION("the MANO's file has others") {
    begin_catalogue();
  }
  w.pass(1s);
  CHECK_FALSE(w.e1.directory->find(module));
  start_again();
  CHECK_FALSE(w.e1.directory->find(module));
  CHECK(w.fast_path.all<dataplane::set_classifier>().empty()); // it has these rules; none with the service first
}

TEST_CASE("a new controller ends the module of a service that went meanwhile") {
  world w;
  w.publish_service();
  const auto module = edge_names::service_module("e1", "web");
  REQUIRE(w.e1.directory->find(module));
  w.simulation.network().partition({{"e1"}, {"s1"}});
  caf::anon_send_exit(w.e1.directory->find(edge_names::controller("e1")), caf::exit_reason::kill);
  const auto edge_client = std::exchange(w.e1_client, w.make_client(w.s1));
  w.describe(model::keys::service("web"), "");
  w.e1_client = edge_client;
  w.pass(30s);
  w.simulation.network().heal();
  w.pass(10s);
  CHECK_FALSE(w.e1.directory->find(module));
}

TEST_CASE("a killed switch agent comes back, learns what it had, and decides and programs as before") {
  world w;
  w.publish_service();
  caf::anon_send_exit(w.e1.directory->find(edge_names::switch_agent("e1")), caf::exit_reason::kill);
  w.pass(1s);
  CHECK_FALSE(w.fast_path.all<dataplane::set_classifier>().empty());
  CHECK(w.fast_path.all<dataplane::list_paths>().size() == 1);
  w.fast_path.orders.clear();
  const auto packet = w.raise(connection);
  REQUIRE(w.fast_path.all<dataplane::set_path>().size() == 1);
  REQUIRE(w.fast_path.all<dataplane::install_flow>().size() == 1);
  CHECK(w.fast_path.all<dataplane::install_flow>()[0].hold == packet.hold);
}

TEST_CASE("a path does not lead to the ports of a function that has gone, and waits until it is made anew") {
  world w;
  w.put(store::table::instances, "fw-1", model::encode(model::vnf_instance{"fw-1", "firewall", "e1", rloc_of_e1}));
  w.put(store::table::paths, model::keys::path(0x500), model::encode(model::service_path{0x500, "web", {"fw-1"}}));
  const auto agent = w.e1.directory->find(edge_names::switch_agent("e1"));
  const auto open = [&](const std::string& name, dataplane::port_id in, dataplane::port_id out) {
    open_instance order{name, {}, {}};
    order.in.id = in, order.out.id = out;
    caf::anon_send(agent, order);
    w.pass(10ms);
  };
  dataplane::packet_in miss;
  miss.reason = dataplane::packet_in_reason::path_miss;
  miss.spi = 0x500;
  miss.hold = 1;
  open("fw-1", 4, 5);
  w.tell(miss);
  REQUIRE(w.fast_path.all<dataplane::set_path>().size() == 1);

  caf::anon_send(agent, close_instance{"fw-1", 4, 5});
  open("optimiser-1", 4, 5);
  w.pass(10s);
  CHECK(w.fast_path.all<dataplane::set_path>().back().path.hops.at(0).is_missing());
  CHECK(w.fast_path.all<dataplane::remove_path>().empty()); // its flows would lose their other instances
  open("fw-1", 6, 7);
  CHECK(w.fast_path.all<dataplane::set_path>().back().path.hops.at(0).in_arm == 6);
}

TEST_CASE("flows end with an instance that has ended for good, unless their path is led elsewhere") {
  world w;
  w.publish_service();
  w.raise(connection);
  const auto path = w.published(connection).value().path;
  REQUIRE(w.execute(store::erase_op{store::table::instances, "fw-1", {}}).ok());
  const bool is_repaired = GENERATE(false, true), hears_late = GENERATE(false, true);
  CAPTURE(is_repaired, hears_late);
  w.e1_client = w.make_client(w.s1);
  w.simulation.network().set_faults([=](const auto& frame) {
    return runtime::frame_verdict{hears_late && (frame.from == "e1" || frame.to == "e1")};
  });
  if (is_repaired) { // earlier, but the watches are of different slots
    w.put(store::table::instances, "fw-2", model::encode(model::vnf_instance{"fw-2", "firewall", "dc", rloc_of_dc}));
    w.put(store::table::paths, model::keys::path(path), model::encode(model::service_path{path, "web", {"fw-2"}}));
  }
  w.pass(lost_path_patience + 1s);
  if (hears_late) {
    CHECK(w.fast_path.all<dataplane::remove_path>().empty());
    w.simulation.network().set_faults({});
    w.pass(5 * lost_path_patience);
  }
  CHECK(w.fast_path.all<dataplane::remove_path>().size() == (is_repaired ? 0 : 1));
}

TEST_CASE("no flow is ordered onto a path that the switch has been told to forget, however many took it before") {
  world w;
  w.publish_service();
  w.raise(connection);
  w.raise("tcp 10.1.0.7:51515 > 203.0.113.9:80");
  REQUIRE(w.execute(store::erase_op{store::table::instances, "fw-1", {}}).ok());
  w.pass(lost_path_patience + 1s);
  REQUIRE(w.fast_path.all<dataplane::remove_path>().size() == 1);
  w.raise("tcp 10.1.0.7:51516 > 203.0.113.9:80");
  CHECK(w.fast_path.all<dataplane::install_flow>().size() == 2);
  CHECK(w.fast_path.all<dataplane::refuse>().size() == 1);
}

TEST_CASE("a switch keeps the EIDs that it has until a new agent has read all of them") {
  world w;
  const auto eid = parse_prefix("10.2.0.0/24").value();
  w.put(store::table::mappings, model::keys::mapping(0, eid),
        model::encode(model::eid_mapping{0, eid, "dc", rloc_of_dc}));
  const auto told = w.fast_path.all<dataplane::set_mappings>().size();
  w.simulation.network().partition({{"e1"}, {"s1"}});
  w.empty_cache();
  caf::anon_send_exit(w.e1.directory->find(edge_names::switch_agent("e1")), caf::exit_reason::kill);
  w.pass(5s);
  CHECK(w.fast_path.all<dataplane::set_mappings>().size() == told);
  w.simulation.network().heal();
  w.pass(10s);
  REQUIRE(w.fast_path.all<dataplane::set_mappings>().size() > told);
  CHECK(w.fast_path.all<dataplane::set_mappings>()[told].table->lookup(0, eid.address) != nullptr);
}

TEST_CASE("a path that the switch has from before follows its instances, also when the store was away at the start") {
  world w;
  w.publish_service();
  w.put(store::table::paths, model::keys::path(0x500), model::encode(model::service_path{0x500, "web", {"fw-1"}}));
  w.simulation.network().partition({{"e1"}, {"s1"}});
  caf::anon_send_exit(w.e1.directory->find(edge_names::switch_agent("e1")), caf::exit_reason::kill);
  w.pass(1s);
  dataplane::packet_in told;
  told.reason = dataplane::packet_in_reason::path_miss;
  told.spi = 0x500;
  w.tell(told);
  w.pass(10s);
  w.simulation.network().heal();
  w.pass(10s);
  CHECK(w.fast_path.all<dataplane::set_path>().size() == 1);
}

TEST_CASE("a new switch agent is asked for the flows again") {
  world w;
  w.publish_service();
  caf::anon_send_exit(w.e1.directory->find(edge_names::switch_agent("e1")), caf::exit_reason::kill);
  w.pass(1s);
  CHECK(w.fast_path.all<dataplane::list_flows>().size() == 1);
}

TEST_CASE("an agent whose switch takes no orders keeps only so many, and the next one gives it its rules") {
  constexpr std::size_t most_paths = 16;
  world w{model::fallback::drop, most_paths};
  w.publish_service();
  const auto agent = w.e1.directory->find(edge_names::switch_agent("e1"));
  w.fast_path.is_busy = true;
  for (std::size_t i = 0; i <= 2 * (max_waiting_commands + most_paths); ++i) {
    caf::anon_send(agent, use_detours{});
    w.simulation.run();
  }
  w.fast_path.is_busy = false;
  w.pass(1s);
  CHECK(w.e1.directory->find(edge_names::switch_agent("e1")) != agent);
  CHECK_FALSE(w.fast_path.all<dataplane::set_classifier>().empty());
}

TEST_CASE("the switch is asked again for flows that it told of before their path was known") {
  world w;
  w.publish_service();
  w.tell(dataplane::flow_listed{0, parse_five_tuple(connection).value(), 0x500});
  w.put(store::table::paths, model::keys::path(0x502), model::encode(model::service_path{0x502, "web", {"fw-1"}}));
  CHECK(w.fast_path.all<dataplane::list_flows>().empty());
  w.put(store::table::paths, model::keys::path(0x500), model::encode(model::service_path{0x500, "web", {"fw-1"}}));
  CHECK(w.fast_path.all<dataplane::list_flows>().size() == 1);
}

TEST_CASE("the row goes of a flow that ends between two switch agents") {
  world w;
  w.publish_service();
  const auto tuple = w.raise(connection).tuple;
  w.fast_path.events.emplace_back(
      dataplane::flow_removed{.forward = tuple, .cookie = cookie_of_web, .path = w.published(connection).value().path});
  caf::anon_send_exit(w.e1.directory->find(edge_names::switch_agent("e1")), caf::exit_reason::kill);
  w.pass(30s);
  CHECK_FALSE(w.published(connection));
}
