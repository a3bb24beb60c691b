// A flow's row is in the store for as long as the flow lasts, and no longer, whatever happens around its end.

#include "actors/edge/tests/edge_world_test.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;
using namespace std::chrono_literals;

namespace {

constexpr auto first = connection, second = "tcp 10.1.0.7:51515 > 203.0.113.9:80";

/// With one flow decided.
struct world_with_flow : world {
  world_with_flow() {
    publish_service();
    end.forward = raise(first).tuple;
    end.path = published(first).value().path;
  }

  /// For longer than anybody waits for the store, and shorter than the lease.
  template <class Meanwhile>
  void mute(const std::string& node, Meanwhile&& meanwhile) {
    simulation.network().set_faults([node](const auto& frame) { return runtime::frame_verdict{frame.from == node}; });
    meanwhile();
    pass(2200ms);
    simulation.network().set_faults({});
  }

  /// The store has the flow's initiator as a visitor there.
  void roam_to(const std::string& edge) {
    const auto eid = ip_prefix::make(end.forward.source, 32);
    put(store::table::mappings, model::keys::mapping(0, eid),
        model::encode(model::eid_mapping{0, eid, edge, edge == "e1" ? rloc_of_e1 : rloc_of_dc, std::nullopt, "cafe"}));
  }

  dataplane::flow_removed end{.cookie = cookie_of_web};
};

} // namespace

TEST_CASE("the row of a flow that has ended goes") {
  world_with_flow w;
  SECTION("when the store answers again") {
    w.mute("e1", [&] { w.tell(w.end); });
  }
  SECTION("before a new module has taken it over") {
    ++w.web.priority;
    w.describe(model::keys::service("web"), model::encode(w.web));
    w.pass(1s);
    w.tell(w.end);
  }
  SECTION("after its service") {
    w.describe(model::keys::service("web"), "");
    w.pass(1s);
    w.tell(w.end);
  }
  w.pass(3s);
  CHECK_FALSE(w.published(first));
}

TEST_CASE("a flow that is refused leaves no row") {
  world_with_flow w;
  SECTION("as the store's answer was lost") {
    w.mute("s1", [&] { w.raise(second); });
  }
  SECTION("as its path can't be resolved") {
    w.put(store::table::digests, "firewall",
          model::encode(model::class_digest{"firewall", {{"fw-9", "dc", rloc_of_dc, 0, 0}}}));
    w.pass(1s);
    w.raise(second);
  }
  w.pass(4s);
  CHECK(w.fast_path.all<dataplane::refuse>().size() == 1);
  CHECK_FALSE(w.published(second));
  CHECK(w.published(first));
}

TEST_CASE("a flow that begins again has its row") {
  world_with_flow w;
  SECTION("right behind its end") {
    w.fast_path.events.push_back(w.end);
  }
  SECTION("while the former one's waits to be erased") {
    w.mute("e1", [&] { w.tell(w.end); });
  }
  w.raise(first);
  w.pass(4s);
  CHECK(w.fast_path.all<dataplane::install_flow>().size() == 2);
  CHECK(w.published(first));
}

TEST_CASE("a flow that the switch tells of right behind the end of the former one has its row") {
  world_with_flow w;
  w.fast_path.events.push_back(w.end);
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path});
  w.pass(4s);
  CHECK(w.published(first));
}

TEST_CASE("the end of a flow leaves another edge's row alone") {
  world_with_flow w;
  w.end.forward = parse_five_tuple(second).value();
  w.put(store::table::flows, model::keys::flow(0, w.end.forward),
        model::encode(model::flow_record{"web", "e2", w.end.path, w.end.forward, 0}));
  w.tell(w.end);
  w.pass(1s);
  CHECK(w.published(second));
}

