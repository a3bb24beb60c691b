// Classes with a scale: how many instances they have, and where, while those are asked to move.

#include "actors/mano/mano_world_test.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "store/protocol/codec.hpp"

namespace glocal::actors::testing {
namespace {

/// Stateful and without transfer, so drained to move.
mano_settings scaled_firewall(std::uint32_t instances) {
  mano_settings out;
  out.classes.emplace_back().name = "firewall";
  out.classes[0].scale = {instances, instances, 50};
  out.classes[0].resources = {1000, 0};
  out.nodes = {{"dc1", mano_world::rloc_of(1)}, {"dc2", mano_world::rloc_of(2)}};
  return out;
}

std::size_t running_at(const mano_world& world, const std::string& node) {
  return world.edges.at(node).driver->running.size();
}

TEST_CASE("classes get many instances at once, and share the room that there is") {
  mano_world world;
  auto settings = scaled_firewall(30);
  settings.classes.push_back(settings.classes[0]);
  settings.classes.back().name = "optimiser";
  for (auto& node : settings.nodes)
    node.most_instances = 20;
  const auto mano = world.add_mano("a", settings);
  world.pass(5s);
  CHECK(running_at(world, "dc1") == 20);
  CHECK(running_at(world, "dc2") == 20);
  CHECK(world.instance("firewall-20").vnf_class == "firewall");
  CHECK(world.instance("optimiser-20").vnf_class == "optimiser");
  CHECK(world.said(mano, "class optimiser").ends_with("no node has room for it"));
}

TEST_CASE("of the instances that ask for an edge so many move as it has room for, and the others go on serving") {
  mano_world world;
  auto settings = scaled_firewall(8);
  settings.classes[0].transfer = {"take", "give"};
  if (GENERATE(true, false))
    settings.nodes[1].most_instances = 6;
  else
    settings.nodes[1].resources.cpu_millis = 6000;
  const auto mano = world.add_mano("a", settings);
  world.pass(5s);
  REQUIRE(running_at(world, "dc2") == 4);
  world.simulation.hold_back(mano.id());
  for (int n = 1; n <= 8; ++n)
    world.edit("firewall-" + std::to_string(n), [](auto& row) { row.next_node = row.node == "dc1" ? "dc2" : ""; });
  world.simulation.release_all();
  world.pass(15s);
  CHECK(running_at(world, "dc1") == 2);
  CHECK(running_at(world, "dc2") == 6);
  for (int n = 1; n <= 8; ++n)
    CHECK(world.instance("firewall-" + std::to_string(n)).next_node.empty());
}

TEST_CASE("a class that is scaled in keeps an instance at another edge, though that is the emptiest") {
  mano_world world;
  auto settings = scaled_firewall(1);
  settings.classes[0].scale->max = 3;
  (void)world.add_mano("a", settings);
  const auto want = [&](const char* instances) {
    REQUIRE(world.execute(store::put_op{store::table::catalogue, model::keys::wanted("firewall"), instances, 0}).ok());
    world.pass(8s);
  };
  want("3");
  REQUIRE(running_at(world, "dc1") == 2);
  REQUIRE(running_at(world, "dc2") == 1);
  auto& ports = world.edges.at("dc1").fast_path.counters->ports;
  ports[9].flows_now.set(5);
  ports[11].flows_now.set(5);
  world.pass(2s);
  want("2");
  CHECK(world.candidates("firewall") == std::vector<std::string>{"firewall-2", "firewall-3"});
  ports[9].flows_now.set(0);
  world.pass(5s);
  want("1");
  CHECK(world.candidates("firewall") == std::vector<std::string>{"firewall-3"});
}

TEST_CASE("of a large class one instance of 32 is made anew at a time, or ended") {
  mano_world world;
  auto settings = scaled_firewall(128);
  (void)world.add_mano("a", settings);
  world.pass(15s);
  const auto serving = [&] {
    return world.read<model::class_digest>(store::table::digests, model::keys::digest("firewall")).value().dealt;
  };
  const auto starts = [&] { return world.edges.at("dc1").driver->starts + world.edges.at("dc2").driver->starts; };
  const auto change_class = [&] {
    world.describe(model::keys::vnf_class("firewall"), model::encode(settings.classes[0]));
  };
  REQUIRE(serving() == 128);
  SECTION("made anew") {
    settings.classes[0].setup = {"a later version"};
    change_class();
    world.pass(1s);
    CHECK(serving() == 132);
    constexpr auto all_starts = 3UL * 128; // of each instance, of its successor, and of itself again
    for (int second = 0; second < 300 && starts() < all_starts; ++second) {
      world.pass(1s);
      REQUIRE(serving() >= 128);
      REQUIRE(serving() <= 136); // and those that have just left are still reported
    }
    world.pass(10s);
    CHECK(starts() == all_starts);
    CHECK(serving() == 128);
  }
  SECTION("ended") {
    settings.classes[0].scale = {122, 122, 50};
    change_class();
    std::set<std::uint32_t> seen;
    for (int step = 0; step < 50; ++step, world.pass(100ms))
      seen.insert(serving());
    CHECK(seen == std::set<std::uint32_t>{128, 124, 122});
  }
}

TEST_CASE("the only instance of a class is drained to move when another one serves, which ends when it has arrived") {
  mano_world world;
  auto settings = scaled_firewall(1);
  settings.period = GENERATE(250ms, 1000ms); // instances are counted between its steps, or with each
  (void)world.add_mano("a", settings);
  world.pass(10s);
  REQUIRE(world.instance("firewall-1").node == "dc1");
  world.edit("firewall-1", [](auto& row) { row.next_node = "dc2"; });
  // The one that moves is the fuller until it is drained, and then the emptier.
  auto& ports = world.edges.at("dc1").fast_path.counters->ports;
  auto &of_mover = ports[9].flows_now, &of_other = ports[11].flows_now;
  of_other.set(5);
  for (int step = 0; step < 500; ++step) {
    of_mover.set(step < 150 ? 9 : 0);
    REQUIRE_FALSE(world.candidates("firewall").empty());
    world.pass(40ms);
  }
  of_other.set(0);
  world.pass(10s);
  CHECK(world.candidates("firewall") == std::vector<std::string>{"firewall-1"});
  CHECK(running_at(world, "dc1") == 0);
  CHECK(running_at(world, "dc2") == 1);
}

TEST_CASE("an instance is not forgotten when the answer to its first write is lost") {
  mano_world world;
  auto settings = scaled_firewall(1);
  settings.classes[0].scale->max = 2;
  (void)world.add_mano("a", settings);
  world.pass(5s);
  const auto want = [&](const char* count) {
    REQUIRE(world.execute(store::put_op{store::table::catalogue, model::keys::wanted("firewall"), count, 0}).ok());
  };
  world.simulation.network().set_faults([](const runtime::frame_event& frame) -> runtime::frame_verdict {
    return {.drop = frame.to == "a" && frame.kind == static_cast<std::uint16_t>(store::frame_kind::batch_reply)};
  });
  want("2");
  world.pass(1500ms);
  REQUIRE(world.instance("firewall-2").phase == model::instance_phase::starting);
  want("1");
  world.pass(4s);
  world.simulation.network().set_faults({});
  world.pass(30s);
  CHECK(world.instance("firewall-2").phase != model::instance_phase::starting);
}

} // namespace
} // namespace glocal::actors::testing
