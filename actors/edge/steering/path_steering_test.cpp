#include "actors/edge/steering/path_steering.hpp"

#include "actors/policy/deal.hpp"

#include <catch2/catch.hpp>

#include <numeric>

using namespace glocal;
using namespace glocal::actors;

namespace {

using instance_names = std::vector<std::string>;

/// A service of a stateful firewall and a stateless optimiser; fw-1 and opt-1 are at "here".
struct world {
  explicit world(model::fallback when_down = model::fallback::drop) {
    model::vnf_class firewall, optimiser;
    firewall.name = "fw", firewall.stateful = true, firewall.when_down = when_down;
    optimiser.name = "opt", optimiser.stateful = false, optimiser.when_down = when_down;
    it.update("fw", std::optional{firewall});
    it.update("opt", std::optional{optimiser});
    model::service web;
    web.name = "web";
    web.chain = {"fw", "opt"};
    it.update("web", std::optional{web});
    for (const auto& name : {"fw-1", "fw-2", "fw-3", "opt-1", "opt-2", "opt-3"})
      it.update(name, std::optional{instance(name)});
    it.turned(instance("fw-1"), true);
    it.turned(instance("opt-1"), true);
    digest("fw", {{"fw-1", 10}, {"fw-2", 10}});
    digest("opt", {{"opt-1", 10}, {"opt-2", 10}});
  }

  static model::vnf_instance instance(const std::string& name) {
    model::vnf_instance out;
    out.name = name;
    out.vnf_class = name.substr(0, name.find('-'));
    out.node = name.ends_with("1") ? "here" : "there";
    return out;
  }
  bool digest(const std::string& vnf_class, const std::vector<std::pair<std::string, std::uint64_t>>& loads) {
    model::class_digest out{vnf_class, {}};
    for (const auto& [name, flows] : loads)
      out.candidates.push_back({name, instance(name).node, {}, flows, 0});
    return it.update(out);
  }
  void path(model::path_id id, instance_names chain, store::revision version = 1) {
    it.update(id, model::service_path{id, "web", std::move(chain)}, version);
  }
  /// Takes the changes over, as if all were accepted.
  std::vector<path_steering::change> accept(std::vector<path_steering::change> changes) {
    for (const auto& change : changes)
      it.update(change.path.id, change.path, change.expected + 1);
    return changes;
  }

  path_steering it{1};
};

} // namespace

TEST_CASE("the paths of a class that is per subscriber are repaired alike, and not balanced") {
  world w;
  model::vnf_class optimiser;
  optimiser.name = "opt", optimiser.stateful = false, optimiser.per_subscriber = true;
  w.it.update("opt", std::optional{optimiser});
  for (model::path_id id = 2; id < 40; id += 2)
    w.path(id, {"fw-2", "opt-1"});
  for (int digests = 0; digests < 10; ++digests) {
    w.digest("opt", {{"opt-1", 1000}, {"opt-2", 10}, {"opt-3", 10}});
    CHECK(w.it.balance("opt", [](model::path_id) { return 50.0; }).empty());
  }
  w.it.turned(world::instance("opt-1"), false);
  std::set<std::string> chosen;
  for (const auto& change : w.it.repairs())
    chosen.insert(change.path.instances.at(1));
  CHECK(chosen.size() == 1);
}

TEST_CASE("a path that was led to a stateless instance as that ended is repaired where its flows have state") {
  world w;
  w.it.update("web", std::optional{model::service{"web", 0, 0, {}, {"fw", "ids"}, {}}}); // paths keep their classes
  if (GENERATE(false, true))
    w.it.update("opt-2", std::optional<model::vnf_instance>{});
  w.path(2, {"fw-1", "opt-2"});
  w.path(4, {"fw-2", "opt-2"});
  w.path(6, {"fw-1", "opt-9"}); // new, and not heard of yet
  w.it.update("opt-2", std::optional<model::vnf_instance>{});
  const auto changes = w.accept(w.it.repairs());
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path == model::service_path{2, "web", {"fw-1", "opt-1"}});
  CHECK(w.it.repairs().empty());
}