TEST_CASE("the row of a flow follows its initiator, and keeps its path") {
  world_with_flow w;
  const auto key = model::keys::flow(0, w.end.forward);
  model::flow_record theirs{"web", "e2", w.end.path, w.end.forward, 0};
  SECTION("back to where it was decided") {}
  SECTION("to another edge") {
    w.tell(w.end);
  }
  SECTION("to one that had it on another path") {
    theirs.path += 2;
    w.put(store::table::paths, model::keys::path(theirs.path),
          model::encode(model::service_path{theirs.path, "web", {"fw-1"}}));
  }
  w.put(store::table::flows, key, model::encode(theirs));
  w.roam_to("e1");
  w.fast_path.orders.clear();
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::here});
  w.pass(1s);
  CHECK(w.published(first) == resumed({"web", "e1", theirs.path, w.end.forward, 0}));
  CHECK(w.execute(store::get_op{store::table::flows, key}).found->lease == 77);
  const auto installed = w.fast_path.all<dataplane::install_flow>();
  REQUIRE_FALSE(installed.empty());
  CHECK((installed.back().owner && installed.back().path == theirs.path));
  CHECK(installed.front().is_resumed);

  w.tell(w.end);
  CHECK_FALSE(w.published(first));
}

TEST_CASE("the row of a flow that follows its initiator stays its service's") {
  world_with_flow w;
  const auto key = model::keys::flow(0, w.end.forward);
  auto other = w.web;
  other.name = "other";
  w.describe(model::keys::service("other"), model::encode(other));
  const model::flow_record theirs{"other", "e2", w.end.path + 2, w.end.forward, 0};
  w.put(store::table::paths, model::keys::path(theirs.path),
        model::encode(model::service_path{theirs.path, "other", {"fw-1"}}));
  w.put(store::table::flows, key, model::encode(theirs));
  w.roam_to("e1");
  w.pass(1s);
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::here});
  w.pass(1s);
  CHECK(w.published(first) == resumed({"other", "e1", theirs.path, w.end.forward, 0}));
  CHECK(w.execute(store::get_op{store::table::flows, key}).found->lease == 77);
  CHECK(w.fast_path.all<dataplane::install_flow>().back().path == theirs.path);

  w.end.path = theirs.path;
  w.tell(w.end);
  caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), lease_regained{});
  w.pass(1s);
  CHECK_FALSE(w.published(first));
}

TEST_CASE("the edge that an initiator has left leaves the row to the next") {
  world_with_flow w;
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::here});
  const model::flow_record theirs{"web", "e2", w.end.path, w.end.forward, 0};
  w.put(store::table::flows, model::keys::flow(0, w.end.forward), model::encode(theirs));
  w.roam_to("e2");
  SECTION("when its switch has not heard of that yet") {
    w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::here});
    w.pass(1s);
  }
  SECTION("when it publishes all again") {
    caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), lease_regained{});
    w.pass(1s);
  }
  SECTION("when the flow ends here") {
    w.tell(w.end);
  }
  CHECK(w.published(first) == theirs);
}

TEST_CASE("the edge where an initiator is takes the row back from one that was quicker to publish it again") {
  world_with_flow w;
  w.roam_to("e1");
  w.put(store::table::flows, model::keys::flow(0, w.end.forward),
        model::encode(model::flow_record{"web", "e2", w.end.path, w.end.forward, 0}));
  caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), lease_regained{});
  w.pass(1s);
  CHECK(w.published(first).value().initiator == "e1");
}

TEST_CASE("a row of the edge's former process hangs on this one's lease, also when the flow has to move to its path") {
  world_with_flow w;
  const auto key = model::keys::flow(0, w.end.forward);
  const model::flow_record former{"web", "e1", w.end.path + 2, w.end.forward, 0};
  w.put(store::table::paths, model::keys::path(former.path),
        model::encode(model::service_path{former.path, "web", {"fw-1"}}));
  w.put(store::table::flows, key, model::encode(former));
  caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), lease_regained{});
  w.pass(1s);
  CHECK(w.published(first) == resumed(former));
  CHECK(w.execute(store::get_op{store::table::flows, key}).found->lease == w.lease);
}

TEST_CASE("an edge keeps its lease when two renewals in a row are lost") {
  world_with_flow w;
  const auto row = [&] { return w.execute(store::get_op{store::table::flows, model::keys::flow(0, w.end.forward)}); };
  const auto before = row().found.value();
  w.pass(5s); // the write has given the lease time, too
  int to_lose = 2;
  store::timestamp until{};
  w.simulation.network().set_faults([&](const runtime::frame_event& frame) -> runtime::frame_verdict {
    if (frame.kind != static_cast<std::uint16_t>(store::frame_kind::lease_request))
      return {};
    if (w.simulation.now() >= until && to_lose-- > 0)
      until = w.simulation.now() + actor_store::options{}.deadline;
    return {w.simulation.now() < until};
  });
  w.pass(20s);
  w.simulation.network().set_faults({});
  CHECK(to_lose < 0);
  CHECK(row().found == before);
}

