#include "actors/subscribers/pool_history.hpp"

#include "actors/subscribers/holder_history.hpp"

#include <catch2/catch.hpp>

#include <ranges>

namespace {

using namespace glocal;
using namespace glocal::actors;

const ip_address shared_address = parse_ip("198.51.100.0").value();

pool_period version_of_pool(std::uint32_t version, unix_ms since, const char* first, const char* second) {
  const model::nat_pool pool{
      {parse_prefix(first).value(), parse_prefix(second).value()}, {ip_prefix::make(shared_address, 32)}, 1000};
  return {pool, 0, version, since};
}

const auto first_version = version_of_pool(1, 10'000, "10.0.0.1/32", "10.0.0.2/32");
const auto swapped_version = version_of_pool(2, 20'000, "10.0.0.2/32", "10.0.0.1/32");

std::vector<std::string> users_at(const pool_history& history, unix_ms when) {
  return users_of_port(history, shared_address, 1024, {when, when}) | std::views::transform([](const port_user& each) {
           return to_string(each.inner) + (each.is_lingering ? " lingers" : "");
         }) |
         std::ranges::to<std::vector>();
}

model::nat_heartbeat heartbeat_with(const pool_period& version, unix_ms since) {
  return {version.pool.value_or(model::nat_pool{}).fingerprint(), since};
}

using names = std::vector<std::string>;

} // namespace

TEST_CASE("a port has two candidates until all instances have the new pool, and its former block has no connections") {
  pool_history history;
  add_versions(history, {first_version, swapped_version}, 21'000);
  follow_heartbeats(history, {heartbeat_with(first_version, 10'000), heartbeat_with(swapped_version, 20'300)}, 21'000);
  CHECK(users_at(history, 9'999).empty());
  CHECK(users_at(history, 19'999) == names{"10.0.0.1"});
  CHECK(users_at(history, 90'000) == names{"10.0.0.2", "10.0.0.1"});

  auto late = heartbeat_with(swapped_version, 25'000);
  late.lingering = {{{parse_ip("10.0.0.1").value()}, {shared_address}}};
  follow_heartbeats(history, {late, heartbeat_with(swapped_version, 20'300)}, 26'000);
  CHECK(users_at(history, 24'999) == names{"10.0.0.2", "10.0.0.1"});
  CHECK(users_at(history, 90'000) == names{"10.0.0.2", "10.0.0.1 lingers"});
  CHECK_FALSE(history.front().is_over());

  follow_heartbeats(history, {heartbeat_with(swapped_version, 25'000)}, 40'000);
  CHECK(users_at(history, 39'999) == names{"10.0.0.2", "10.0.0.1 lingers"});
  CHECK(users_at(history, 40'000) == names{"10.0.0.2"});
  CHECK(history.front().is_over());
  for (const auto& period : history)
    CHECK(pool_period_in(row_of(period)) == period);
}

TEST_CASE("a pool that a restore brings back may have been in force since the last known change") {
  pool_history history;
  add_versions(history, {first_version, swapped_version}, 21'000);
  follow_heartbeats(history, {heartbeat_with(swapped_version, 20'300)}, 21'000);
  add_versions(history, {first_version}, 50'000);
  CHECK(users_at(history, 49'999) == names{"10.0.0.1", "10.0.0.2"});
  CHECK(users_at(history, 50'000) == names{"10.0.0.1"});
  const auto before = history;
  add_versions(history, {first_version}, 60'000);
  CHECK(history == before);
}

TEST_CASE("a row of the history that 0.3.0 wrote is read whole") {
  auto wanted = first_version;
  wanted.until = 25'000;
  wanted.lingering = {{parse_ip("10.0.0.1").value(), 40'000}};
  wanted.all_lingering = 0;
  CHECK(pool_period_in(R"({"all_lingering":0,"lingering":{"10.0.0.1":40000},"nat":{"groups":8,)"
                       R"("pool":["198.51.100.0/32"],"ports":1000,"subscribers":["10.0.0.1/32","10.0.0.2/32"]},)"
                       R"("since":10000,"tenant":0,"until":25000,"version":1})") == wanted);
}

TEST_CASE("a row of the history that is damaged is not read as another pool") {
  for (const auto* row : {"", "[]", R"({"tenant": 0})",
                          R"({"tenant": 0, "version": 1, "since": 1, "until": 0,
                              "nat": {"subscribers": ["x"], "pool": ["198.51.100.0/24"], "ports": 64, "groups": 8}})"})
    CHECK_FALSE(pool_period_in(row));
}

TEST_CASE("in a gap between holders both neighbours are candidates, and in an overlap both holders") {
  const auto address = parse_prefix("10.0.0.1/32").value();
  const std::vector<held_address> history{{address, {.label = "ann", .since = 10, .until = 20}},
                                          {address, {.label = "bob", .since = 30, .until = 50}},
                                          {address, {.label = "cy", .since = 40}}};
  const auto labels_at = [&](unix_ms when) {
    return held_around(history, when) | std::views::transform([](const auto& each) { return each.held.label; }) |
           std::ranges::to<std::vector>();
  };
  CHECK(labels_at(15) == names{"ann"});
  CHECK(labels_at(25) == names{"ann", "bob"});
  CHECK(labels_at(45) == names{"bob", "cy"});
}

TEST_CASE("a span has each user of a port for its part of the time, and an address has all its blocks") {
  pool_history history;
  add_versions(history, {first_version, swapped_version}, 21'000);
  follow_heartbeats(history, {heartbeat_with(swapped_version, 20'300)}, 21'000);
  const auto users = users_of_port(history, shared_address, 1024, {15'000, 30'000});
  REQUIRE(users.size() == 2);
  CHECK(users[0].during == time_span{20'000, 30'000});
  CHECK(users[1].during == time_span{15'000, 20'299});
  CHECK(users_of_port(history, shared_address, {}, {15'000, 15'000}).size() == 2);
  CHECK(users_of_port(history, shared_address, {}, {15'000, 30'000}).size() == 4);
}

TEST_CASE("the holders of a span are those who held the address in it, and no later one") {
  using enum members::claim_source;
  const auto claim_of = [](const char* name, unix_ms since, unix_ms until, members::claim_source from) {
    return held_address{parse_prefix("10.0.0.1").value(), {.label = name, .since = since, .until = until}, from};
  };
  constexpr unix_ms hour = 3'600'000;
  const std::vector history{claim_of("leased", 1 * hour, 4 * hour, lease), claim_of("ann", 2 * hour, 3 * hour, session),
                            claim_of("ben", 6 * hour, 7 * hour, session), claim_of("filed", 8 * hour, 0, file)};
  const auto holders = [&](unix_ms from, unix_ms to) {
    return holders_during(history, {from, to}) |
           std::views::transform([](const held_address& each) { return each.held.label; }) | std::ranges::to<names>();
  };
  CHECK(holders(0, 9 * hour) == names{"leased", "ann", "ben", "filed"});
  CHECK(holders(2 * hour, (3 * hour) - 1) == names{"ann"});
  CHECK(holders(2 * hour, 3 * hour) == names{"ann", "leased"});
  CHECK(holders(hour - 1, hour - 1).empty());
  CHECK(holders(5 * hour, 5 * hour) == names{"leased"});
  CHECK(holders(5 * hour, (6 * hour) - 1) == names{"leased", "ben"}); // its Start may have been late
  CHECK(holders((8 * hour) - 1, (8 * hour) - 1) == names{"ben"});
}
