#include "actors/edge/service/edge_controller.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/steering/scaler.hpp"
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

template <class Value>
std::vector<Value> rows_of(simulated_cluster& cluster, store::table table) {
  std::vector<Value> out;
  const auto rows = cluster.scan(table).value();
  out.reserve(rows.size());
  for (const auto& row : rows)
    out.push_back(model::decode<Value>(row.value).value());
  return out;
}

/// For a replay: where all is, and why packets are dropped just now.
void tell_state(story& it) {
  auto& cluster = it.cluster;
  for (const auto& row : rows_of<model::vnf_instance>(cluster, store::table::instances))
    spdlog::debug("instances: {} {} at {}, next '{}'", row.name, to_string(row.phase), row.node, row.next_node);
  for (const auto& row : rows_of<model::instance_status>(cluster, store::table::status))
    spdlog::debug("status: {} is {}, with {} flows", row.instance, row.healthy ? "up" : "down", row.flows);
  for (const auto* node : cluster.config.nodes_with(node::role::mano))
    for (const auto& [key, value] : cluster.state_of(node->name, "mano"))
      spdlog::debug("mano of {}: {}: {}", node->name, key, value);
  for (const auto& row : rows_of<model::service_path>(cluster, store::table::paths))
    spdlog::debug("paths: {:06x} {}", row.id, fmt::join(row.instances, " "));
  for (const auto& row : rows_of<model::flow_record>(cluster, store::table::flows))
    spdlog::debug("flows: {} of {} on {:06x}", to_string(row.forward), row.initiator, row.path);
  for (const auto& record : cluster.simulation.observatory().snapshot())
    if (!record.last_error.empty())
      spdlog::debug("last error of {}: {}", record.name, record.last_error);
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
    if (each.may_pass)
      continue;
    REQUIRE((!each.has_errors || cluster.now() - each.warned < 2s));
    const auto key =
        model::keys::flow(it.users.hosts[each.client].tenant, project(cluster.config.flow.key, each.tuple));
    const auto row = cluster.execute(store::get_op{store::table::flows, key}).value().found;
    REQUIRE(row);
    const auto& edge = it.users.edge_of(each);
    const auto record = model::decode<model::flow_record>(row->value).value();
    REQUIRE(record.initiator == edge);
    REQUIRE(row->lease == actors::flow_lease_of(edge, cluster.lease_of(edge)));
    const auto path = cluster.execute(store::get_op{store::table::paths, model::keys::path(record.path)}).value().found;
    REQUIRE(path);
    const auto instances = model::decode<model::service_path>(path->value).value().instances;
    REQUIRE_THAT(instances, Catch::Contains(each.instances));
    if (it.users.services.at(each.service).size() == 1) // else nobody knows which class it has gone past
      REQUIRE_THAT(instances, !Catch::VectorContains(std::string{model::bypassed}));
    it.pass(0ms);
  }
}

