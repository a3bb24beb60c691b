#include "actors/store/client/store_cache.hpp"

#include "actors/store/tests/store_cluster_test.hpp"

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;
using store::get_op;
using store::op_code;
using store::put_op;
using store::table;

namespace {

/// Users of the node share a cache; `other` writes past it, as other nodes do.
struct cached_cluster : store_cluster {
  explicit cached_cluster(std::optional<std::uint64_t> seed = std::nullopt) : store_cluster{seed} {
    cache = sim.own(sim.system().spawn<store_cache>(store::cache_options{}, client));
    cached = std::make_unique<remote_store>(sim.own(sim.system().spawn<store_user>("cached", cache)));
  }
  glocal::store::store& subject() override { return *cached; }

  std::string value(const std::string& key, std::chrono::milliseconds within = 3s) {
    std::optional<std::string> out;
    cached->get(table::paths, key, [&](auto result) {
      out = result ? result->found ? result->found->value : "" : std::string{store::name(result.error())};
    });
    sim.run();
    for (auto waited = 0ms; !out && waited < within; waited += 100ms)
      sim.advance(100ms);
    REQUIRE(out);
    return *out;
  }
  void write_elsewhere(const std::string& key, const std::string& to) {
    bool done = false;
    user->put(table::paths, key, to, 0, [&](auto result) { done = result && result->ok(); });
    sim.run();
    for (auto waited = 0ms; !done && waited < 3s; waited += 100ms)
      sim.advance(100ms);
    REQUIRE(done);
  }
  std::string said(const std::string& key) { return state("store cache", key); }
  /// The store nodes have clients too.
  std::size_t of_clients(const std::string& key) {
    std::size_t sum = 0;
    for (const auto& each : states("store client", key))
      sum += std::stoul(each);
    return sum;
  }

  caf::actor cache;
  std::unique_ptr<remote_store> cached;
};

} // namespace

TEST_CASE("a store behind a cache keeps the contract of a store") {
  const auto seed = GENERATE(0u, 1u, 2u);
  INFO("seed " << seed);
  cached_cluster cluster{seed == 0 ? std::nullopt : std::optional<std::uint64_t>{seed}};
  check_store_contract(cluster);
}

TEST_CASE_METHOD(cached_cluster, "a second read costs no frame, and follows what others write") {
  write_elsewhere("p", "1");
  CHECK(value("p") == "1"); // opens the watch
  CHECK(value("p") == "1"); // fills
  const auto frames = of_clients("frames");
  CHECK(value("p") == "1");
  CHECK(of_clients("frames") == frames);
  CHECK(said("paths_hits") == "1");
  CHECK(said("hit_percent") == "33");
  write_elsewhere("p", "2");
  CHECK(value("p") == "2");
  CHECK(said("paths_hits") == "2");
  CHECK(said("entries") == "1");
}

TEST_CASE_METHOD(cached_cluster, "a table that is only written here is not watched") {
  cached->put(table::paths, "p", "1", 0, [](const auto& result) { CHECK(result); });
  sim.advance(1s);
  CHECK(said("feeds") == "0");
  CHECK(value("p") == "1");
  CHECK(said("feeds") == "1");
}

TEST_CASE_METHOD(cached_cluster, "what was written here is read here at once, and beside it in a batch") {
  REQUIRE(value("p").empty());
  const auto put = [&](const std::string& to) {
    std::vector<std::string> seen;
    cached->execute({put_op{table::paths, "p", to}, get_op{table::paths, "p"}, get_op{table::flows, "f"}},
                    [&](const auto& results) {
                      REQUIRE(results);
                      REQUIRE(results->size() == 3);
                      seen.push_back((*results)[1].found->value);
                      CHECK((*results)[2].code == op_code::not_found);
                    });
    // Sent before the write is answered.
    cached->get(table::paths, "p", [&](const auto& result) { seen.push_back(result->found->value); });
    sim.run();
    REQUIRE(seen == std::vector{to, to});
  };
  for (int i = 0; i < 10; ++i) {
    put(std::to_string(i));
    CHECK(value("p") == std::to_string(i));
  }
}

