#include "actors/state/state_cache.hpp"

#include "actors/state/resolver_actor.hpp"
#include "actors/state/row_samples_test.hpp"
#include "actors/store/tests/store_cluster_test.hpp"
#include <ranges>

namespace glocal::actors::testing {
namespace {

using namespace std::chrono_literals;
using texts = std::set<std::string>;

/// What a subscriber has heard.
struct subscriber_view {
  /// "10.1.0.7/32 at e2", or the name of an edge; by key.
  std::map<std::string, std::string> rows;
  /// Since it was live.
  std::size_t changes = 0;
  bool is_live = false;

  [[nodiscard]] texts all() const { return rows | std::views::values | std::ranges::to<texts>(); }

  void follow(const state_event& event) {
    is_live = is_live || event.what == store::watch_event::kind::live;
    changes += is_live && event.is_change() ? 1 : 0;
    if (const auto* mapping = event.now<model::eid_mapping>())
      rows[event.entry.key] = to_string(mapping->eid) + " at " + mapping->node;
    else if (const auto* edge = event.now<known_edge>())
      rows[event.entry.key] = edge->name;
    else if (event.what == store::watch_event::kind::erase)
      rows.erase(event.entry.key);
  }
};

class subscribing_actor final : public caf::event_based_actor {
public:
  subscribing_actor(caf::actor_config& config, caf::actor cache, topic wanted, std::shared_ptr<subscriber_view> view)
      : caf::event_based_actor{config}, state_{*this, std::move(cache)}, wanted_{std::move(wanted)},
        view_{std::move(view)} {}

  caf::behavior make_behavior() override {
    state_.subscribe(wanted_, [this](const state_event& event) { view_->follow(event); });
    return state_.handler();
  }

private:
  state_client state_;
  const topic wanted_;
  const std::shared_ptr<subscriber_view> view_;
};

ip_prefix host_number(int number) {
  return parse_prefix("10.1.0." + std::to_string(number) + "/32").value();
}

/// An edge whose cache has room for 20 rows.
struct cached_cluster : store_cluster {
  cached_cluster() {
    state_cache_settings settings{{{20, 1 << 20}}, {{"e9", {parse_ip("192.0.2.9").value()}}}, edge};
    for (auto& [name, host] : hosts) {
      settings.supply.resolvers.push_back(name);
      host.transport.directory->add(std::string{resolver_name},
                                    sim.own(sim.system().spawn<resolver_actor>(host.client)));
    }
    cache = sim.own(sim.system().spawn<state_cache>(settings, client));
  }

  std::shared_ptr<subscriber_view> subscribe(const topic& wanted) {
    auto view = std::make_shared<subscriber_view>();
    last_subscriber = sim.own(sim.system().spawn<subscribing_actor>(cache, wanted, view));
    sim.run();
    return view;
  }
  void place(int first, int last, const std::string& at) {
    for (int i = first; i <= last; ++i) {
      const auto row = host_row(host_number(i), at);
      REQUIRE(op(store::put_op{row.table, row.key, row.value}));
    }
  }
  void remove(int first, int last) {
    for (int i = first; i <= last; ++i)
      REQUIRE(op(store::erase_op{store::table::mappings, model::keys::mapping(0, host_number(i))}));
  }
  template <class Condition>
  void await_that(Condition is_true) {
    for (auto waited = 0ms; !is_true(); waited += 100ms) {
      REQUIRE(waited < 30s);
      sim.advance(100ms);
    }
  }
  void await_mode(const std::string& mode) {
    await_that([&] { return said("mode") == mode && said("current") == "true"; });
  }
  std::string said(const std::string& key) { return state("store cache", key); }

  caf::actor cache, last_subscriber;
};

} // namespace

TEST_CASE_METHOD(cached_cluster, "an edge holds all while it fits, then what it needs, and all again when that fits") {
  place(1, 10, "e2");
  const auto held = subscribe(topic::held(store::table::mappings));
  const auto needed = subscribe(topic::hosts(0, host_number(7)));
  await_mode("whole");
  CHECK(held->rows.size() == 10);
  CHECK(state("resolver", "loaded") == "false");

  place(11, 30, "e2");
  await_mode("on demand");
  CHECK(held->all() == texts{"10.1.0.7/32 at e2"});
  CHECK(said("entries") == "1");

  remove(9, 30);
  await_mode("whole");
  CHECK(held->rows.size() == 8);
  CHECK(needed->changes == 0); // it has never been without its row
}

TEST_CASE_METHOD(cached_cluster, "an edge hears of the changes that concern it, and a miss is one round trip") {
  place(1, 30, "e2");
  const auto edges = subscribe(topic::edges());
  await_mode("on demand");
  CHECK(edges->all() == texts{"e2", "e9"});

  std::size_t requests = 0;
  sim.network().set_faults([&](const runtime::frame_event& frame) {
    requests += frame.from == "e1" && frame.kind == resolver_kind::request ? 1 : 0;
    return runtime::frame_verdict{.delay = frame.from == "e1" || frame.to == "e1" ? 100ms : 0ms};
  });
  const auto needed = subscribe(topic::hosts(0, host_number(7)));
  CHECK(requests == 1);
  sim.advance(190ms);
  CHECK_FALSE(needed->is_live);
  sim.advance(20ms);
  CHECK(needed->all() == texts{"10.1.0.7/32 at e2"});
  sim.network().set_faults({});

  place(8, 30, "e3");
  place(7, 7, "e3");
  await_that([&] { return needed->all() == texts{"10.1.0.7/32 at e3"}; });
  CHECK(needed->changes == 1);
  CHECK(edges->all() == texts{"e2", "e3", "e9"});

  caf::anon_send_exit(last_subscriber, caf::exit_reason::kill);
  await_that([&] { return said("entries") == "0"; });
}

TEST_CASE_METHOD(cached_cluster, "an edge keeps its rows while its resolver is away, and goes on with another") {
  place(1, 30, "e2");
  const auto needed = subscribe(topic::hosts(0, host_number(7)));
  const auto other = subscribe(topic::hosts(0, host_number(8)));
  await_mode("on demand");

  SECTION("it has died") {
    kill(said("resolver"));
    await_served();
  }
  SECTION("the edge is cut off from all for a while") {
    sim.network().partition({{"e1"}, {"s1", "s2", "s3"}});
    sim.advance(60s);
    CHECK(said("current") == "false");
    sim.network().heal();
    await_mode("on demand");
  }
  place(7, 7, "e3");
  await_that([&] { return needed->all() == texts{"10.1.0.7/32 at e3"}; });
  CHECK(needed->changes == 1);
  CHECK(other->changes == 0);
}

} // namespace glocal::actors::testing
