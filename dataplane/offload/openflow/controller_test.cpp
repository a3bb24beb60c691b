#include "dataplane/offload/openflow/testing/model_switch.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <thread>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::openflow;
using openflow::testing::model_switch;
using openflow::testing::udp_flow;

namespace {

constexpr std::uint64_t tick_ns = 20 * millisecond_ns;

/// One process of an edge, in virtual time.
struct edge_process {
  explicit edge_process(model_switch& to, std::uint64_t seed = 1)
      : model{to}, tested{{"lab.edge", "soft"}, slots, seed} {
    openflow::testing::add_three_ports(slots);
    connect();
    run(200);
  }

  void connect() {
    tested.disconnect();
    tested.connect(now_ns);
    REQUIRE(tested.receive(model_switch::greeting(), now_ns));
  }
  void run(std::uint64_t ms) {
    for (const auto until_ns = now_ns + ms * millisecond_ns; now_ns < until_ns; now_ns += tick_ns) {
      slots.renew(now_ns + 10 * second_ns);
      REQUIRE(tested.advance(now_ns));
      REQUIRE(tested.receive(model.answer(tested.take_output()), now_ns));
    }
  }
  offload::handle put(const offload_entry& entry) {
    const auto handle = slots.put(entry);
    REQUIRE(handle);
    return *handle;
  }

  model_switch& model;
  std::uint64_t now_ns = second_ns;
  entry_slots slots{4096, 1500, [] {}};
  controller tested;
};

std::size_t rows_in(const model_switch& model, std::uint8_t table) {
  return static_cast<std::size_t>(
      std::ranges::count_if(model.rows, [&](const auto& each) { return std::get<0>(each.first) == table; }));
}

} // namespace

TEST_CASE("an entry's counts come back, and a stopped one stays until its last have") {
  model_switch model;
  edge_process edge{model};
  const auto handle = edge.put(udp_flow(7));
  edge.run(40);
  REQUIRE(model.flows().contains(7));
  model.flows()[7]->packets = 10;
  edge.run(600);
  CHECK(edge.slots.read(handle).packets == 10);
  CHECK(edge.slots.read(handle).ip_bytes == 1000);

  CHECK_FALSE(edge.slots.stop(handle));
  edge.run(20);
  model.flows().at(7)->packets = 15;
  edge.run(1200);
  CHECK(edge.slots.stop(handle));
  CHECK(edge.slots.read(handle).packets == 15);
  CHECK(model.flows().empty());
}

TEST_CASE("re-steering a path changes its step, and no entry of a flow") {
  model_switch model;
  edge_process edge{model};
  std::vector<offload::handle> handles;
  for (std::uint16_t port = 1; port <= 300; ++port)
    handles.push_back(edge.put(udp_flow(port)));
  edge.run(100);
  const auto steps = rows_in(model, 2), added = model.flows_added;
  const auto changes = edge.tested.status().changes;

  edge.slots.revoke(2);
  edge.run(20);
  CHECK(rows_in(model, 2) == steps - 1);
  for (const auto handle : handles) {
    CHECK(rows_in(model, 2) == steps - 1); // while any flow is in doubt
    REQUIRE(edge.slots.awaits_action(handle));
    REQUIRE(edge.slots.redirect(handle, udp_flow(0, 2, 2).action));
    if (handle == handles.front())
      edge.run(20);
  }
  edge.run(40);
  CHECK(rows_in(model, 2) == steps);
  CHECK(model.flows_added == added);
  CHECK(edge.tested.status().changes - changes == 2);
}

TEST_CASE("after revoke_all the gates are closed until each entry is put again or deleted") {
  model_switch model;
  edge_process edge{model};
  const auto silent = edge.put(udp_flow(1));
  (void)edge.put(udp_flow(2));
  edge.run(40);
  REQUIRE(model.has_gates());
  edge.slots.revoke_all();
  CHECK_FALSE(edge.slots.awaits_action(silent));
  (void)edge.put(udp_flow(2));
  while (model.flows().contains(1) && edge.now_ns < 3 * second_ns) {
    edge.run(20);
    CHECK(model.has_gates() != model.flows().contains(1));
  }
  CHECK(model.flows().size() == 1);
  CHECK(model.flows_added == 2);
}

TEST_CASE("in a full table the busiest flows get the room") {
  model_switch model;
  model.room = 3;
  edge_process edge{model};
  for (int round = 0; round < 40; ++round) {
    for (std::uint16_t port = 1; port <= 10; ++port) // the quiet ones come first
      for (int packet = 0; packet < (port > 7 ? 100 : 1) && (port <= 7 || round > 2); ++packet)
        if (const auto in_switch = model.flows(); in_switch.contains(port))
          ++in_switch.at(port)->packets;
        else
          (void)edge.put(udp_flow(port));
    edge.run(100);
  }
  CHECK(model.flows().size() == 3);
  CHECK(model.flows().begin()->first == 8);
  CHECK(edge.tested.status().waiting == 7);
  CHECK_THAT(edge.tested.status().problem, Catch::Contains("full"));
}

TEST_CASE("a former process's entries go on until the lcores take over, and are then deleted") {
  model_switch model;
  {
    edge_process former{model, 1'000'000};
    (void)former.put(udp_flow(1));
    former.run(40);
  }
  edge_process edge{model, 2'000'000};
  edge.run(1000);
  CHECK((model.flows().contains(1) && model.has_gates()));
  CHECK_FALSE(edge.slots.serves(0));
  edge.slots.end_inherited(edge.now_ns);
  edge.run(20);
  CHECK_FALSE(model.has_gates());
  edge.run(1000);
  CHECK(model.flows().empty());
  CHECK(edge.slots.serves(0));
}

