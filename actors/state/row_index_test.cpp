#include "actors/state/row_index.hpp"

#include "actors/state/row_samples_test.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace glocal::actors::testing {

TEST_CASE("a cover is the largest prefix whose addresses all have the same host mappings") {
  const auto seed = seed_of_run();
  CAPTURE(seed);
  std::mt19937 random{seed};
  const auto family = GENERATE(ip_family::v4, ip_family::v6);
  row_index rows;
  std::set<ip_prefix> mapped;
  for (int step = 0; step < 2000; ++step) {
    const auto changed = any_host_prefix(random, family);
    if (mapped.size() < 12 && mapped.insert(changed).second) {
      REQUIRE(put(rows, host_row(changed, "e1")));
    } else {
      REQUIRE(rows.erase(store::table::mappings, model::keys::mapping(0, *mapped.begin())));
      mapped.erase(mapped.begin());
    }

    const auto address = any_host_prefix(random, family).address;
    auto expected = ip_prefix::make(address, zone_length(family));
    while (
        std::ranges::any_of(mapped, [&](const auto& other) { return other != expected && expected.contains(other); }))
      expected = ip_prefix::make(address, expected.length + 1);
    CAPTURE(to_string(address));
    REQUIRE(to_string(rows.cover_of(0, address)) == to_string(expected));
    REQUIRE(std::ssize(rows.rows_of(topic::hosts(0, expected))) ==
            std::ranges::count_if(mapped, [&](const auto& other) { return other.contains(address); }));
    REQUIRE(rows.rows_of(topic::hosts(1, expected)).empty());
    REQUIRE(rows.size().rows == mapped.size());
  }
}

TEST_CASE("a mapping under the key of another prefix is no row") {
  auto row = host_row(parse_prefix("10.1.0.7/32").value(), "e1");
  CHECK(decode_row(row) != nullptr);
  row.key = "0/10.1.0.8/32";
  CHECK(decode_row(row) == nullptr);
}

} // namespace glocal::actors::testing