TEST_CASE("a flow that meets the row of an earlier one has its own when that was being erased") {
  world_with_flow w;
  const auto tuple = parse_five_tuple(second).value();
  const auto key = model::keys::flow(0, tuple);
  // On another path, or the write would take the row for its own.
  const model::flow_record earlier{"web", "e1", w.end.path + 2, tuple, 0};
  w.put(store::table::paths, model::keys::path(earlier.path),
        model::encode(model::service_path{earlier.path, "web", {"fw-1"}}));
  REQUIRE(w.execute(store::put_op{store::table::flows, key, model::encode(earlier), w.lease}).ok());
  w.raise(second);
  REQUIRE(w.execute(store::erase_op{store::table::flows, key}).ok());
  w.pass(1s);
  CHECK(w.published(second) == resumed(earlier));
}

TEST_CASE("a flow that is decided twice keeps its first path, though that row is erased before the second is written") {
  world w;
  w.web.policy = policy::kind::round_robin;
  w.publish_service();
  w.raise(first); // fw-1 has a path, and that of fw-2 takes a round trip
  w.put(store::table::instances, "fw-2", model::encode(model::vnf_instance{"fw-2", "firewall", "dc", rloc_of_dc}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-1", "dc", rloc_of_dc}, {"fw-2", "dc", rloc_of_dc}}}));
  w.fast_path.orders.clear();
  w.e1_client = w.make_client(w.s1);
  w.simulation.network().set_faults([](const runtime::frame_event& frame) {
    return runtime::frame_verdict{.delay = frame.from != frame.to ? 100ms : 0ms};
  });
  const auto key = model::keys::flow(0, w.raise(second).tuple);
  w.raise(second);
  w.pass(220ms);
  REQUIRE(w.execute(store::erase_op{store::table::flows, key}).ok());
  w.pass(1s);
  const auto installs = w.fast_path.all<dataplane::install_flow>();
  REQUIRE(installs.size() == 2);
  CHECK(installs[1].path == installs[0].path);
  CHECK(w.published(second).value().path == installs[0].path);
}

TEST_CASE("a provisional service that had no path while it was cut off has flows again when the store is back") {
  world w;
  w.web.affinity = model::affinity::provisional;
  w.publish_service();
  w.simulation.network().partition({{"e1"}, {"s1"}});
  w.raise(first);
  w.pass(3s);
  w.simulation.network().heal();
  w.pass(3s);
  w.raise(second);
  CHECK(w.published(second));
}

TEST_CASE("flows that come and go while a provisional service is cut off take no memory for long") {
  world w;
  w.web.affinity = model::affinity::provisional;
  w.publish_service();
  auto packet = w.raise(first);
  w.simulation.network().partition({{"e1"}, {"s1"}});
  w.raise(second);
  w.pass(3s);
  const auto lasting = to_string(w.raise("tcp 10.1.0.8:1 > 203.0.113.9:80").tuple);
  for (packet.tuple.source_port = 1; packet.tuple.source_port <= 20'000; ++packet.tuple.source_port) {
    w.fast_path.events.emplace_back(packet);
    if (packet.tuple.source_port % 1000 != 0)
      continue;
    w.fast_path.orders.clear();
    w.tell(packet);
    for (const auto& order : w.fast_path.all<dataplane::install_flow>())
      w.fast_path.events.emplace_back(never_begun(order));
  }
  w.simulation.observatory().refresh(0ms);
  w.simulation.run();
  const auto actors = w.simulation.observatory().snapshot();
  const auto& state =
      std::ranges::find(actors, edge_names::service_module("e1", "web"), &runtime::actor_record::name)->state;
  REQUIRE(state.number("ended") >= 19'000);
  CHECK(state.number("unpublished") < 8000);
  w.simulation.network().heal();
  w.pass(10s);
  CHECK(w.published(lasting));
}

TEST_CASE("a flow whose host has left is disowned when its row is this edge's no more") {
  world_with_flow w;
  const auto key = model::keys::flow(0, w.end.forward);
  const auto is_disowned = [&] {
    w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::away});
    w.pass(10ms);
    return !w.fast_path.all<dataplane::disown_flow>().empty();
  };
  CHECK_FALSE(is_disowned());
  SECTION("the next edge has it") {
    const model::flow_record theirs{"web", "e2", w.end.path, w.end.forward, 0};
    w.put(store::table::flows, key, model::encode(theirs));
    CHECK(is_disowned());
    w.tell(w.end);
    CHECK(w.published(first) == theirs);
  }
  SECTION("it has ended there") {
    (void)w.execute(store::erase_op{store::table::flows, key});
    CHECK(is_disowned());
  }
  SECTION("but not while the store is silent") {
    w.mute("s1", [&] { CHECK_FALSE(is_disowned()); });
    CHECK_FALSE(is_disowned());
  }
  SECTION("nor while it waits to be published again") {
    (void)w.execute(store::erase_op{store::table::flows, key});
    w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path, dataplane::roamed::away});
    w.fast_path.orders.clear();
    w.mute("e1", [&] {
      caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), lease_regained{});
      CHECK_FALSE(is_disowned());
    });
    CHECK_FALSE(is_disowned());
  }
}

