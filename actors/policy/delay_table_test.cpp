#include "actors/policy/delay_table.hpp"

#include <catch2/catch.hpp>

using namespace glocal::policy;

namespace {

delay_table numbered_edges(std::size_t count) {
  delay_table out;
  for (std::size_t i = 0; i < count; ++i)
    (void)out.number("edge-" + std::to_string(i));
  return out;
}

} // namespace

TEST_CASE("the number of edges with known delays is bounded") {
  delay_table delays;
  for (std::size_t i = 0; i < max_edges; ++i)
    REQUIRE(delays.number("edge-" + std::to_string(i)) == i);
  CHECK(delays.number("one-more") == unknown_edge);
  CHECK(delays.number("edge-5") == 5);
  delays.set(5, max_edges - 1, 7);
  CHECK(delays.delay_us(5, max_edges - 1) == 7);
}

TEST_CASE("a pair that is not measured lies between what its pivots allow") {
  auto delays = numbered_edges(4);
  constexpr edge_id one = 0, other = 1, west = 2, north = 3;
  delays.set(one, west, 1000);
  delays.set(other, north, 2000);
  CHECK_FALSE(delays.known_us(one, other));
  delays.set(other, west, 1400);
  CHECK(delays.known_us(one, other) == (400 + 2400) / 2);
  delays.set(north, one, 100); // either direction will do
  CHECK(delays.known_us(other, one) == 100 + 2000 - 100);
  delays.set(other, west, 90'000); // lossy
  CHECK(delays.known_us(one, other) == 2100);
  delays.set(one, other, 7000);
  CHECK(delays.known_us(other, one) == 7000);
  delays.set(one, other, -1);
  delays.set(other, west, -1);
  delays.set(north, one, -1);
  CHECK_FALSE(delays.known_us(one, other));
}

TEST_CASE("the edges that all have measured become pivots, also when they come last") {
  constexpr edge_id count = 300, beacon = count - 1;
  auto delays = numbered_edges(count);
  for (edge_id from = 0; from + 1 < beacon; ++from)
    delays.set(from, from + 1, 10);
  CHECK_FALSE(delays.known_us(0, 200));
  for (edge_id from = 0; from < beacon; ++from)
    delays.set(from, beacon, static_cast<float>(1000 + from));
  CHECK(delays.known_us(0, 200) == 1200);
}
