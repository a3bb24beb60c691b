// Part of conntrack_test: the orders and amounts of events that the kernel can't be made to give on demand.
#include "node/drivers/translation_table.hpp"

#include <catch2/catch.hpp>

namespace glocal::node {
namespace {

const five_tuple public_tuple = parse_five_tuple("tcp 198.51.100.1:7000 > 203.0.113.9:80").value();

/// Of the subscriber with that number, who has the public tuple.
conntrack_entry entry_of(std::uint32_t subscriber, std::uint16_t zone = 0) {
  auto original = public_tuple;
  original.source = ip_address::v4(subscriber);
  return {original, public_tuple.reversed(), subscriber, zone};
}

using subscribers = std::vector<std::uint32_t>;

subscribers users_in(translation_table& table) {
  subscribers out;
  for (const auto& each : table.answer({public_tuple}))
    out.push_back(each.original.source.v4_value());
  return out;
}

void dump_to(translation_table& table, const std::vector<conntrack_entry>& entries) {
  table.dump_began();
  for (const auto& each : entries)
    table.listed(each);
  table.dump_ended();
}

} // namespace

TEST_CASE("a connection that came in by a public port is named by the tuple of its replies") {
  translation_table table;
  auto inbound = entry_of(1);
  std::swap(inbound.original, inbound.reply);
  table.began(inbound);
  CHECK(users_in(table) == subscribers{1});
  table.ended(inbound);
  CHECK(users_in(table).empty());
}

TEST_CASE("the late end of a tuple's former user leaves its present one") {
  translation_table table;
  table.began(entry_of(1));
  table.began(entry_of(2));
  table.ended(entry_of(1));
  CHECK(users_in(table) == subscribers{1, 2});
  CHECK(users_in(table) == subscribers{2});
}

TEST_CASE("a user that a dump and then an event tell of is named once") {
  translation_table table;
  dump_to(table, {});
  dump_to(table, {entry_of(1)});
  table.began(entry_of(1));
  table.ended(entry_of(1));
  CHECK(users_in(table) == subscribers{1});
}

TEST_CASE("a user from long ago that nobody asked for is not named with the next") {
  translation_table table;
  const auto later = translation_table::clock::time_point{} + translation_table::question_timeout;
  SECTION("it has ended long ago") {
    table.began(entry_of(1));
    table.ended(entry_of(1));
    table.set_time(later);
  }
  SECTION("it has begun long ago") {
    table.began(entry_of(1));
    table.set_time(later);
  }
  SECTION("it is older than the follower") {
    dump_to(table, {entry_of(1)});
  }
  table.began(entry_of(2));
  CHECK(users_in(table) == subscribers{2});
}

TEST_CASE("nobody is named for a tuple that two zones have") {
  translation_table table;
  table.began(entry_of(1, 7));
  table.began(entry_of(2, 8));
  CHECK(users_in(table).empty());
  table.ended(entry_of(1, 7));
  CHECK(users_in(table) == subscribers{2});
}

TEST_CASE("a flood of refused connections takes bounded memory, and the oldest are counted as lost") {
  translation_table table;
  for (std::uint32_t each = 1; each <= translation_table::most_ended + 10; ++each) {
    table.began(entry_of(each));
    table.ended(entry_of(each));
  }
  CHECK(table.size() == translation_table::most_ended);
  CHECK(table.take_lost() == 10);
  CHECK(users_in(table).front() == 11);
  CHECK(table.size() == 0);
}

} // namespace glocal::node
