// When a monitor checks its function, and what it makes of a switch that sends the checks late, or not at all.

#include "actors/edge/vnf/vnf_monitor.hpp"

#include "actors/edge/tests/edge_world_test.hpp"

namespace glocal::actors::testing {
namespace {

struct monitored_function {
  monitored_function() {
    driver->running.insert("fw-1");
    directory->add(edge_names::switch_agent("e"), sim.own(sim.system().spawn([this]() -> caf::behavior {
      return {[this](const dataplane::send_check& order) { ordered.push_back(order.sequence); },
              [](const is_instance_crossed&) { return instance_crossing{}; }};
    })));
    directory->add(edge_names::path_keeper("e"), sim.own(sim.system().spawn([this]() -> caf::behavior {
      return {[this](const instance_turned& turn) { verdicts.push_back(turn.healthy); }};
    })));
  }
  ~monitored_function() { directory->clear(); }

  caf::actor start_monitor() {
    const vnf_monitor_settings settings{{"fw-1", "fw", "e", {}}, rule, 0, 1};
    const auto nobody = sim.own(sim.system().spawn([](caf::event_based_actor* self) -> caf::behavior {
      self->set_default_handler(caf::drop);
      return {[](caf::ok_atom) {}};
    }));
    auto made = sim.own(sim.system().spawn<vnf_monitor>(settings, *counters, driver, nobody, directory));
    sim.run();
    return made;
  }
  /// The switch sends what was ordered, and a period passes.
  void send_checks(bool are_answered) {
    auto& seen = counters->checks[0];
    for (const auto sequence : std::exchange(ordered, {})) {
      seen.sent.set(sequence);
      if (are_answered && sequence > seen.answered.value())
        seen.answered.set(sequence);
    }
    sim.advance(rule.period);
  }
  void refuse_checks(int periods) {
    for (int i = 0; i < periods; ++i) {
      ordered.clear();
      sim.advance(rule.period);
    }
  }

  /// @return how many were ordered in so many periods.
  std::size_t answer_checks(int periods) {
    std::size_t count = 0;
    for (int i = 0; i < periods; ++i) {
      count += ordered.size();
      send_checks(true);
    }
    return count;
  }
  caf::actor start_among_many(bool is_crossed = true) {
    auto monitor = start_monitor();
    caf::anon_send(monitor, edge_crowding{.has_many_instances = true});
    caf::anon_send(monitor, instance_crossing{is_crossed});
    answer_checks(20);
    return monitor;
  }
  /// @return the periods that it took.
  std::uint32_t lose_checks_until_down() {
    std::uint32_t periods = 0;
    for (; verdicts.back() && periods < 100; ++periods)
      send_checks(false);
    return periods;
  }

  const model::health_check rule{ip_protocol::icmp, 7, std::chrono::milliseconds{100}, 3};
  std::unique_ptr<dataplane::counters> counters = std::make_unique<dataplane::counters>();
  std::shared_ptr<imagined_driver> driver = std::make_shared<imagined_driver>();
  std::shared_ptr<runtime::directory> directory = std::make_shared<runtime::directory>();
  std::vector<std::uint32_t> ordered;
  std::vector<bool> verdicts;
  runtime::simulation sim;
};

TEST_CASE_METHOD(monitored_function, "checks that never left are not held against a function") {
  start_monitor();
  refuse_checks(5);
  send_checks(false);
  send_checks(true);
  CHECK(verdicts == std::vector{true});
  for (int i = 0; i < 3; ++i)
    send_checks(false);
  CHECK(verdicts == std::vector{true, false});
}

// Found by scripts/sim-edges: connections left a firewall that worked.
TEST_CASE_METHOD(monitored_function, "a check that the monitor before has ordered does not make a function seem down") {
  const auto former = start_monitor();
  refuse_checks(5);
  caf::anon_send_exit(former, caf::exit_reason::kill);
  start_monitor();
  REQUIRE(ordered.size() == 2);
  for (int i = 0; i < 5; ++i)
    send_checks(true);
  CHECK(verdicts == std::vector{true});
}

TEST_CASE_METHOD(monitored_function, "an idle function among few is checked in every period") {
  start_monitor();
  answer_checks(20);
  CHECK(answer_checks(50) == 50);
}

TEST_CASE_METHOD(monitored_function, "a function among many is checked once a second, unless it is used") {
  start_among_many();
  CHECK(answer_checks(50) == 5);
  SECTION("it has a flow") {
    counters->ports[1].flows_now.set(1);
    answer_checks(1);
    CHECK(answer_checks(50) == 50);
    counters->ports[1].flows_now.set(0);
  }
  SECTION("it has had a packet") {
    counters->ports[GENERATE(0, 1)].tx_packets.add();
    answer_checks(1);
    CHECK(answer_checks(9) == 9);
  }
  answer_checks(20);
  CHECK(answer_checks(50) == 5);
}

TEST_CASE_METHOD(monitored_function, "the failure of an idle function among many is noticed a second later at most") {
  const auto monitor = start_among_many(GENERATE(false, true));
  CHECK(answer_checks(20) == 2);
  answer_checks(GENERATE(range(0, 10)));
  SECTION("it passes nothing") {
    CHECK(lose_checks_until_down() < 10 + rule.failures);
  }
  SECTION("it has ended") {
    driver->dead.insert("fw-1");
    answer_checks(10);
    CHECK_FALSE(verdicts.back());
    driver->dead.clear();
  }
  SECTION("not later at all when traffic comes") {
    caf::anon_send(monitor, instance_crossing{});
    sim.run();
    counters->ports[0].tx_packets.add();
    CHECK(lose_checks_until_down() <= 1 + rule.failures);
  }
  answer_checks(instance_health::recovery_looks + 1);
  CHECK(verdicts == std::vector{true, false, true});
}

} // namespace
} // namespace glocal::actors::testing
