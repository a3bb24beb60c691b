// glocal-soak: real store nodes and a real etcd under load and faults for as long as one likes, and whether what
// clients were told holds together.

#include "base/log.hpp"
#include "tests/etcd/etcd_cluster.hpp"
#include "tests/store/workload.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <random>
#include <stdexcept>

using namespace glocal;
using namespace glocal::test;
using namespace std::chrono_literals;

namespace {

constexpr auto patience = 60s;
/// What clients must get done in a fault before it is mended: somebody has taken over.
constexpr std::size_t progress_in_fault = 500;
/// With cold rows: the least that a node may have, and values so large that a few thousand operations fill it.
constexpr std::size_t small_memory_mib = 64, large_value_bytes = std::size_t{16} << 10;

struct plan {
  std::size_t nodes = 3, slots = 32, replicas = 3, operations = 0, clients = 32, calm = 500;
  double seconds = 0;
  unsigned round_trip_ms = 0, mbit_per_s = 0;
  std::uint64_t seed = 1;
  bool cold = false, embedded = false;
  std::vector<std::string> faults;
};

class soak {
public:
  explicit soak(const plan& what)
      : plan_{what}, random_{what.seed}, etcd_{what.embedded ? nullptr : std::make_unique<etcd_cluster>()},
        cluster_{{.program = GLOCALD,
                  .nodes = what.nodes,
                  .slots = what.slots,
                  .replicas = what.replicas,
                  .etcd = etcd_ ? etcd_->endpoints() : std::vector<std::string>{},
                  .relays = true,
                  .round_trip = std::chrono::milliseconds{what.round_trip_ms},
                  .mbit_per_s = what.mbit_per_s,
                  .memory_mib = what.cold ? small_memory_mib : 0,
                  .failing_disk = FAILING_DISK}} {
    cluster_.await_whole(patience);
  }

  workload::outcome run() {
    checked_load::options how;
    how.clients = plan_.clients;
    how.keys = 3 * plan_.clients / 4;
    how.seed = plan_.seed;
    how.scans_and_watches = true;
    if (plan_.cold) {
      // Each node has twice what fits. A key is wanted by a few at once, and then not until it has left memory.
      const auto rows = 2 * (small_memory_mib << 20) / large_value_bytes * plan_.nodes / plan_.replicas;
      how.value_bytes = large_value_bytes;
      how.operations_per_key = 4;
      how.generations = std::max<std::size_t>(rows / how.keys, 1);
    }
    began_ = clock::now();
    workload load{cluster_, how};
    while (!done(load)) {
      const auto& fault = plan_.faults[random_() % plan_.faults.size()];
      if (plan_.cold) // so that some rows are found in a cache and some have to be waited for
        cluster_.drop_cache(random_() % cluster_.size());
      const auto began = clock::now();
      const auto what = known_faults().at(fault)(*this, load);
      cluster_.await_whole(patience);
      ++faults_;
      std::printf("[%7.1f s] %9zu operations; %s, whole again after %.1f s\n", seconds_since(began_),
                  load.acknowledged(), what.c_str(), seconds_since(began));
      if (!done(load))
        load.await_progress(plan_.calm, patience);
    }
    auto out = load.end(patience);
    if (plan_.cold && out.violations.empty())
      check_cold_rows();
    return out;
  }

  [[nodiscard]] std::size_t faults() const noexcept { return faults_; }

  using fault = std::function<std::string(soak&, workload&)>;
  static const std::map<std::string, fault>& known_faults() {
    static const std::map<std::string, fault> all{
        {"kill", [](soak& in, workload& load) { return in.kill(load, false); }},
        {"wipe", [](soak& in, workload& load) { return in.kill(load, true); }},
        {"stop", [](soak& in, workload& load) { return in.stop(load); }},
        {"hang", [](soak& in, workload& load) { return in.hang(load); }},
        {"slow", [](soak& in, workload& load) { return in.slow_down(load); }},
        {"far", [](soak& in, workload& load) { return in.send_away(load); }},
        {"cut", [](soak& in, workload& load) { return in.cut(load); }},
        {"isolate", [](soak& in, workload& load) { return in.isolate(load); }},
        {"all", [](soak& in, workload& load) { return in.kill_all(load); }},
        {"register",
         [](soak& in, workload& load) { return in.etcd_ ? in.stop_etcd(load) : in.replace_register(load); }},
    };
    return all;
  }

private:
  using clock = std::chrono::steady_clock;