TEST_CASE("a flow stays its service's when another has taken its traffic and is asked about it") {
  world_with_flow w;
  const auto module = edge_names::service_module("e1", "other");
  auto other = w.web;
  other.name = "other";
  ++other.priority;
  w.describe(model::keys::service("other"), model::encode(other));
  w.pass(1s);
  w.tell(dataplane::packet_in{
      .reason = dataplane::packet_in_reason::rule, .tuple = w.end.forward, .rule_cookie = cookie_of(other)});
  w.pass(1s);
  const auto installed = w.fast_path.all<dataplane::install_flow>();
  REQUIRE(installed.size() == 2);
  CHECK((!installed[0].is_resumed && installed[1].is_resumed));
  SECTION("whose next module leaves the row alone") {
    caf::anon_send_exit(w.e1.directory->find(module), caf::exit_reason::kill);
    w.pass(20s);
    CHECK(w.published(first));
  }
  SECTION("which does not put back the row when the flow has ended") {
    w.tell(w.end);
    caf::anon_send(w.e1.directory->find(module), lease_regained{});
    w.pass(1s);
    CHECK_FALSE(w.published(first));
  }
}

TEST_CASE("a service that is removed looks after its flows until its last path has gone") {
  world_with_flow w;
  const auto module = edge_names::service_module("e1", "web");
  const auto row = w.published(first);
  w.describe(model::keys::service("web"), "");
  w.pass(1s);
  CHECK(w.fast_path.all<dataplane::set_classifier>().back().by_tenant.empty());

  (void)w.execute(store::erase_op{store::table::flows, model::keys::flow(0, w.end.forward)}); // with a former lease
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path});
  w.pass(1s);
  CHECK(w.published(first) == resumed(row.value()));

  w.tell(w.end);
  CHECK_FALSE(w.published(first));
  REQUIRE(w.execute(store::erase_op{store::table::paths, model::keys::path(w.end.path)}).ok());
  w.pass(1s);
  CHECK_FALSE(w.e1.directory->find(module));
}

TEST_CASE("a module erases the rows that the one before it has left, and none of a flow that goes on") {
  world_with_flow w;
  const auto replace = [&] {
    caf::anon_send_exit(w.e1.directory->find(edge_names::service_module("e1", "web")), caf::exit_reason::kill);
    w.pass(10ms);
  };
  auto end = w.end;
  end.forward = parse_five_tuple(second).value();
  SECTION("whose publication was under way") {
    w.mute("s1", [&] { w.raise(second), replace(); });
  }
  SECTION("whose erasure was") {
    w.raise(second);
    w.mute("e1", [&] { w.tell(end), replace(); });
  }
  SECTION("whose end nobody heard of, also of two modules ago") {
    w.raise(second);
    replace();
    w.pass(1s);
    replace();
  }
  SECTION("of the last of many, none of which lived to look") {
    const auto anew = [&] {
      ++w.web.priority;
      w.describe(model::keys::service("web"), model::encode(w.web));
      w.pass(100ms);
    };
    for (int modules = 0; modules < 8; ++modules) {
      anew();
      w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path});
    }
    w.raise(second);
    REQUIRE(w.published(second));
    anew();
  }
  w.pass(2s);
  const auto row = [&] {
    return w.execute(store::get_op{store::table::flows, model::keys::flow(0, w.end.forward)}).found;
  };
  const auto before = row().value().version;
  w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path});
  for (int told = 0; told < 20; ++told) { // as of flows that a reply brings back
    w.pass(1s);
    w.tell(dataplane::flow_listed{0, w.end.forward, w.end.path});
  }
  CHECK_FALSE(w.published(second));
  CHECK(row().value().version == before);
}

