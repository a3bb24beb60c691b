#include "actors/store/tests/store_cluster_test.hpp"

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;
using store::table;

TEST_CASE("the store of three nodes keeps the contract of a store") {
  store_cluster cluster;
  check_store_contract(cluster);
}

TEST_CASE("the store of three nodes keeps the contract in whatever order its actors run") {
  const auto seed = GENERATE(1u, 2u, 3u);
  INFO("seed " << seed);
  store_cluster cluster{seed};
  check_store_contract(cluster);
}

TEST_CASE_METHOD(store_cluster,
                 "operations that are answered in parts wait for their own nodes, and each has one answer") {
  const store::batch operations{store::put_if_absent_op{table::flows, key_at("s2", table::flows), "a"},
                                store::put_if_absent_op{table::flows, key_at("s1", table::flows), "b"},
                                store::put_if_absent_op{table::flows, key_at("s3", table::flows), "c"},
                                store::put_if_absent_op{table::flows, key_at("s1", table::flows, 1), "d"}};
  // By place in the batch: each answer's value, or why there is none.
  std::multimap<std::size_t, std::string> heard;
  const auto hear = [&](std::span<const std::uint32_t> places, const store::batch_reply& reply) {
    for (std::size_t i = 0; i < (places.empty() ? operations.size() : places.size()); ++i) {
      const auto place = places.empty() ? i : places[i];
      if (!places.empty() || !heard.contains(place))
        heard.emplace(place, reply                                          ? (*reply)[i].found->value
                             : reply.error() == store::store_error::timeout ? "timeout"
                                                                            : "refused");
    }
  };
  const auto asker = sim.own(sim.system().spawn<store_user>("asker", client));
  const auto ask = [&] {
    caf::anon_send(asker, test_call{[&](store::store& target) {
                     dynamic_cast<actor_store&>(target).execute_in_parts(operations, hear);
                   }});
    sim.run();
    sim.advance(50ms);
  };
  const auto all = [&] {
    std::string out;
    for (const auto& [place, answer] : heard)
      out += std::to_string(place) + ' ' + answer + ", ";
    return out;
  };
  SECTION("a node is silent until another one has its place") {
    sim.network().set_faults(
        [](const runtime::frame_event& frame) -> runtime::frame_verdict { return {frame.from == "s2", 0ms}; });
    ask();
    for (auto waited = 0ms; heard.size() < 3 && waited < deadline; waited += 50ms)
      sim.advance(50ms);
    CHECK(all() == "1 b, 2 c, 3 d, ");
    sim.advance(deadline);
    CHECK(all() == "0 a, 1 b, 2 c, 3 d, ");
  }
  SECTION("a node is silent, and so are those that could take its place") {
    ask();
    heard.clear();
    sim.network().set_faults([](const runtime::frame_event&) -> runtime::frame_verdict { return {true, 0ms}; });
    ask();
    CHECK(heard.empty());
    sim.advance(2 * deadline);
    CHECK(all() == "0 timeout, 1 timeout, 2 timeout, 3 timeout, ");
  }
  SECTION("all have answered") {
    ask();
    CHECK(all() == "0 a, 1 b, 2 c, 3 d, ");
    CHECK(state("store client", "open_operations") == "0");
  }
}

TEST_CASE_METHOD(store_cluster, "the client keeps a caller until it has been answered, and no longer") {
  const auto outcome = GENERATE(as<std::string>{}, "served", "timed out", "refused at once");
  CAPTURE(outcome);
  if (outcome == "timed out")
    sim.network().set_faults([](const runtime::frame_event&) -> runtime::frame_verdict { return {true, 0ms}; });
  std::size_t answers = 0;
  auto asker = sim.system().spawn([&](caf::event_based_actor*) -> caf::behavior {
    return {[&](const store_messages::executed_all& done) { answers += done.replies.size(); }};
  });
  const auto is_there = [weak = caf::actor_cast<caf::weak_actor_ptr>(asker)] { return weak.lock() != nullptr; };
  store_messages::execute_all request{std::exchange(asker, {}), {}, 1s};
  for (const auto* node : {"s1", "s2"})
    request.calls.push_back(
        {request.calls.size(),
         {store::get_op{table::user, outcome == "refused at once" ? std::string{} : key_at(node, table::user)}}});
  caf::anon_send(client, std::move(request));
  sim.advance(deadline);
  CHECK(answers == 2);
  CHECK_FALSE(is_there());
}

TEST_CASE_METHOD(store_cluster, "among many open reads, few do not follow a request that is under way") {
  const store::get_op get{table::paths, key_at("s2", table::paths)};
  int requests = 0, answers = 0;
  sim.network().set_faults([&](const runtime::frame_event& frame) -> runtime::frame_verdict {
    requests += frame.from == "e1" && frame.kind == static_cast<std::uint16_t>(store::frame_kind::batch_request);
    return {false, frame.to == "e1" ? 100ms : 0ms};
  });
  const auto ask = [&](std::size_t reads) {
    user->execute(store::batch(reads, get), [&](const store::batch_reply& reply) { answers += reply ? 1 : 0; });
    sim.run();
  };
  const std::size_t open = GENERATE(100, 1000);
  ask(open);
  ask(1);
  CHECK(requests == (open == 100 ? 2 : 1));
  SECTION("until they are more") {
    ask(300);
    CHECK(requests == (open == 100 ? 3 : 2));
  }
  SECTION("for 10 ms at most") {
    sim.advance(10ms);
    CHECK(requests == 2);
    sim.advance(150ms);
    CHECK(answers == 2);
  }
}