TEST_CASE("paths that cross an instance that went down go through another one, and only those") {
  world w;
  w.path(2, {"fw-1", "opt-1"}, 7);
  w.path(4, {"fw-2", "opt-1"});
  CHECK(w.it.repairs().empty());
  w.it.turned(world::instance("fw-1"), false);
  const auto changes = w.accept(w.it.repairs());
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path == model::service_path{2, "web", {"fw-2", "opt-1"}});
  CHECK(changes[0].expected == 7);
  CHECK(w.it.repairs().empty());
}

TEST_CASE("a digest is a reason to look for repairs only when it has other instances") {
  world w;
  CHECK_FALSE(w.digest("fw", {{"fw-2", 3}, {"fw-1", 20}}));
  CHECK(w.digest("fw", {{"fw-3", 3}, {"fw-1", 20}}));
  CHECK(w.digest("fw", {{"fw-3", 3}}));
}

TEST_CASE("many paths of one instance are spread over the others") {
  world w;
  w.digest("fw", {{"fw-1", 10}, {"fw-2", 10}, {"fw-3", 10}});
  for (model::path_id id = 2; id <= 2000; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  w.it.turned(world::instance("fw-1"), false);
  const auto changes = w.it.repairs();
  REQUIRE(changes.size() == 1000);
  const auto second = std::count_if(changes.begin(), changes.end(),
                                    [](const auto& change) { return change.path.instances[0] == "fw-2"; });
  CHECK(second > 450);
  CHECK(second < 550);
}

TEST_CASE("when no instance is left, the class's rule says whether its flows go without it") {
  const auto rule = GENERATE(model::fallback::drop, model::fallback::pass);
  world w{rule};
  w.path(2, {"fw-1", "opt-1"});
  w.digest("fw", {{"fw-1", 10}});
  w.digest("opt", {{"opt-1", 10}});
  w.it.turned(world::instance("opt-1"), false);
  const auto changes = w.accept(w.it.repairs());
  if (rule == model::fallback::drop) {
    CHECK(changes.empty());
    return;
  }
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path.instances == instance_names{"fw-1", ""});

  // And come back when it has one again.
  w.it.turned(world::instance("opt-1"), true);
  const auto back = w.accept(w.it.repairs());
  REQUIRE(back.size() == 1);
  CHECK(back[0].path.instances == instance_names{"fw-1", "opt-1"});
}

TEST_CASE("flows that do not take a branch stay out of it, whatever becomes of its instances") {
  world w{model::fallback::pass};
  w.path(2, {"fw-1", "-"});
  w.it.turned(world::instance("opt-1"), false);
  CHECK(w.it.repairs().empty());
  w.it.turned(world::instance("opt-1"), true);
  CHECK(w.it.repairs().empty());
}

TEST_CASE("an instance that is to take no more flows gives its own away when there is another one for them") {
  world w{model::fallback::pass};
  w.path(2, {"fw-1", "opt-1"});
  auto optimiser = world::instance("opt-1"), firewall = world::instance("fw-1");
  optimiser.phase = firewall.phase = model::instance_phase::draining;
  w.it.update("fw-1", std::optional{firewall}); // keeps state
  w.it.update("opt-1", std::optional{optimiser});
  w.digest("opt", {});
  CHECK(w.it.repairs().empty()); // opt-2 is there, and no candidate yet: opt-1 still works
  w.digest("opt", {{"opt-2", 10}});
  const auto changes = w.accept(w.it.repairs());
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path.instances == instance_names{"fw-1", "opt-2"});
}