TEST_CASE("a switch with one table is wired, and offloads nothing") {
  model_switch model;
  model.tables = 1;
  model.ports.pop_back();
  edge_process edge{model};
  CHECK(model.rows.size() == 4);
  CHECK_FALSE(edge.slots.serves(0));
  CHECK(edge.slots.has_link(2) == false);
  CHECK(edge.tested.status().problem == "the switch has no port c");
}

TEST_CASE("a port that takes another's id is not wired until the switch has confirmed that") {
  model_switch model;
  edge_process edge{model};
  CHECK(edge.slots.await_wiring({}));
  edge.slots.add_port(1, {"c", 7, 1500});
  REQUIRE(edge.tested.advance(edge.now_ns));
  REQUIRE(edge.tested.advance(edge.now_ns));
  CHECK_FALSE(edge.slots.await_wiring({}));
  edge.connect(); // the changes were lost with the session
  REQUIRE(edge.tested.advance(edge.now_ns));
  CHECK_FALSE(edge.slots.await_wiring({}));
  edge.run(200);
  CHECK(edge.slots.await_wiring({}));
}

TEST_CASE("an action is refused if a packet could be too long for it") {
  model_switch model;
  edge_process edge{model};
  auto narrow = udp_flow(1);
  narrow.action.mtu = 1499;
  CHECK_FALSE(edge.slots.put(narrow));
}

TEST_CASE("a switch that is silent, or speaks another version, ends the session with a reason") {
  entry_slots slots{64, 1500, [] {}};
  controller tested{{"lab.edge", "soft"}, slots, 1};
  tested.connect(0);
  CHECK(tested.advance(session::answer_timeout_ns - 1));
  CHECK(tested.advance(session::answer_timeout_ns).error() == "the switch has not answered for 3 s");
  tested.disconnect();
  tested.connect(0);
  const bytes of_1_0{std::byte{1}, {}, {}, std::byte{8}, {}, {}, {}, {}};
  CHECK_THAT(tested.receive(of_1_0, 0).error(), Catch::Contains("does not speak OpenFlow 1.3"));
}

TEST_CASE("whatever happens to session and switch, it ends with the flows that hold, and what others put there") {
  const auto seed = Catch::rngSeed() + GENERATE(range(0U, 30U));
  INFO("seed " << seed);
  std::mt19937 random{seed};
  model_switch model;
  const model_switch::key foreign{1, 5, {}};
  model.rows[foreign] = {.cookie = 42};
  edge_process edge{model, seed};
  std::map<std::uint16_t, offload::handle> held;
  std::set<std::uint16_t> live;
  for (int i = 0; i < 200; ++i) {
    const auto port = static_cast<std::uint16_t>(1 + random() % 20);
    const auto path = 2 + 2 * (port % 3U);
    switch (random() % 12) {
    case 0:
      edge.slots.revoke(path);
      std::erase_if(live, [&](auto other) { return other % 3 == port % 3; });
      break;
    case 1:
      if (live.erase(port); held.contains(port) && edge.slots.stop(held[port]))
        edge.slots.release(held.extract(port).mapped());
      break;
    case 2: // the session ends, with changes on their way
      REQUIRE(edge.tested.advance(edge.now_ns));
      if (random() % 2 == 0)
        (void)model.answer(edge.tested.take_output());
      edge.connect();
      break;
    case 3: // by hand, or in a restart
      std::erase_if(model.rows, [&](const auto& each) { return each.first != foreign && random() % 4 == 0; });
      break;
    case 4:
    case 5: edge.run(random() % 300); break;
    default: held[port] = edge.put(udp_flow(port, path)); live.insert(port);
    }
  }
  edge.run(3000);
  std::set<std::uint16_t> in_switch;
  for (const auto& [port, row] : model.flows())
    in_switch.insert(port);
  CHECK(in_switch == live);
  CHECK(model.rows.at(foreign).cookie == 42);
  CHECK(rows_in(model, 0) == 9); // two of wiring and a gate for each port
  edge.tested.withdraw();
  REQUIRE(edge.tested.receive(model.answer(edge.tested.take_output()), edge.now_ns));
  CHECK(model.rows.size() == 1);
}

TEST_CASE("lcores put and stop entries while the session's thread reads them", "[threads]") {
  entry_slots slots{256, 1500, [] {}};
  openflow::testing::add_three_ports(slots);
  std::atomic<int> running{2};
  std::atomic<unsigned> without_counts{0};
  const auto lcore = [&](std::uint16_t first) {
    for (std::uint16_t port = first; port < first + 300; ++port) {
      std::optional<offload::handle> handle;
      while (!(handle = slots.put(udp_flow(port))))
        std::this_thread::yield();
      while (!slots.stop(*handle))
        std::this_thread::yield();
      without_counts += slots.read(*handle).packets != port ? 1 : 0;
      slots.release(*handle);
    }
    --running;
  };
  const std::jthread one{lcore, 1}, other{lcore, 1000};
  while (running > 0) {
    slots.take_changed([&](offload::handle at, const entry_slots::wanted_entry& wanted) {
      if (!wanted.is_stopped)
        return;
      slots.count(at, {wanted.entry.match.tuple.source_port, 0});
      slots.finish(at);
    });
    std::this_thread::yield();
  }
  CHECK(without_counts == 0);
}
