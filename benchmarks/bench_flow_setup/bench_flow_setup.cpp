// New flows a second: from a flow's first packet to its entries in both directions, through the real switch and the
// real actors of an edge. Against a store that answers at once (what the edge itself can do), against three store nodes
// that each sync every flow, and with the same decision taken at a central node some milliseconds away, which is what
// the paper argues against.

#include "base/log.hpp"
#include "base/memory.hpp"
#include "base/os/processors.hpp"
#include "benchmarks/bench_flow_setup/loaded_edge.hpp"
#include "node/config/flow_sizing.hpp"
#include "node/roles/edge_actors.hpp"
#include "store/api/types.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <iostream>

namespace {

using namespace glocal;
using namespace glocal::bench;
using namespace std::chrono_literals;
using nlohmann::json;

struct arguments {
  std::vector<std::string> only{"null", "durable", "central"};
  double seconds = 4, central_rtt_ms = 20, rate = 0;
  double delay_ms = std::chrono::duration<double, std::milli>{dataplane::switch_config{}.packet_in_delay}.count();
  std::size_t flows = 2'000'000, window = 4096, slots = 64, reserve_mib = 1024;
  int classes = edge_plan{}.classes, instances = edge_plan{}.instances;
  bool as_json = false, pinned = true, realtime = true;
  std::string program;
};

/// What one port may begin by default.
constexpr double usual_short_rate = 20'000;

struct row {
  std::string name;
  edge_plan plan;
};

json to_json(const setup_result& of) {
  if (of.flows.flows == 0)
    throw std::runtime_error{"no flow was set up"};
  json cpu;
  for (const auto& [who, seconds] : of.cpu)
    cpu[who] = seconds * 1e6 / static_cast<double>(std::max<std::uint64_t>(of.flows.flows, 1));
  return {{"flows_per_s", static_cast<double>(of.flows.flows) / of.flows.seconds},
          {"flows", of.flows.flows},
          {"dropped_packets", of.flows.drops},
          {"drops_by_reason", of.flows.drops_by_reason},
          {"p50_us", of.flows.p50_us},
          {"p99_us", of.flows.p99_us},
          {"p999_us", of.flows.p999_us},
          {"max_us", of.flows.max_us},
          {"stolen_share", of.stolen_share},
          {"slow_sync_share", of.slow_sync_share},
          {"cpu_us_per_flow", cpu}};
}

void print(const char* what, const json& of) {
  std::printf("  %-9s %9.0f flows/s   p50 %8.0f  p99 %8.0f  p99.9 %8.0f us   dropped %llu   stolen %.1f %%   slow "
              "syncs %.1f %%\n",
              what, of["flows_per_s"].get<double>(), of["p50_us"].get<double>(), of["p99_us"].get<double>(),
              of["p999_us"].get<double>(), of["dropped_packets"].get<unsigned long long>(),
              100 * of["stolen_share"].get<double>(), 100 * of["slow_sync_share"].get<double>());
  for (const auto& [reason, count] : of["drops_by_reason"].items())
    std::printf("    dropped for %s: %llu\n", reason.c_str(), count.get<unsigned long long>());
  std::printf("    CPU us a flow:");
  for (const auto& [who, time] : of["cpu_us_per_flow"].items())
    std::printf("  %s %.2f", who.c_str(), time.get<double>());
  std::printf("\n");
}

/// Of an edge that has this machine to itself, and no `flow` settings in its cluster file.
dataplane::switch_config default_tables() {
  node::cluster_config config;
  config.flow =
      node::sized_flow_settings(config, config.nodes.emplace_back(), {usable_memory_bytes(), usable_processors()});
  return node::switch_tables_of(config);
}

/// As fast as answers come, and then evenly at half of that or at the rate that is wanted.
json measure(test::store_processes& cluster, const row& what, const arguments& given) {
  const bool is_short = what.name == "short";
  auto plan = what.plan;
  plan.flows = 2 * given.flows;
  plan.tables = is_short ? default_tables() : loaded_switch::unbounded_tables(plan.flows);
  plan.tables.secrets = {1};
  plan.tables.packet_in_delay = std::chrono::microseconds{static_cast<std::int64_t>(given.delay_ms * 1000)};
  const bool is_ending = what.name == "ending" || what.name == "exported";
  if (is_ending)
    plan.tables.closed_linger = 100ms;
  if (what.name == "exported")
    plan.tables.record_interval = 60s;
  plan.classes = given.classes;
  plan.instances = given.instances;
  loaded_edge edge{cluster, plan};
  flow_load load{
      .rate = 0, .window = given.window, .flows = given.flows, .time = std::chrono::duration<double>{given.seconds}};
  load.is_short = is_ending;
  if (is_short) {
    const auto even =
        to_json(edge.run({given.rate > 0 ? given.rate : usual_short_rate, SIZE_MAX, load.flows, load.time, true}));
    if (!given.as_json) {
      std::printf("short connections, in a table of %zu flows\n", plan.tables.flows);
      print("at rate", even);
    }
    return {{"store", what.name}, {"capacity", plan.tables.flows}, {"at_rate", even}};
  }
  const auto full = to_json(edge.run(load));
  load.rate = given.rate > 0 ? given.rate : full["flows_per_s"].get<double>() / 2;
  load.window = SIZE_MAX;
  const auto half = to_json(edge.run(load));
  if (!given.as_json) {
    std::printf("%s\n", what.name.c_str());
    print("full", full);
    print(given.rate > 0 ? "at rate" : "half load", half);
    std::fflush(stdout);
  }
  return {{"store", what.name},
          {"central_rtt_us", plan.central_rtt.count()},
          {"full", full},
          {given.rate > 0 ? "at_rate" : "half_load", half}};
}

} // namespace