  static double seconds_since(clock::time_point begin) {
    return std::chrono::duration<double>(clock::now() - begin).count();
  }
  bool done(const workload& load) const {
    return (plan_.operations > 0 && load.acknowledged() >= plan_.operations) ||
           (plan_.seconds > 0 && seconds_since(began_) >= plan_.seconds);
  }
  /// Else the run has not shown what it was to.
  void check_cold_rows() const {
    std::size_t cold = 0, read = 0;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      cold += cluster_.cold_rows(i);
      read += cluster_.cold_rows_read(i);
    }
    if (cold == 0)
      throw std::runtime_error{"no row is cold: let it run for more --operations"};
    std::printf("%zu copies of rows are cold; readers brought %zu since their nodes started last\n", cold, read);
  }
  static std::string name(std::size_t node) { return "s" + std::to_string(node + 1); }
  /// Half of them hit where most is going on. Never the node of an embedded register: without it nobody takes over.
  std::size_t victim() {
    const auto node = random_() % 2 == 0 ? busiest(cluster_) : random_() % cluster_.size();
    return plan_.embedded && node == host_ ? (node + 1 + random_() % (cluster_.size() - 1)) % cluster_.size() : node;
  }

  std::string kill(const workload& load, bool wiped) {
    const auto node = victim();
    cluster_.kill(node);
    if (wiped)
      cluster_.wipe(node);
    load.await_progress(progress_in_fault, patience);
    cluster_.start(node);
    return name(node) + (wiped ? " killed, its disk wiped" : " killed");
  }
  std::string stop(const workload& load) {
    const auto node = victim();
    cluster_.at(node).stop();
    load.await_progress(progress_in_fault, patience);
    cluster_.at(node).resume();
    return name(node) + " stopped";
  }
  std::string hang(const workload& load) {
    const auto node = victim();
    cluster_.hang_disk(node);
    cluster_.await(patience, name(node) + " does not miss its disk", [&] { return cluster_.is_stalled(node); });
    load.await_progress(progress_in_fault, patience);
    cluster_.mend_disk(node);
    return name(node) + "'s disk hung";
  }
  std::string slow_down(const workload& load) {
    const auto node = victim();
    cluster_.slow_disk(node);
    load.await_progress(progress_in_fault, patience);
    cluster_.mend_disk(node);
    return name(node) + "'s disk slow";
  }
  /// From a heartbeat's half to more than the time after which a silent member is dropped.
  std::string send_away(const workload& load) {
    const auto node = victim();
    const auto detour = 25ms * (1 << random_() % 6);
    cluster_.set_detour(node, detour);
    load.await_progress(progress_in_fault, patience);
    cluster_.set_detour(node, 0ms);
    return name(node) + " " + std::to_string(detour.count()) + " ms further away";
  }
  std::string cut(const workload& load) {
    const auto one = victim();
    const auto other = (one + 1 + random_() % (cluster_.size() - 1)) % cluster_.size();
    cluster_.cut_link(one, other);
    load.await_progress(progress_in_fault, patience);
    cluster_.mend_links();
    return "link " + name(one) + "-" + name(other) + " cut";
  }
  std::string isolate(const workload& load) {
    const auto node = victim();
    cluster_.isolate(node);
    load.await_progress(progress_in_fault, patience);
    cluster_.mend_links();
    return name(node) + " cut off from the others";
  }
  std::string kill_all(const workload&) {
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      cluster_.kill(i);
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      cluster_.start(i);
    return "all killed";
  }
  std::string stop_etcd(const workload& load) {
    auto& member = etcd_->at(random_() % 3);
    member.stop();
    const auto killed = kill(load, false); // or nobody would need the register
    member.resume();
    return "an etcd stopped, and " + killed;
  }
  /// Its node gets a new disk, or gives the register up: alive or dead.
  std::string replace_register(const workload& load) {
    const auto node = host_;
    const auto how = random_() % 3;
    if (how == 0) {
      cluster_.wipe_register_node(node, patience);
      return name(node) + " killed, its disk wiped with the register";
    }
    if (how == 1)
      cluster_.kill(node);
    cluster_.take_register_from(node, patience);
    host_ = node == 0 ? 1 : 0;
    load.await_progress(progress_in_fault, patience);
    if (how == 1)
      cluster_.start(node);
    return "the register taken from " + name(node) + (how == 1 ? ", which was killed" : "");
  }

