#include "actors/mano/lifecycle.hpp"
#include "actors/mano/placement.hpp"

#include <catch2/catch.hpp>

#include <functional>
#include <sstream>
#include <vector>

using namespace glocal;
using namespace glocal::mano;
using namespace std::chrono_literals;
using model::instance_phase;

namespace {

std::string to_text(const std::optional<step>& what) {
  if (!what)
    return "nothing";
  constexpr const char* orders[] = {"write", "start", "stop", "move", "retire"};
  std::ostringstream out;
  out << orders[static_cast<std::size_t>(what->what)];
  if (!what->node.empty())
    out << " at " << what->node;
  out << ", then ";
  if (!what->then)
    return out.str() + "gone";
  out << to_string(what->then->phase) << " at " << what->then->node << '/' << what->then->generation;
  for (const auto& node : what->then->former_nodes)
    out << " leaves " << node;
  return out.str();
}

model::vnf_class firewall(bool stateful, bool has_transfer = false, const char* setup = "nft -f rules") {
  model::vnf_class out{"firewall", "netns", stateful, {setup}};
  if (has_transfer)
    out.transfer = {"take", "give"};
  return out;
}

model::vnf_instance instance(instance_phase phase, const char* next = "") {
  model::vnf_instance out{"fw-1", "firewall", "dc1", {}};
  out.phase = phase;
  out.next_node = next;
  out.recipe = recipe_of(firewall(true));
  return out;
}

constexpr const char* changed = "nft -f others";
constexpr instance_view idle{}, dead{.is_dead = true}, quiet{.is_quiet = true}, covered{.is_replaceable = true};

} // namespace

TEST_CASE("each phase of an instance asks for its next step") {
  auto left = instance(instance_phase::running);
  left.former_nodes = {"dc0"};
  left.generation = 1;
  auto impatient = left;
  impatient.next_node = "dc2";
  auto twice_there = left;
  twice_there.phase = instance_phase::ending;
  struct row {
    const char* description;
    model::vnf_instance instance;
    instance_view view;
    model::vnf_class vnf_class;
    const char* wanted;
  };
  const row rows[] = {
      {"new", instance(instance_phase::starting), idle, firewall(true), "start at dc1, then running at dc1/0"},
      {"all is well", instance(instance_phase::running), idle, firewall(true), "nothing"},
      {"dead", instance(instance_phase::running), dead, firewall(true), "stop at dc1, then starting at dc1/0"},
      {"made from an old recipe, the only one", instance(instance_phase::running), idle, firewall(true, false, changed),
       "nothing"},
      {"made from an old recipe", instance(instance_phase::running), covered, firewall(true, false, changed),
       "write, then replacing at dc1/0"},
      {"and now quiet", instance(instance_phase::replacing), quiet, firewall(true, false, changed),
       "stop at dc1, then starting at dc1/0"},
      {"stateless, moves", instance(instance_phase::running, "dc2"), idle, firewall(false),
       "move at dc2, then running at dc2/1 leaves dc1"},
      {"its state can be carried", instance(instance_phase::running, "dc2"), idle, firewall(true, true),
       "move at dc2, then running at dc2/1 leaves dc1"},
      {"its state can't", instance(instance_phase::running, "dc2"), idle, firewall(true),
       "write, then draining at dc1/0"},
      {"so it is drained", instance(instance_phase::draining, "dc2"), idle, firewall(true), "nothing"},
      {"and goes when it is quiet", instance(instance_phase::draining, "dc2"), quiet, firewall(true),
       "move at dc2, then running at dc2/1 leaves dc1"},
      {"has moved", left, idle, firewall(false), "retire at dc0, then running at dc1/1"},
      {"has not left yet, and is to move again", impatient, idle, firewall(false),
       "retire at dc0, then running at dc1/1"},
      {"is to move where it is", instance(instance_phase::running, "dc1"), idle, firewall(false), "nothing"},
      {"drained", instance(instance_phase::draining), quiet, firewall(true), "write, then drained at dc1/0"},
      {"stays so", instance(instance_phase::drained), quiet, firewall(true), "nothing"},
      {"ends, with flows", instance(instance_phase::ending), idle, firewall(true), "nothing"},
      {"ends", instance(instance_phase::ending), quiet, firewall(true), "stop at dc1, then gone"},
      {"ends, and has not left yet", twice_there, quiet, firewall(true), "retire at dc0, then ending at dc1/1"},
      {"for too long", twice_there, {.is_overdue = true}, firewall(true), "stop at dc1, then gone"},
      {"ends, dead", instance(instance_phase::ending), dead, firewall(true), "stop at dc1, then gone"},
  };
  for (const auto& [description, from, view, vnf_class, wanted] : rows) {
    INFO(description);
    CHECK(to_text(next_step(from, view, &vnf_class)) == wanted);
  }
  CHECK(to_text(next_step(instance(instance_phase::starting), idle, nullptr)) == "nothing");
}