TEST_CASE_METHOD(cached_cluster,
                 "a cut stream makes the cache suspect; its reads fail or are true until it is live again") {
  write_elsewhere("p", "1");
  CHECK(value("p") == "1");
  CHECK(value("p") == "1");
  CHECK(value("p") == "1");
  REQUIRE(said("paths_hits") == "1");
  const auto primary = primary_of(table::paths, "p");

  // What the store nodes send is lost: the watch hears nothing of what an edge elsewhere writes.
  const auto far = sim.node("e2");
  store_client_settings settings;
  settings.ring = ring;
  const auto far_client = sim.own(sim.system().spawn<store_client>(settings, far));
  far.directory->add(std::string{store_client_name}, far_client);
  remote_store elsewhere{sim.own(sim.system().spawn<store_user>("far", far_client))};
  sim.run();
  sim.network().set_faults(
      [](const runtime::frame_event& frame) -> runtime::frame_verdict { return {frame.to == "e1", 0ms}; });
  bool written = false;
  elsewhere.put(table::paths, "p", "2", 0, [&](auto result) { written = result && result->ok(); });
  sim.run();
  REQUIRE(written);
  // Within the bound the cache may say what was; after it, never.
  CHECK(value("p") == "1");
  sim.advance(4100ms);
  CHECK(said("paths_live") == "false");
  CHECK(value("p") != "1");
  CHECK(said("paths_suspect") == "2");
  sim.network().set_faults({});
  for (auto waited = 0ms; said("paths_live") != "true"; waited += 100ms) {
    REQUIRE(waited < 10s);
    sim.advance(100ms);
  }
  CHECK(value("p") == "2");
  far.directory->clear();
}

TEST_CASE_METHOD(cached_cluster, "what a revoked lease took is not read again") {
  bool granted = false, revoked = false;
  cached->grant_lease(7, 60s, [&](auto result) { granted = bool{result}; });
  sim.run();
  REQUIRE(granted);
  cached->put(table::paths, "p", "1", 7, [](const auto&) {});
  sim.run();
  CHECK(value("p") == "1");
  CHECK(value("p") == "1");
  cached->revoke_lease(7, [&](auto result) { revoked = bool{result}; });
  sim.run();
  REQUIRE(revoked);
  CHECK(value("p").empty());
}

TEST_CASE_METHOD(cached_cluster,
                 "more watches than a store node takes are all live, and a change comes once for them") {
  const auto count = 2 * store_node_settings{}.max_streams_per_client;
  write_elsewhere("p", "1");
  std::size_t live = 0;
  std::map<std::string, std::size_t> told;
  for (std::size_t i = 0; i < count; ++i)
    (void)cached->watch(table::paths, i % 2 == 0 ? "p" : "q" + std::to_string(i), [&](const auto& event) {
      live += event.what == store::watch_event::kind::live ? 1 : 0;
      told[event.entry.value] += event.what == store::watch_event::kind::put ? 1 : 0;
    });
  sim.advance(1s);
  CHECK(live == count);
  CHECK(told["1"] == count / 2);
  const auto events = of_clients("watch_events");
  write_elsewhere("p", "2");
  sim.advance(1s);
  CHECK(told["2"] == count / 2);
  CHECK(of_clients("watch_events") == events + 1);
}

TEST_CASE_METHOD(cached_cluster, "a shared watch outlives who opened it, and ends with the last who has it") {
  write_elsewhere("p", "1");
  const auto others = of_clients("watches");
  const auto opener = sim.own(sim.system().spawn<store_user>("opener", cache));
  remote_store first{opener};
  (void)first.watch(table::paths, "", [](const auto&) {});
  sim.advance(1s);
  std::vector<std::string> told;
  const auto id = cached->watch(table::paths, "", [&](const auto& event) { told.push_back(event.entry.value); });
  sim.run();
  caf::anon_send_exit(opener, caf::exit_reason::kill);
  write_elsewhere("p", "2");
  sim.advance(1s);
  CHECK(told == std::vector<std::string>{"1", "", "2"});
  CHECK(said("watches") == "1");
  CHECK(of_clients("watches") == others + 1);
  cached->unwatch(id);
  sim.run();
  CHECK(of_clients("watches") == others);
}