  const plan plan_;
  /// Of an embedded register.
  std::size_t host_ = 0;
  std::mt19937_64 random_;
  /// Null where the register is embedded.
  std::unique_ptr<etcd_cluster> etcd_;
  store_processes cluster_;
  clock::time_point began_;
  std::size_t faults_ = 0;
};

} // namespace

int main(int argc, char** argv) {
  CLI::App app{
      "Runs real store nodes with a real etcd under load, kills, stops, wipes and cuts them off one after the\n"
      "other, lengthens their links, or lets their disks hang or be slow, and checks that every key's history is\n"
      "linearizable: nothing acknowledged is lost."};
  app.footer("Examples:\n  glocal-soak --operations 1000000\n  glocal-soak --nodes 5 --seconds 120 --seed 7\n"
             "  glocal-soak --rtt 40 --faults far,slow,kill\n"
             "  glocal-soak --faults kill,isolate --seconds 60\n  glocal-soak --cold --operations 100000\n"
             "Exit codes: 0 all held; 1 a history is not linearizable or undecided, or the store did not come back;\n"
             "2 usage.");
  plan what;
  std::vector<std::string> names;
  for (const auto& [name, fault] : soak::known_faults())
    names.push_back(name);
  // Those two hold all clients up for seconds, in which the others strike many times.
  std::ranges::copy_if(names, std::back_inserter(what.faults),
                       [](auto& name) { return name != "far" && name != "slow"; });
  app.add_option("--nodes", what.nodes, "Store nodes")->check(CLI::Range(3, 64))->capture_default_str();
  app.add_option("--slots", what.slots)->check(CLI::Range(std::size_t{1}, store::limits::slots))->capture_default_str();
  app.add_option("--replicas", what.replicas, "Copies of each slot; fewer than three could not go on during a fault")
      ->check(CLI::Range(3, 7))
      ->capture_default_str();
  app.add_flag("--embedded", what.embedded,
               "The register is at a node, not in etcd; only the fault 'register' hits that node");
  app.add_option("--operations", what.operations, "Acknowledged, until it ends");
  app.add_option("--seconds", what.seconds, "Until it ends; 60 when neither is given");
  app.add_option("--clients", what.clients, "Operations under way at once")
      ->check(CLI::Range(2, 1024))
      ->capture_default_str();
  app.add_option("--calm", what.calm, "Operations between two faults")->capture_default_str();
  app.add_flag("--cold", what.cold, "Twice as many rows as the nodes' memory holds, which are wanted again in turn");
  app.add_option("--mbit", what.mbit_per_s, "Mbit/s from each store node to each other one")
      ->check(CLI::Range(1, 100'000));
  app.add_option("--rtt", what.round_trip_ms, "Milliseconds of a round trip between any two store nodes, all the time")
      ->check(CLI::Range(0, 10'000));
  app.add_option("--seed", what.seed, "Of the choice of operations and faults")->capture_default_str();
  app.add_option("--faults", what.faults,
                 "Some of " + CLI::detail::join(names, ", ") + "; default: all but far and slow")
      ->delimiter(',')
      ->check(CLI::IsMember(names));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (what.replicas > what.nodes) {
    std::fprintf(stderr, "glocal-soak: give no more --replicas than --nodes\n");
    return 2;
  }
  if (what.operations == 0 && what.seconds == 0)
    what.seconds = 60;
  std::setvbuf(stdout, nullptr, _IOLBF, 1 << 16); // a run that is stopped has still said what it found
  spdlog::set_level(spdlog::level::err);          // connections come and go, and nodes' logs are elsewhere
  std::printf("seed %llu: --seed %llu repeats its choices\n", static_cast<unsigned long long>(what.seed),
              static_cast<unsigned long long>(what.seed));
  try {
    soak work{what};
    const auto found = work.run();
    std::printf("%zu nodes, %zu faults: %s; %zu violations\n", what.nodes, work.faults(), describe(found).c_str(),
                found.violations.size());
    for (const auto& each : found.violations)
      std::printf("%s\n", each.c_str());
    for (const auto& each : found.undecided)
      std::printf("%s\n", each.c_str());
    return found.violations.empty() && found.undecided.empty() ? 0 : 1;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "glocal-soak: %s\n", error.what());
    return 1;
  }
}
