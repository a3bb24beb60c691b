#include "actors/edge/messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"
#include "tests/edges/story.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

using namespace glocal;
using namespace glocal::edges;
using namespace std::chrono_literals;

namespace {

namespace names = actors::edge_names;
using stage = connection::phase;

/// For a replay: where all is, and why packets are dropped just now.
void tell_state(story& it) {
  auto& cluster = it.cluster;
  const auto each_row = [&]<class Value>(store::table table, std::function<std::string(const Value&)> text) {
    for (const auto& row : cluster.scan(table).value_or(std::vector<store::entry>{}))
      spdlog::debug("{}: {}", store::name(table), text(model::decode<Value>(row.value).value()));
  };
  each_row.operator()<model::vnf_instance>(store::table::instances, [](const auto& row) {
    return fmt::format("{} {} at {}, next '{}'", row.name, to_string(row.phase), row.node, row.next_node);
  });
  each_row.operator()<model::service_path>(store::table::paths, [](const auto& row) {
    return fmt::format("{:06x} {}", row.id, fmt::join(row.instances, " "));
  });
  each_row.operator()<model::flow_record>(store::table::flows, [](const auto& row) {
    return fmt::format("{} of {} on {:06x}", to_string(row.forward), row.initiator, row.path);
  });
  std::map<std::string, std::uint64_t> drops;
  for (const bool is_after : {false, true}) {
    it.pass(is_after ? 1s : 0s);
    for (const auto& edge : all_edges)
      for (std::size_t i = 0; i < dataplane::drop_reason_count; ++i) {
        const auto what = fmt::format("{} at {}", to_string(static_cast<dataplane::drop_reason>(i)), edge);
        const auto count = cluster.counters_of(edge).drops[i].value();
        if (const auto before = std::exchange(drops[what], count); is_after && count > before)
          spdlog::debug("dropped: {} {}", count - before, what);
      }
  }
}

/// Each connection that is open is answered, and has a row: of the edge where its host is, on that edge's lease.
void check_connections(story& it) {
  auto& cluster = it.cluster;
  for (const auto& each : it.users.connections) {
    INFO(to_string(each.tuple));
    REQUIRE((each.is == stage::open || each.is == stage::over));
    if (each.is == stage::over)
      continue;
    REQUIRE(cluster.now() - each.answered < 2s);
    const auto row =
        cluster.execute(store::get_op{store::table::flows, model::keys::flow(0, each.tuple)}).value().found;
    REQUIRE(row);
    const auto& edge = it.users.hosts[each.client].edge;
    const auto record = model::decode<model::flow_record>(row->value).value();
    REQUIRE(record.initiator == edge);
    REQUIRE(row->lease == cluster.lease_of(edge));
    const auto path = cluster.execute(store::get_op{store::table::paths, model::keys::path(record.path)}).value().found;
    REQUIRE(path);
    const auto instances = model::decode<model::service_path>(path->value).value().instances;
    REQUIRE_THAT(instances, Catch::Contains(each.instances));
    if (it.users.chains.at(each.service).size() == 1) // else nobody knows which class it has gone past
      REQUIRE_THAT(instances, !Catch::VectorContains(std::string{model::bypassed}));
    it.pass(0ms);
  }
}

void check_nothing_is_left(simulated_cluster& cluster) {
  const auto rows = cluster.scan(store::table::flows).value();
  for (const auto& row : rows) {
    const auto record = model::decode<model::flow_record>(row.value).value();
    FAIL("a row of " << record.initiator << " is left: " << to_string(record.forward));
  }
  for (const auto& edge : all_edges) {
    INFO(edge);
    const auto& counted = cluster.counters_of(edge);
    REQUIRE(counted.flows_now.value() + counted.flows_waiting.value() + counted.flows_dormant.value() == 0);
    for (const auto& port : counted.ports)
      if (port.flows_now.value() != 0)
        FAIL("flows are counted at a port");
    for (const auto& path : counted.paths)
      if (path.flows_now.value() != 0 || path.flows_here.value() != 0)
        FAIL("flows are counted on a path");
    for (const auto& [name, actor] : cluster.machines.at(edge).transport.directory->entries()) {
      if (!name.starts_with(names::service_module(edge, "")))
        continue;
      INFO(name);
      auto state = cluster.state_of(edge, name);
      REQUIRE((state["ready"] == "true" || state["removed"] == "true"));
      REQUIRE(state["flows_remembered"] == "0");
      REQUIRE(state["unpublished"] == "0");
      REQUIRE(state["unerased"] == "0");
    }
  }
}

} // namespace

TEST_CASE("whatever befalls the edges, flows keep to their chains, go on afterwards, and leave nothing behind") {
  const auto* given = std::getenv("GLOCAL_SEED");
  const auto seed = given != nullptr ? std::strtoull(given, nullptr, 10) : GENERATE(range(1ULL, GLOCAL_SEEDS + 1ULL));
  INFO("replay: GLOCAL_SEED=" << seed << " edges_test");
  spdlog::set_level(given != nullptr ? spdlog::level::debug : spdlog::level::off);
  story it{seed};
  for (int i = 0; i < 40; ++i)
    it.step();
  it.mend();
  for (auto& each : it.users.connections) {
    each.silent_until = {};
    each.server_asks = false;
  }
  it.pass(20s);
  for (int i = 0; i < 4; ++i)
    it.begin_connection();
  it.pass(15s);
  tell_state(it);
  REQUIRE(it.users.wrongs == std::vector<std::string>{});
  if (!it.forgets_flows())
    check_connections(it);

  for (auto& each : it.users.connections)
    each.is = each.is == stage::open ? stage::closing : stage::over;
  it.pass(5s);
  for (auto& each : it.users.connections)
    each.is = stage::over;
  it.has_chatter = false;
  it.pass(it.cluster.config.flow.established_timeout + 2 * it.cluster.config.flow.idle_timeout);
  REQUIRE(it.users.wrongs == std::vector<std::string>{});
  check_nothing_is_left(it.cluster);
}