TEST_CASE("an instance that moved away is no longer its former edge's to look after") {
  world w;
  w.path(2, {"fw-1", "opt-1"});
  auto moved = world::instance("opt-1");
  moved.node = "there";
  moved.generation = 1;
  w.it.update("opt-1", std::optional{moved});
  w.it.update(model::class_digest{"opt", {{"opt-1", "there", {}, 10, 0}, {"opt-5", "far", {}, 10, 0}}});
  CHECK(w.it.repairs().empty());
  w.it.unreachable({"there"}, {2}); // so it is lost, although it worked when it was here
  const auto changes = w.it.repairs();
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path.instances == instance_names{"fw-1", "opt-5"});
}

TEST_CASE("a copy that an edge still has of an instance that moved away says nothing of that instance") {
  world w;
  w.path(2, {"fw-1", "opt-1"});
  auto moved = world::instance("opt-1");
  moved.node = "there";
  moved.generation = 1;
  w.it.update("opt-1", std::optional{moved});
  w.it.update(model::class_digest{"opt", {{"opt-1", "there", {}, 10, 0}, {"opt-5", "far", {}, 10, 0}}});
  auto here = world::instance("opt-1");
  w.it.turned(here, false);
  CHECK(w.it.repairs().empty());
  here.generation = 2; // it has come back, and the watch has yet to tell
  w.it.turned(here, false);
  CHECK(w.it.repairs().size() == 1);
}

TEST_CASE("flows that began without a stateful function end without it") {
  world w{model::fallback::pass};
  w.path(2, {"", "opt-1"});
  CHECK(w.it.repairs().empty());
}

TEST_CASE("when the edge that should act does not answer, those that use a path do") {
  world w;
  w.path(2, {"fw-2", "opt-1"});
  w.path(4, {"fw-2", "opt-1"});
  CHECK(w.it.repairs().empty());
  w.it.unreachable({"there"}, {4});
  const auto changes = w.it.repairs();
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].path == model::service_path{4, "web", {"fw-1", "opt-1"}});
}

TEST_CASE("a path waits for the stateful instances of an edge that reloads, and leaves its stateless ones") {
  world w;
  w.path(2, {"fw-2", "opt-2"});
  w.it.unreachable({"there"}, {2}, {"there"});
  CHECK(w.accept(w.it.repairs()).at(0).path.instances == instance_names{"fw-2", "opt-1"});
  w.it.unreachable({"there"}, {2});
  CHECK(w.it.repairs().at(0).path.instances == instance_names{"fw-1", "opt-1"});
}

TEST_CASE("a path in use is repaired also when it comes to lead through an edge that is silent already") {
  world w;
  w.path(2, {"fw-1", "opt-1"});
  auto third = world::instance("fw-3");
  third.node = "yonder";
  w.it.update("fw-3", std::optional{third});
  w.path(4, {"fw-3", "opt-1"});
  w.it.unreachable({"there"}, {2, 4});
  REQUIRE(w.it.repairs().empty());
  SECTION("it is changed") {
    w.path(2, {"fw-2", "opt-1"}, 2);
  }
  SECTION("its instance has moved") {
    w.it.update("fw-3", std::optional{world::instance("fw-3")});
  }
  CHECK(w.it.repairs().size() == 1);
}

TEST_CASE("an edge gives way to one that leads a path back again and again, until other edges fall silent") {
  world w;
  w.it.unreachable({"there"}, {2});
  for (store::revision version = 1; version <= 5; ++version) {
    w.path(2, {"fw-2", "opt-1"}, version);
    w.it.unreachable({"there"}, {2});
    for (int again = 0; again < 3; ++again) // the store may not have taken it
      CHECK(w.it.repairs().size() == (version <= path_steering::most_stand_ins ? 1 : 0));
  }
  SECTION("its own instances are its own affair") {
    w.path(2, {"fw-2", "opt-1"}, 6);
    auto other = world::instance("opt-11");
    w.it.turned(other, true);
    w.it.turned(world::instance("opt-1"), false);
    CHECK(w.it.repairs().at(0).path.instances == instance_names{"fw-2", "opt-11"});
  }
  SECTION("another outage") {
    w.it.unreachable({"there", "yonder"}, {2});
    CHECK(w.it.repairs().size() == 1);
  }
}

