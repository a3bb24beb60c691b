// The simulation itself: equal seeds are equal runs, and every kind of fault is survived.

#include "tests/sim/world.hpp"

#include <catch2/catch.hpp>

using namespace glocal::sim;

TEST_CASE("the same seed is the same run, another one is another") {
  for (std::uint64_t seed : {3u, 17u, 251u}) {
    const auto one = run({seed}), again = run({seed}), other = run({seed + 1});
    INFO("seed " << seed);
    CHECK(one.trace == again.trace);
    CHECK(one.steps == again.steps);
    CHECK(one.trace != other.trace);
  }
}

#ifdef __SANITIZE_ADDRESS__
constexpr std::uint64_t seeds_each = 2; // ten times slower; what it looks for needs no rare seed
#else
constexpr std::uint64_t seeds_each = 5;
#endif

TEST_CASE("a slot keeps its promises with any number of copies") {
  for (const std::size_t copies : {1U, 2U, 4U, 5U, 7U})
    for (std::uint64_t seed = 1; seed <= seeds_each * seeds_each; ++seed) {
      const auto result = run({.seed = seed, .copies = copies});
      INFO("replay: glocal-sim --seeds " << seed << " --replicas " << copies << " --verbose");
      CHECK(result.violations == std::vector<std::string>{});
    }
}

TEST_CASE("every kind of fault is survived") {
  for (const auto& each : all_scenarios())
    for (std::uint64_t seed = 1; seed <= seeds_each; ++seed) {
      const auto result = run({seed, each.name});
      INFO("replay: glocal-sim --seeds " << seed << " --scenario " << each.name << " --verbose");
      for (const auto& violation : result.violations)
        UNSCOPED_INFO(violation);
      CHECK(result.violations.empty());
      CHECK(result.undecided == 0);
      CHECK(result.acknowledged > 10);
    }
}
