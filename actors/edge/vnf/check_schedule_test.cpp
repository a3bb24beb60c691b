#include "actors/edge/vnf/check_schedule.hpp"

#include <catch2/catch.hpp>

#include <set>
#include <string>

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;

namespace {

constexpr check_schedule::time_point some_time{1234567890123ns};

/// The time of a look when it has found its grid.
check_schedule::time_point settled(const check_schedule& schedule, check_schedule::time_point now) {
  while (now < some_time + 2s)
    now = schedule.next_look(now);
  return now;
}

} // namespace

TEST_CASE("a look is half a period to a whole one after the last, however late that was") {
  const check_schedule schedule{100ms, "dc1", 8};
  for (auto now = some_time; now < some_time + 200ms; now += 1ms) {
    CHECK(schedule.next_look(now) - now >= 50ms);
    CHECK(schedule.next_look(now) - now <= 100ms);
  }
}

TEST_CASE("neighbouring instances come to be looked at together, but not hundreds, nor all edges of a lab") {
  std::set<check_schedule::time_point> neighbours, hundreds, edges;
  for (dataplane::port_id n = 0; n < 8; ++n) {
    neighbours.insert(settled({100ms, "dc1", static_cast<dataplane::port_id>(8 + 2 * n)}, some_time + n * 13ms));
    hundreds.insert(settled({100ms, "dc1", static_cast<dataplane::port_id>(64 * n)}, some_time));
    edges.insert(settled({100ms, "dc" + std::to_string(n), 8}, some_time));
  }
  CHECK(neighbours.size() == 1);
  CHECK(hundreds.size() == 8);
  CHECK(edges.size() == 8);
}