int main(int argc, char** argv) {
  arguments given;
  CLI::App app{"New flows a second, from packet-in to programmed in both directions.\n\nExamples:\n"
               "  bench_flow_setup --json > flow_setup.json\n  bench_flow_setup --only null --seconds 2"};
  std::error_code failure;
  given.program = (std::filesystem::read_symlink("/proc/self/exe", failure).parent_path() / "../../tools/glocald")
                      .lexically_normal();
  app.add_option(
         "--only", given.only,
         "null: a store that answers at once; durable: three store nodes; central: as "
         "durable, decided at a node that is --rtt away; short: as durable, with an edge's default table and policers, "
         "and 20,000 TCP connections a second (or --rate) that end at once; ending: as durable, with TCP connections "
         "that end at once and linger for 0.1 s; exported: the same with flow records")
      ->delimiter(',')
      ->check(CLI::IsMember({"null", "durable", "central", "short", "ending", "exported"}));
  app.add_flag_callback(
         "--central", [&] { given.only = {"durable", "central"}; },
         "Local decisions beside central ones: --only durable,central")
      ->excludes("--only");
  app.add_option("--seconds", given.seconds, "Of each load, at most")
      ->capture_default_str()
      ->check(CLI::Range(0.1, 600.0));
  app.add_option("--flows", given.flows, "Of each load, at most: about 500 bytes each")
      ->capture_default_str()
      ->check(CLI::Range(64, 16'000'000));
  app.add_option("--window", given.window, "Flows under way at once")
      ->capture_default_str()
      ->check(CLI::Range(1, 65'536));
  app.add_option("--rate", given.rate, "New flows a second of the even load; 0: half of what the full one reaches")
      ->capture_default_str()
      ->check(CLI::Range(0.0, 10'000'000.0));
  app.add_option("--rtt", given.central_rtt_ms, "Milliseconds to the central node and back")
      ->capture_default_str()
      ->check(CLI::Range(0.1, 1000.0));
  app.add_option("--packet-in-delay", given.delay_ms, "Milliseconds: flow.packet_in_delay of a cluster file")
      ->capture_default_str()
      ->check(CLI::Range(0.0, 5.0));
  app.add_option("--classes", given.classes, "Of the chain")->capture_default_str()->check(CLI::Range(1, 16));
  app.add_option("--instances", given.instances, "Of each class")->capture_default_str()->check(CLI::Range(1, 64));
  app.add_option("--slots", given.slots, "Of the store")
      ->capture_default_str()
      ->check(CLI::Range(std::size_t{1}, store::limits::slots));
  app.add_option("--reserve", given.reserve_mib,
                 "MiB of memory that each store node takes at its start, with room for its log; 0: none")
      ->capture_default_str()
      ->check(CLI::Range(0, 1 << 20));
  app.add_option("--glocald", given.program, "The store nodes' program")->capture_default_str();
  app.add_flag("--pin,!--no-pin", given.pinned,
               "Deal the processors out to the edge and the three store nodes (cpu_set), as by default, or leave them "
               "to the kernel");
  app.add_flag("--realtime,!--no-realtime", given.realtime,
               "Give the edge and the three store nodes real-time priority (realtime), as by default where they are "
               "pinned and it is allowed, or leave them ordinary");
  app.add_flag("--json", given.as_json, "Print JSON instead of text");
  CLI11_PARSE(app, argc, argv);
  glocal::start_logging("bench_flow_setup", "warn");

  const std::chrono::microseconds rtt{static_cast<std::int64_t>(given.central_rtt_ms * 1000)};
  const std::vector<row> rows{{"null", {.store = store_kind::null}},
                              {"durable", {.store = store_kind::durable}},
                              {"central", {.store = store_kind::durable, .central_rtt = rtt}},
                              {"short", {.store = store_kind::durable}},
                              {"ending", {.store = store_kind::durable}},
                              {"exported", {.store = store_kind::durable}}};
  if (app.count("--realtime") == 0 && !given.pinned)
    given.realtime = false;
  if (given.realtime)
    if (const auto tried = realtime_threads::start(); !tried) {
      std::cerr << "bench_flow_setup: " << tried.error() << '\n';
      if (app.count("--realtime") > 0)
        return 4;
      given.realtime = false;
    }
  if (!given.as_json)
    std::printf("with store nodes: %s, %s priority\n", given.pinned ? "pinned" : "not pinned",
                given.realtime ? "real-time" : "ordinary");
  json all = json::array();
  try {
    for (const auto& each : rows) {
      if (std::ranges::find(given.only, each.name) == given.only.end())
        continue;
      // The null store still needs one that has the catalogue.
      const bool is_null = each.plan.store == store_kind::null;
      test::store_processes cluster{{.program = given.program,
                                     .nodes = is_null ? 1u : 3u,
                                     .slots = given.slots,
                                     .reserve_mib = given.reserve_mib,
                                     .pinned = given.pinned && !is_null,
                                     .realtime = given.realtime && !is_null}};
      cluster.await_whole(60s);
      all.push_back(measure(cluster, each, given));
    }
  } catch (const std::exception& error) {
    std::cerr << "bench_flow_setup: " << error.what() << '\n';
    return 1;
  }
  if (given.as_json)
    std::cout << json{{"window", given.window},
                      {"pinned", given.pinned},
                      {"realtime", given.realtime},
                      {"packet_in_delay_ms", given.delay_ms},
                      {"rows", all}}
                     .dump(2)
              << '\n';
  return 0;
}