TEST_CASE("a change the store has not told of yet is not undone by older news") {
  world w;
  w.path(2, {"fw-2", "opt-1"}, 9);
  w.path(2, {"fw-1", "opt-1"}, 8);
  w.it.turned(world::instance("fw-1"), false);
  CHECK(w.it.repairs().empty());
}

TEST_CASE("a hot instance of a stateless class gives away whole paths until the load is even") {
  world w;
  std::map<model::path_id, double> flows;
  for (model::path_id id = 2; id <= 16; id += 2) {
    w.path(id, {"fw-1", "opt-1"});
    flows[id] = 10;
  }
  const auto on = [&](model::path_id id) { return flows.at(id); };
  const auto balance = [&](const std::string& vnf_class) { return w.accept(w.it.balance(vnf_class, on)); };
  const std::vector<std::pair<std::string, std::uint64_t>> uneven{{"opt-1", 80}, {"opt-2", 0}};

  w.digest("opt", uneven);
  CHECK(balance("opt").empty()); // once is chance
  w.digest("opt", uneven);
  const auto moved = balance("opt");
  CHECK(moved.size() == 4);
  for (const auto& change : moved)
    CHECK(change.path.instances == instance_names{"fw-1", "opt-2"});

  SECTION("and waits until that can be seen") {
    for (int i = 0; i < path_steering::settling_digests; ++i) {
      w.digest("opt", uneven);
      CHECK(balance("opt").empty());
    }
  }
  SECTION("and is content when it is even") {
    for (int i = 0; i < 20; ++i) {
      w.digest("opt", {{"opt-1", 41}, {"opt-2", 39}});
      CHECK(balance("opt").empty());
    }
  }
  SECTION("a stateful class keeps its flows") {
    for (int i = 0; i < 20; ++i) {
      w.digest("fw", {{"fw-1", 80}, {"fw-2", 0}});
      CHECK(balance("fw").empty());
    }
  }
}