TEST_CASE("what the MANO made of a class that is no more ends") {
  auto made = instance(GENERATE(instance_phase::starting, instance_phase::running, instance_phase::drained));
  CHECK(to_text(next_step(made, idle, nullptr)) == "nothing");
  made.is_scaled = true;
  CHECK(to_text(next_step(made, idle, nullptr)) == "write, then ending at dc1/0");
}

TEST_CASE("a new instance goes where there is room, away from its like, to the emptier node") {
  model::vnf_class small, big;
  small.name = "small";
  big.name = "big";
  big.resources = {2000, 1024};
  const std::vector<model::vnf_class> classes{small, big};
  std::vector<host_node> nodes{{"a", {}, {4000, 4096}}, {"b", {}, {4000, 2048}}, {"c", {}, {1000, 0}}};
  const auto place_of = [&](const model::vnf_class& what, const std::vector<model::vnf_instance>& there) {
    const auto* found = occupancy{there, classes}.place(what, nodes);
    return found == nullptr ? std::string{"nowhere"} : found->name;
  };
  CHECK(place_of(big, {}) == "a"); // b's memory would be fuller
  CHECK(place_of(big, {{"1", "big", "a", {}}}) == "b");
  CHECK(place_of(big, {{"1", "big", "a", {}}, {"2", "big", "b", {}}}) == "a");
  CHECK(place_of(big, {{"1", "big", "a", {}}, {"2", "big", "a", {}}, {"3", "big", "b", {}}, {"4", "big", "b", {}}}) ==
        "nowhere");
  CHECK(place_of(small, {{"1", "small", "a", {}}, {"2", "small", "b", {}}}) == "c");
  const std::vector<host_node> unbounded{{"a", {}}, {"b", {}}};
  CHECK(occupancy(std::vector<model::vnf_instance>{{"1", "big", "a", {}}}, classes).place(small, unbounded)->name ==
        "b");
  model::vnf_instance coming{"1", "big", "c", {}};
  coming.next_node = "a";
  CHECK(place_of(big, {coming}) == "b");
  nodes[0].most_instances = 1;
  CHECK(place_of(big, {}) == "a");
  CHECK(place_of(big, {{"1", "small", "a", {}}}) == "b");
  auto shared = big;
  shared.name = "shared";
  shared.driver = "memif";
  const host_node narrow{.name = "a", .rloc = {}, .most_memif_instances = 1};
  const std::vector<model::vnf_instance> plain{{"1", "big", "a", {}}}, on_memif{{"1", "shared", "a", {}}};
  CHECK(occupancy(plain, std::array{big, shared}).has_ports_for(shared, narrow));
  CHECK(occupancy(on_memif, std::array{big, shared}).has_ports_for(big, narrow));
  CHECK_FALSE(occupancy(on_memif, std::array{big, shared}).has_ports_for(shared, narrow));
  nodes[0].is_up = false;
  CHECK(place_of(big, {}) == "b");
  CHECK(occupancy{}.place(big, {}) == nullptr);
}

TEST_CASE("a recipe is what instances are made of, and nothing else") {
  const auto plain = firewall(true);
  auto other = plain;
  other.capacity = 7, other.stateful = false, other.when_down = model::fallback::pass, other.scale = {1, 9, 50};
  CHECK(recipe_of(other) == recipe_of(plain));
  for (const auto& change : std::vector<std::function<void(model::vnf_class&)>>{
           [](auto& it) { it.driver = "process"; }, [](auto& it) { it.command = "forward"; },
           [](auto& it) { it.setup.emplace_back("true"); }, [](auto& it) { it.ports.emplace(); },
           [](auto& it) { it.rewrites = true; }}) {
    other = plain;
    change(other);
    CHECK(recipe_of(other) != recipe_of(plain));
  }
}
