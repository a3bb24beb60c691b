#include "dataplane/wire/testing/packet_builder.hpp"
#include "node/router/delegation_book.hpp"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace glocal::node {
namespace {

using namespace std::chrono_literals;

const ip_prefix home = parse_prefix("2001:db8:100:100::/56").value();

/// With the prefix `home` for an hour, or with none.
std::string dhcp6_hex(const std::string& type, const std::string& client, bool has_prefix = true) {
  return type + "0000010001" + "0001" + client +
         (has_prefix ? "00190029000000010000000000000000001a00190000070800000e103820010db8010001000000000000000000"
                     : "");
}

std::string relayed_hex(const std::string& type, const std::string& inner) {
  return fmt::format("{}00{}0009{:04x}{}", type, std::string(64, '0'), inner.size() / 2, inner);
}

dhcp6_message passing(const std::string& hex, bool is_to_client) {
  using namespace dataplane::testing;
  const auto ends = is_to_client ? std::pair{"fe80::1", "fe80::7"} : std::pair{"fe80::7", "fe80::1"};
  return read_dhcp6(packet_builder{}.ip(ends.first, ends.second).udp(547, 547).payload(from_hex(hex)).build(),
                    is_to_client);
}

struct edge_of_link {
  delegation_book book{0, {parse_prefix("2001:db8:100::/48").value()}};
  std::map<ip_prefix, ip_address> routes{};

  void step(delegation_book::time_point now) {
    for (const auto& each : book.take_routes(now))
      each.lifetime > 0s ? void(routes[each.route.prefix] = each.route.next_hop)
                         : void(routes.erase(each.route.prefix));
  }
};

/// Lets `from` write what is due, and `hearing` follow. @return the number of writes.
std::size_t publish(edge_of_link& from, std::initializer_list<edge_of_link*> hearing, delegation_book::time_point now) {
  const auto writes = from.book.due_writes();
  from.book.confirm(writes);
  for (const auto& write : writes) {
    const auto* put = std::get_if<store::put_op>(&write);
    store::watch_event event;
    event.what = put != nullptr ? store::watch_event::kind::put : store::watch_event::kind::erase;
    event.entry.key = store::key_of(write);
    event.entry.value = put != nullptr ? put->value : "";
    for (auto* each : hearing) {
      each->book.follow(event, now);
      each->step(now);
    }
  }
  return writes.size();
}

} // namespace

TEST_CASE("a Reply delegates its prefixes, also through further relays") {
  const auto reply = dhcp6_hex("07", "aa");
  for (const auto& hex : {reply, relayed_hex("0d", reply), relayed_hex("0d", relayed_hex("0d", reply))}) {
    const auto read = passing(hex, true).prefixes;
    REQUIRE(read.size() == 1);
    CHECK(read[0].route == learnt_route{home, parse_ip("fe80::7").value()});
    CHECK(read[0].lifetime == 1h);
  }
  CHECK(passing(dhcp6_hex("02", "aa"), true).prefixes.empty());
  CHECK(passing(reply.substr(0, reply.size() - 2), true).prefixes.empty());
  // What a client has made up, as it comes in, and as it goes on to the server.
  CHECK(passing(reply, false).prefixes.empty());
  CHECK(passing(relayed_hex("0c", reply), true).prefixes.empty());
}

TEST_CASE("a Release counts when the server has answered it") {
  delegation_reader reader;
  CHECK(reader.read(passing(relayed_hex("0c", dhcp6_hex("08", "aa")), false)).empty());
  CHECK(reader.read(passing(dhcp6_hex("07", "bb", false), true)).empty());
  const auto released = reader.read(passing(dhcp6_hex("07", "aa", false), true));
  REQUIRE(released.size() == 1);
  CHECK((released[0].route.prefix == home && released[0].lifetime == 0s));
}

TEST_CASE("all edges of a link route a delegated prefix until it ends") {
  const delegation_book::time_point start{1000h};
  const auto router = parse_ip("fe80::7").value(), other = parse_ip("fe80::8").value();
  edge_of_link one, twin;
  one.book.note({{home, router}, 1h, 1}, start);
  one.book.note({{parse_prefix("2001:db8:200::/56").value(), router}, 1h, 1}, start);
  CHECK(publish(one, {&one, &twin}, start) == 1);
  REQUIRE(twin.routes == std::map<ip_prefix, ip_address>{{home, router}});

  SECTION("by its time") {
    twin.step(start + 59min);
    CHECK(twin.routes.size() == 1);
    twin.step(start + 1h);
    CHECK(twin.routes.empty());
    CHECK(std::holds_alternative<store::erase_op>(twin.book.due_writes().at(0)));
  }
  SECTION("by its own client's release") {
    twin.book.note({{home, other}, 0s, 2}, start + 1s);
    CHECK(publish(twin, {&one, &twin}, start + 1s) == 0);
    twin.book.note({{home, router}, 0s, 1}, start + 2s);
    publish(twin, {&one, &twin}, start + 2s);
    CHECK((one.routes.empty() && twin.routes.empty()));
  }
  SECTION("a late write of an edge that was cut off is corrected") {
    one.book.note({{home, router}, 1h, 1}, start + 1s);
    twin.book.note({{home, other}, 1h, 2}, start + 2s);
    publish(twin, {&twin}, start + 2s);
    publish(one, {&one, &twin}, start + 3s);
    CHECK(publish(twin, {&one, &twin}, start + 3s) == 1);
    CHECK((one.routes.at(home) == other && twin.routes.at(home) == other));
  }
}

} // namespace glocal::node