TEST_CASE("paths stay where a policy wants them that does not seek even load, until their instance is too full") {
  world w;
  using policy::kind;
  const auto chosen = GENERATE(kind::lowest_latency, kind::locality, kind::combined, kind::weighted, kind::consistent);
  w.it.update("web", std::optional{model::service{"web", 0, 0, {}, {"fw", "opt"}, chosen}});
  for (model::path_id id = 2; id <= 16; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  const auto [capacity, moves] = GENERATE(table<std::uint32_t, std::size_t>({{0, 0}, {80, 0}, {65, 2}, {10, 4}}));
  w.it.update(
      model::class_digest{"opt", {{"opt-1", "here", {}, 80, 0, capacity}, {"opt-2", "there", {}, 0, 0, capacity}}});
  const auto balance = [&] { return w.it.balance("opt", [](model::path_id) { return 10; }).size(); };
  CHECK(balance() == 0);
  CHECK(balance() == moves);
}

TEST_CASE("where distance counts, a path is repaired at an edge that it crosses anyway, if there is room") {
  world w;
  const auto chosen = GENERATE(policy::kind::locality, policy::kind::least_loaded);
  const std::uint64_t flows = GENERATE(100, 900);
  w.it.update("web", std::optional{model::service{"web", 0, 0, {}, {"fw", "opt"}, chosen}});
  for (model::path_id id = 2; id <= 64; id += 2)
    w.path(id, {"fw-1", "opt-2"});
  w.it.update("fw-3", std::optional{model::vnf_instance{"fw-3", "fw", "far", {}}});
  w.it.update(model::class_digest{"fw", {{"fw-2", "there", {}, flows, 0, 1000}, {"fw-3", "far", {}, 0, 0, 1000}}});
  w.it.turned(world::instance("fw-1"), false);
  const auto changes = w.it.repairs();
  REQUIRE(changes.size() == 32);
  const auto is_near = [](const auto& change) { return change.path.instances.front() == "fw-2"; };
  CHECK(std::ranges::all_of(changes, is_near) == (chosen == policy::kind::locality && flows == 100));
}

TEST_CASE("an instance of weight 0 gets no path, unless no other works") {
  world w;
  model::service web{"web", 0, 0, {}, {"fw", "opt"}, policy::kind::weighted};
  web.policy.weights = {{"opt-2", 0}, {"fw-2", 0}};
  w.it.update("web", std::optional{web});
  for (model::path_id id = 2; id <= 64; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  w.it.update(model::class_digest{"opt", {{"opt-1", "here", {}, 320, 0, 10}, {"opt-2", "there", {}, 0, 0, 10}}});
  for (int digest = 0; digest < path_steering::patient_digests; ++digest)
    CHECK(w.it.balance("opt", [](model::path_id) { return 10; }).empty());

  const bool has_other = GENERATE(true, false);
  if (has_other)
    w.digest("fw", {{"fw-2", 0}, {"fw-3", 100}});
  w.it.turned(world::instance("fw-1"), false);
  const auto changes = w.it.repairs();
  CHECK(changes.size() == 32);
  for (const auto& change : changes)
    CHECK(change.path.instances.front() == (has_other ? "fw-3" : "fw-2"));
}

TEST_CASE("an instance is hot by its packets, however many flows they are of") {
  world w;
  std::map<model::path_id, double> load;
  for (model::path_id id = 2; id <= 16; id += 2) {
    w.path(id, {"fw-1", id <= 8 ? "opt-1" : "opt-2"});
    load[id] = id <= 4 ? 1000 : 10; // downloads on two paths, which both cross opt-1
  }
  std::vector<path_steering::change> moved;
  for (int digest = 0; digest < path_steering::patient_digests; ++digest) {
    model::class_digest published{"opt", {}};
    published.candidates.push_back({"opt-1", "here", {}, 40, 4040.0});
    published.candidates.push_back({"opt-2", "there", {}, 40, 80.0});
    w.it.update(published);
    for (auto& change : w.it.balance("opt", [&](model::path_id id) { return load.at(id); }))
      moved.push_back(std::move(change));
  }
  REQUIRE(moved.size() == 1);
  CHECK(moved[0].path.id <= 4);
  CHECK(moved[0].path.instances == instance_names{"fw-1", "opt-2"});
}

TEST_CASE("packets that have ended since the digest move no path") {
  world w;
  for (model::path_id id = 2; id <= 16; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  const auto balance = [&](double load_now) {
    w.it.update(model::class_digest{"opt", {{"opt-1", "here", {}, 40, 4000}, {"opt-2", "there", {}, 40, 80}}});
    return w.it.balance("opt", [=](model::path_id) { return load_now; });
  };
  for (int digest = 0; digest < 5; ++digest)
    CHECK(balance(5).empty());
  CHECK(!balance(500).empty());
}

TEST_CASE("several hot instances that act at once on the same state do not herd to a new one") {
  // Nine instances with 90 flows each in paths of 5, and one that was just started; each edge sees its own.
  constexpr int count = 10;
  std::map<std::string, double> load;
  std::vector<std::pair<std::string, std::uint64_t>> published;
  for (int i = 0; i < count; ++i) {
    const auto name = "opt-" + std::to_string(i);
    load[name] = i == 0 ? 0 : 90;
    published.emplace_back(name, i == 0 ? 0 : 90);
  }
  for (int i = 1; i < count; ++i) {
    const auto own = "opt-" + std::to_string(i);
    world w;
    w.it = path_steering{static_cast<std::uint64_t>(i)};
    model::vnf_class optimiser;
    optimiser.stateful = false;
    w.it.update("opt", std::optional{optimiser});
    w.it.turned(world::instance(own), true);
    for (model::path_id id = 2; id <= 36; id += 2)
      w.path(id, {own});
    for (int digest = 0; digest < path_steering::patient_digests; ++digest) {
      w.digest("opt", published);
      for (const auto& change : w.it.balance("opt", [](model::path_id) { return 5.0; })) {
        load[own] -= 5;
        load[change.path.instances[0]] += 5;
      }
    }
  }
  const auto mean =
      std::accumulate(load.begin(), load.end(), 0.0, [](double sum, auto& each) { return sum + each.second; }) / count;
  for (const auto& [name, flows] : load) {
    INFO(name);
    CHECK(flows / mean < 1.15);
  }
}

TEST_CASE("a path keeps its classes when its service gets others") {
  world w{model::fallback::pass};
  model::service web;
  web.name = "web";
  web.chain = {"opt", "fw"};
  w.it.update("web", std::optional{web});

  SECTION("an instance that is down gives way to one of its own class") {
    w.path(2, {"fw-1", "opt-1"});
    w.it.turned(world::instance("fw-1"), false);
    const auto changes = w.it.repairs();
    REQUIRE(changes.size() == 1);
    CHECK(changes[0].path.instances == instance_names{"fw-2", "opt-1"});
  }
  SECTION("nothing takes the place of one that was gone past") {
    w.path(2, {std::string{model::bypassed}, "opt-2"});
    w.digest("opt", {{"opt-1", 10}});
    CHECK(w.it.repairs().empty());
  }
}

namespace {

/// 2,000 firewalls: a quarter at "dc", the others two at each point of presence.
struct large_world : world {
  static constexpr std::size_t count = 2000, in_dc = 500;

  large_world() {
    for (std::size_t n = 0; n < count; ++n)
      it.update(numbered(n).name, std::optional{numbered(n)});
  }

  static model::vnf_instance numbered(std::size_t n) {
    return {"fw-n" + std::to_string(n), "fw", n < in_dc ? "dc" : "pop-" + std::to_string(n / 2), {}};
  }
  /// The first hands of so many digests, of the first `healthy` instances.
  void deal(int digests, std::size_t healthy = count) {
    while (digests-- > 0) {
      const auto hands = policy::deal(healthy, random);
      model::class_digest first{"fw", {}, 0, static_cast<std::uint32_t>(hands.size())};
      for (const auto n : hands.front())
        first.candidates.push_back({numbered(n).name, numbered(n).node, {}, 10, 0});
      it.update(first);
    }
  }
  /// How many of its paths each instance gets when "dc" does not answer.
  std::map<std::string, int> lose_dc() {
    std::set<model::path_id> used;
    for (model::path_id id = 2; used.size() < 3 * in_dc; id += 2) {
      path(id, {numbered(used.size() % in_dc).name, "opt-2"});
      used.insert(id);
    }
    it.unreachable({"dc"}, used);
    std::map<std::string, int> out;
    const auto changes = it.repairs();
    CHECK(changes.size() == used.size());
    for (const auto& change : changes)
      ++out[change.path.instances.front()];
    return out;
  }

  policy::random_source random{5};
};

} // namespace

TEST_CASE("the paths of a data centre that fails are spread over a large class, not over one hand of it") {
  large_world w;
  w.deal(200);
  const auto taken = w.lose_dc();
  CHECK(taken.size() > 1000);
  CHECK(std::ranges::all_of(taken, [](const auto& each) { return each.second <= 4; }));
}

TEST_CASE("of a large class no instance is given a path that has ended, is drained, or was long in no hand") {
  large_world w;
  w.deal(100);
  w.deal(3 * 16, 1000);
  for (std::size_t n = 800; n < 1000; ++n) {
    auto row = large_world::numbered(n);
    row.phase = model::instance_phase::draining;
    w.it.update(row.name, n < 900 ? std::nullopt : std::optional{row});
  }
  for (const auto& [name, paths] : w.lose_dc()) {
    const auto n = std::stoul(name.substr(name.find('n') + 1));
    CHECK((n >= large_world::in_dc && n < 800));
  }
}

TEST_CASE("where distance counts, an instance of a large class is replaced by its neighbour") {
  large_world w;
  model::service web;
  web.name = "web";
  web.chain = {"fw"};
  web.policy = policy::kind::locality;
  w.it.update("web", std::optional{web});
  w.deal(200);
  for (model::path_id id = 600; id < 800; id += 2) {
    w.path(id, {large_world::numbered(id).name});
    w.it.turned(large_world::numbered(id), false);
  }
  const auto is_neighbour = [](const auto& change) {
    return change.path.instances.front() == large_world::numbered(change.path.id + 1).name;
  };
  CHECK(std::ranges::count_if(w.it.repairs(), is_neighbour) >= 90);
}

namespace {

/// The optimisers rewrite, and opt-2 has paths for all its VLANs but `spare`.
struct world_with_tags : world {
  explicit world_with_tags(model::path_id spare) {
    model::vnf_class optimiser;
    optimiser.name = "opt", optimiser.stateful = false, optimiser.rewrites = true;
    optimiser.per_subscriber = false;
    it.update("opt", std::optional{optimiser});
    for (model::path_id i = 1; i <= dataplane::max_path_vlan - spare; ++i) {
      path(1000 + 2 * i, {"fw-2", "opt-2"});
      tags.emplace(1000 + 2 * i, i);
    }
  }

  model::tags_by_path tags;
};

auto led_to(const std::vector<path_steering::change>& changes, const std::string& optimiser) {
  return std::ranges::count(changes, optimiser, [](const auto& each) { return each.path.instances[1]; });
}

} // namespace

TEST_CASE("paths of an instance that is down go to one that has VLANs for them, however loaded it is") {
  world_with_tags w{3};
  w.digest("opt", {{"opt-2", 0}, {"opt-3", 1000}});
  for (model::path_id id = 2; id <= 40; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  w.it.turned(world::instance("opt-1"), false);
  const auto changes = w.it.repairs();
  CHECK(led_to(changes, "opt-2") == 3);
  CHECK(led_to(changes, "opt-3") == 17);
}

TEST_CASE("a hot instance gives another one no more paths than that has VLANs for") {
  world_with_tags w{3};
  for (model::path_id id = 2; id <= 40; id += 2)
    w.path(id, {"fw-1", "opt-1"});
  std::vector<path_steering::change> changes;
  for (int i = 0; i < path_steering::patient_digests; ++i) {
    w.digest("opt", {{"opt-1", 200}, {"opt-2", 0}});
    changes = w.it.balance("opt", [](model::path_id) { return 10.0; });
  }
  CHECK(led_to(changes, "opt-2") == 3);
}

TEST_CASE("a path without a VLAN is given up only where one that has can take its flows") {
  world_with_tags w{0};
  model::service_path path{2, "web", {"fw-1", "opt-2"}};
  const auto gives_up = [&] {
    w.it.update(path.id, path, 7);
    return w.it.give_up(path.id, "opt-2", w.tags);
  };
  CHECK(gives_up() == path_steering::change{{2, "web", instance_names(2, std::string{given_up})}, 7});

  SECTION("it is of another service") {
    path.service = "mail";
  }
  SECTION("it takes another branch") {
    path.instances[0] = model::not_crossed;
  }
  SECTION("it crosses another class") {
    path.instances[0] = "opt-3";
  }
  SECTION("the others cross an instance that is drained") {
    auto drained = world::instance("fw-2");
    drained.phase = model::instance_phase::draining;
    w.it.update("fw-2", std::optional{drained});
  }
  SECTION("it has got one since") {
    w.tags.emplace(path.id, 1);
  }
  SECTION("it has been led elsewhere") {
    path.instances[1] = "opt-3";
  }
  CHECK_FALSE(gives_up());
}