TEST_CASE("a module takes over a flow of the one before it that is still waiting for its path") {
  world_with_flow w;
  // Of this edge, and not running yet.
  w.put(store::table::instances, "fw-2", model::encode(model::vnf_instance{"fw-2", "firewall", "e1", rloc_of_e1}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-2", "e1", rloc_of_e1, 0, 0}}}));
  w.pass(1s);
  w.raise(second);
  REQUIRE(w.fast_path.all<dataplane::install_flow>().size() == 1);
  caf::anon_send_exit(w.e1.directory->find(edge_names::service_module("e1", "web")), caf::exit_reason::kill);
  w.pass(20s);
  CHECK(w.published(second));
}

TEST_CASE("a write that was given up and arrives after its erasure leaves no row") {
  world_with_flow w;
  w.mute("e1", [&] { w.raise(second); });
  w.pass(4s);
  const auto tuple = parse_five_tuple(second).value();
  w.put(store::table::flows, model::keys::flow(0, tuple),
        model::encode(model::flow_record{"web", "e1", w.end.path, tuple, 0}));
  w.pass(10s);
  CHECK_FALSE(w.published(second));
}

TEST_CASE("a write that was given up does not take the row of another service's flow along") {
  world_with_flow w;
  w.mute("e1", [&] { w.raise(second); });
  w.pass(4s);
  const model::flow_record others{"other", "e1", w.end.path + 2, parse_five_tuple(second).value(), 0};
  w.put(store::table::flows, model::keys::flow(0, others.forward), model::encode(others));
  w.pass(10s);
  CHECK(w.published(second) == others);
}

TEST_CASE("the end of a flow whose service had no module does not take the row of a later flow along") {
  world_with_flow w;
  w.describe(model::keys::service("web"), "");
  REQUIRE(w.execute(store::erase_op{store::table::paths, model::keys::path(w.end.path)}).ok());
  w.pass(1s);
  REQUIRE_FALSE(w.e1.directory->find(edge_names::service_module("e1", "web")));
  const model::flow_record later{"web", "e1", w.end.path + 2, w.end.forward, 0};
  w.mute("e1", [&] { w.tell(w.end); });
  // Before the agent asks again.
  w.describe(model::keys::service("web"), model::encode(w.web));
  w.put(store::table::flows, model::keys::flow(0, later.forward), model::encode(later));
  w.pass(10s);
  CHECK(w.published(first) == later);
}

TEST_CASE("flows that have waited for their path are published, though their rows are more than a batch may have") {
  world w;
  w.publish_service();
  constexpr std::size_t count = 5000;
  auto packet = w.raise("tcp [2001:db8::7]:1 > [2001:db8:1::9]:80");
  w.put(store::table::instances, "fw-2", model::encode(model::vnf_instance{"fw-2", "firewall", "dc", rloc_of_dc}));
  w.put(store::table::digests, "firewall",
        model::encode(model::class_digest{"firewall", {{"fw-2", "dc", rloc_of_dc, 0, 0}}}));
  w.pass(1s);
  w.fast_path.orders.clear();
  packet_in_batch burst;
  for (std::size_t i = 0; i < count; ++i) {
    ++packet.tuple.source_port;
    packet.hold = ++w.last_hold;
    burst.items.push_back(packet);
  }
  caf::anon_send(w.e1.directory->find(edge_names::service_module("e1", "web")), std::move(burst));
  w.pass(1s);
  CHECK(w.fast_path.all<dataplane::refuse>().empty());
  CHECK(w.fast_path.all<dataplane::install_flow>().size() == count);
}