void check_nothing_is_left(simulated_cluster& cluster) {
  for (const auto& row : rows_of<model::flow_record>(cluster, store::table::flows))
    FAIL("a row of " << row.initiator << " is left: " << to_string(row.forward));
  for (const auto& row : rows_of<model::service_path>(cluster, store::table::paths))
    REQUIRE(row.handovers.empty());
  for (const auto& edge : all_edges) {
    INFO(edge);
    auto sessions = cluster.state_of(edge, "edge/" + edge + "/sessions");
    REQUIRE(sessions["sessions"] + " " + sessions["waiting"] == "0 0");
    const auto& counted = cluster.counters_of(edge);
    REQUIRE(counted.flows_now.value() + counted.flows_waiting.value() + counted.flows_dormant.value() == 0);
    REQUIRE(counted.flows_waiting_on_paths.value() == 0);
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

/// No order is half done, and rows, reports and digests tell of the functions that are there, and of no others.
void check_instances(simulated_cluster& cluster) {
  std::set<std::string> all, serving, placed;
  // One that is drained is not healed before it is taken back.
  const auto is_spent = [&](const model::vnf_instance& row) {
    return !row.takes_flows() && !cluster.machines.at(row.node).functions->alive(row.name);
  };
  for (const auto& row : rows_of<model::vnf_instance>(cluster, store::table::instances)) {
    INFO(row.name << " is " << to_string(row.phase));
    REQUIRE((row.takes_flows() || row.phase == model::instance_phase::drained));
    REQUIRE(row.next_node.empty());
    REQUIRE(!row.is_successor);
    REQUIRE(row.former_nodes.empty());
    all.insert(row.name + (is_spent(row) ? " is down" : ""));
    placed.insert(row.name + " at " + row.node);
    if (row.takes_flows())
      serving.insert(row.name + " at " + row.node);
  }
  std::set<std::string> running, watched, reported, offered;
  for (const auto& edge : all_edges) {
    const auto& machine = cluster.machines.at(edge);
    for (const auto& [name, function] : machine.functions->running)
      running.insert(fmt::format("{} at {}", name, edge));
    const auto monitors = names::vnf_monitor(edge, "");
    for (const auto& [name, actor] : machine.transport.directory->entries())
      if (name.starts_with(monitors))
        watched.insert(fmt::format("{} at {}", name.substr(monitors.size()), edge));
    INFO(edge);
    REQUIRE(cluster.state_of(edge, names::switch_agent(edge))["instances_here"] ==
            std::to_string(machine.functions->running.size()));
  }
  for (const auto& row : rows_of<model::instance_status>(cluster, store::table::status))
    reported.insert(row.instance + (!row.healthy ? " is down" : row.flows > 0 ? " has flows" : ""));
  for (const auto& row : rows_of<model::class_digest>(cluster, store::table::digests))
    for (const auto& candidate : row.candidates)
      offered.insert(candidate.instance + " at " + candidate.node + (candidate.flows > 0 ? " has flows" : ""));
  REQUIRE(running == placed);
  REQUIRE(watched == placed);
  REQUIRE(reported == all);
  REQUIRE(offered == serving);
}

/// Those of a class with another set-up, a few at a time, from when the last flow has ended.
void await_replacements(story& it) {
  constexpr auto time_for_one = 10s;
  auto rows = rows_of<model::vnf_instance>(it.cluster, store::table::instances);
  for (auto left = rows.size(); left > 0; --left) {
    it.pass(time_for_one);
    if (const auto before = std::exchange(rows, rows_of<model::vnf_instance>(it.cluster, store::table::instances));
        before == rows)
      return;
  }
}

/// One instance at a time, from when the last flow has ended: none that was made for the load is left.
void check_scales_in(story& it) {
  for (const auto& vnf_class : it.cluster.config.vnf_classes) {
    if (!vnf_class.scale)
      continue;
    constexpr auto time_to_end = 10s;
    it.pass((vnf_class.scale->max - vnf_class.scale->min) * (actors::scaling_pace{}.in_after + time_to_end));
    auto serving = rows_of<model::vnf_instance>(it.cluster, store::table::instances);
    std::erase_if(serving, [&](const auto& row) { return row.vnf_class != vnf_class.name || !row.takes_flows(); });
    INFO(vnf_class.name << " has " << serving.size() << " instances");
    REQUIRE((serving.size() <= vnf_class.scale->min || std::ranges::none_of(serving, &model::vnf_instance::is_scaled)));
  }
}

/// No row leads to where an edge was, or to an attachment that it had.
void check_places(simulated_cluster& cluster) {
  const auto rloc_of = [&](const std::string& edge) {
    return cluster.machines.at(edge).config->underlay->rloc.address;
  };
  for (const auto& row : rows_of<model::vnf_instance>(cluster, store::table::instances))
    REQUIRE(row.rloc == rloc_of(row.node));
  std::set<std::string> mapped, attached;
  for (const auto& row : rows_of<model::eid_mapping>(cluster, store::table::mappings)) {
    if (row.registration)
      continue;
    REQUIRE(row.rloc == rloc_of(row.node));
    if (row.attachment.empty())
      mapped.insert(to_string(row.eid) + " at " + row.node);
  }
  for (const auto& edge : all_edges)
    for (const auto& attachment : cluster.machines.at(edge).config->attachments)
      for (const auto& prefix : attachment.prefixes)
        attached.insert(fmt::format("{} at {}", to_string(prefix), edge));
  REQUIRE(mapped == attached);
}

/// All edges hear each other, and no actor was sent what it does not understand.
void check_actors(simulated_cluster& cluster) {
  for (const auto& edge : all_edges)
    for (const auto& [other, state] : cluster.state_of(edge, names::link_prober(edge))) {
      INFO("from " << edge << " to " << other << ": " << state);
      REQUIRE((other == "links" || state.ends_with(" 0 % lost")));
    }
  for (const auto& record : cluster.simulation.observatory().snapshot()) {
    INFO(record.name << ": " << record.last_error);
    REQUIRE(record.unhandled == 0);
  }
}

/// The one that is given, whose story is then told, or each from 1 to `count`.
std::uint64_t next_seed(std::uint64_t count) {
  const auto* given = std::getenv("GLOCAL_SEED");
  spdlog::set_level(given != nullptr ? spdlog::level::debug : spdlog::level::off);
  return given != nullptr ? std::strtoull(given, nullptr, 10) : GENERATE_COPY(range<std::uint64_t>(1, count + 1));
}

void check_story(std::uint64_t seed, size of) {
  story it{seed, of};
  for (int i = 0; i < 50; ++i)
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
  REQUIRE_THAT(it.users.wrongs, Catch::Equals(std::vector<std::string>{}));
  if (!it.forgets_flows())
    check_connections(it);

  for (auto& each : it.users.connections)
    each.is = each.is == stage::open ? stage::closing : stage::over;
  it.pass(5s);
  for (auto& each : it.users.connections)
    each.is = stage::over;
  it.has_chatter = false;
  it.pass(it.cluster.config.flow.established_timeout + 2 * it.cluster.config.flow.idle_timeout);
  REQUIRE_THAT(it.users.wrongs, Catch::Equals(std::vector<std::string>{}));
  check_nothing_is_left(it.cluster);
  check_scales_in(it);
  if (of == size::large)
    await_replacements(it);
  tell_state(it);
  check_instances(it.cluster);
  check_places(it.cluster);
  check_actors(it.cluster);
}

} // namespace

TEST_CASE("whatever befalls the edges, flows keep to their chains, go on afterwards, and leave nothing behind") {
  const auto seed = next_seed(GLOCAL_SEEDS);
  INFO("replay: GLOCAL_SEED=" << seed << " edges_test 'whatever*'");
  check_story(seed, size::small);
}

TEST_CASE("large classes and crowds of flows change nothing of that", GLOCAL_LARGE_TAG) {
  const auto seed = next_seed(1);
  INFO("replay: GLOCAL_SEED=" << seed << " edges_test 'large*'");
  check_story(seed, size::large);
}
