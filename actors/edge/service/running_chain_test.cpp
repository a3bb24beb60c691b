#include "actors/edge/service/running_chain.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::actors;

TEST_CASE("a running flow keeps its instances under another service, unless state or addresses would be new to it") {
  using names = std::vector<std::string>;
  const auto [former, next, wanted] = GENERATE(table<names, names, std::optional<names>>({
      {{"fw", "nat"}, {"fw", "meter", "nat"}, names{"fw-old", "meter-new", "nat-old"}},
      {{"meter", "fw", "nat"}, {"nat", "meter"}, names{"nat-old", "meter-old"}},
      {{"fw"}, {}, names{}},
      {{"meter"}, {"fw"}, {}},
      {{"fw", "nat"}, {"fw"}, {}},
      {{"fw", "nat"}, {"nat", "fw"}, {}},
      {{"zoned"}, {"zoned"}, {}},
  }));
  const auto traits_of = [](const std::string& name) {
    return class_traits{.name = name,
                        .rewrites = name == "nat" || name == "zoned",
                        .is_stateful = name != "meter",
                        .has_zones = name == "zoned"};
  };
  flows_to_take::item flow;
  for (const auto& name : former) {
    flow.crossed.emplace_back(name, name + "-old");
    if (traits_of(name).rewrites)
      flow.rewriting.insert(name);
  }
  std::vector<class_traits> classes;
  names chosen;
  for (const auto& name : next) {
    classes.push_back(traits_of(name));
    chosen.push_back(name + "-new");
  }
  CAPTURE(former, next);
  CHECK(chain_for_running_flow(flow, classes, chosen) == wanted);
}
