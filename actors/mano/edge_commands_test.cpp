// Commands and answers that are lost while the connection stays up.

#include "actors/mano/mano_world_test.hpp"

namespace glocal::actors::testing {
namespace {

/// With the settings for one firewall at dc1, which can move with its state.
struct lossy_world : mano_world {
  explicit lossy_world(bool checks_functions = false) : mano_world{{"dc1", "dc2"}, checks_functions} {
    settings.classes.emplace_back().name = "firewall";
    settings.classes[0].transfer = {"take", "give"};
    settings.classes[0].startup_timeout = 12s;
    settings.instances = {{"fw-1", "firewall", "dc1", rloc_of(1)}};
    settings.nodes = {{"dc1", rloc_of(1)}, {"dc2", rloc_of(2)}};
  }

  /// Loses the next command of that kind, or its answer.
  void lose_next(std::uint16_t kind, bool the_answer) {
    simulation.network().set_faults([=, this](const runtime::frame_event& frame) {
      is_answer_due_ |= frame.kind == kind;
      const bool drop =
          lost == 0 && (the_answer ? is_answer_due_ && frame.kind == mano_kind::lifecycle_reply : frame.kind == kind);
      lost += drop ? 1 : 0;
      return runtime::frame_verdict{.drop = drop};
    });
  }
  [[nodiscard]] imagined_driver& driver() { return *edges.at("dc1").driver; }

  mano_settings settings;
  int lost = 0;

private:
  bool is_answer_due_ = false;
};

} // namespace

TEST_CASE("a lost command, or a lost answer, delays the healing of an instance by one pause") {
  const auto kind = GENERATE(mano_kind::terminate, mano_kind::instantiate);
  const bool loses_answer = GENERATE(false, true);
  CAPTURE(kind, loses_answer);
  lossy_world world;
  (void)world.add_mano("a", world.settings);
  world.pass(4s);
  world.lose_next(kind, loses_answer);
  world.driver().running.erase("fw-1");
  world.pass(6s + mano::edge_commands::repeat_pause);
  CHECK(world.lost == 1);
  CHECK(world.instance("fw-1").phase == model::instance_phase::running);
  CHECK(world.driver().running.contains("fw-1"));
  CHECK(world.driver().starts == 2);
}

TEST_CASE("a move goes on after a lost command for its state") {
  lossy_world world;
  (void)world.add_mano("a", world.settings);
  world.pass(4s);
  world.lose_next(mano_kind::run_command, GENERATE(false, true));
  world.edit("fw-1", [](auto& row) { row.next_node = "dc2"; });
  world.pass(2s + mano::edge_commands::repeat_pause);
  CHECK(world.lost == 1);
  CHECK(world.instance("fw-1").node == "dc2");
}

TEST_CASE("a MANO that is no longer active does not repeat a command, which would end what its successor has healed") {
  lossy_world world;
  world.settings.lease_ttl = 1500ms;
  (void)world.add_mano("a", world.settings);
  world.pass(4s);
  (void)world.add_mano("b", world.settings);
  world.lose_next(mano_kind::terminate, false);
  world.driver().running.erase("fw-1");
  for (int i = 0; i < 100 && world.lost == 0; ++i)
    world.pass(100ms);
  REQUIRE(world.lost == 1);
  world.simulation.network().partition({{"a"}, {"s1"}});
  world.pass(instantiate_timeout);
  CHECK(world.driver().running.contains("fw-1"));
  CHECK(world.driver().starts == 2);
}

TEST_CASE("a slow start that fails counts once, though its command was repeated") {
  lossy_world world{true};
  world.edges.at("dc1").fast_path.deaf = {8};
  const auto mano = world.add_mano("a", world.settings);
  world.pass(20s);
  CHECK_THAT(world.instance("fw-1").last_error, Catch::Contains("within 12 s"));
  CHECK(world.driver().starts == 2);
  CHECK(world.said(mano, "ready") == "false"); // it is after the second failure
}

} // namespace glocal::actors::testing
