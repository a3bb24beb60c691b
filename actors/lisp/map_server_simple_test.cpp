#include "actors/lisp/testing/lisp_world.hpp"

#include <catch2/catch.hpp>

namespace glocal::lisp {
namespace {

using namespace testing;

/// The same question in words the short way does not know: a mapping of the asker's own is sent along.
map_request unusual(map_request request) {
  request.own_mapping = record_of("192.168.1.0/24", {locator_at("10.0.3.2")});
  return request;
}

} // namespace

TEST_CASE("a request is answered with the same bytes and counts whichever way it goes") {
  world short_way, long_way;
  for (auto* w : {&short_way, &long_way}) {
    (void)w->registered(
        register_of({record_of("192.168.0.0/16", {locator_at("10.0.3.2")}),
                     record_of("192.168.2.0/24", {locator_at("10.0.4.2"), locator_at("fd00:4::2", 2)})}));
    (void)w->registered(register_of({record_of("172.16.5.0/24", {locator_at("10.0.5.2")}, 7)}), "10.0.5.2",
                        tenant_secret);
    w->table->put(store::table::mappings, model::keys::mapping(0, prefix("10.1.0.0/24")),
                  model::encode(model::eid_mapping{0, prefix("10.1.0.0/24"), "edge", ip("172.30.1.2")}), 0,
                  [](auto) {});
    w->table->run_until_idle();
  }
  const struct {
    const char* eid;
    std::uint32_t instance;
  } rows[] = {{"192.168.2.9/32", 0}, {"192.168.1.9/32", 0}, {"192.168.2.0/24", 0}, {"192.168.0.0/16", 0},
              {"10.1.0.7/32", 0},    {"172.16.5.9/32", 7},  {"172.16.6.9/32", 7},  {"8.8.8.8/32", 0}};
  for (const auto& row : rows) {
    INFO(row.eid << " in " << row.instance);
    auto request = request_for(row.eid, "10.0.3.2");
    request.records[0].eid = make_eid(prefix(row.eid), row.instance);
    for (const bool in_ecm : {true, false}) {
      const auto say = [&](world& w, const map_request& said) {
        w.now += 10s;
        return w.receive("l1", in_ecm ? encapsulated(said, "192.168.1.0", "192.168.2.0", 5555) : encode(said).value(),
                         "10.0.3.2", 6000);
      };
      const auto one = say(short_way, request), other = say(long_way, unusual(request));
      REQUIRE((one.size() == 1 && other.size() == 1));
      CHECK(one[0].payload == other[0].payload);
      CHECK((one[0].remote == other[0].remote && one[0].local == other[0].local));
    }
  }
  const auto &one = short_way.server().counters(), &other = long_way.server().counters();
  CHECK(one.map_requests == other.map_requests);
  CHECK(one.map_replies == other.map_replies);
  CHECK(short_way.server().requesters().size() == long_way.server().requesters().size());
  // Both are told of what changes.
  for (auto* w : {&short_way, &long_way}) {
    w->now += 10s;
    CHECK(w->registered(register_of({record_of("192.168.2.0/24", {locator_at("10.0.44.2")})})).size() > 1);
  }
}

TEST_CASE("a refresh is acknowledged with its nonce, and the limits of requests hold") {
  world w;
  const auto message = [](std::uint64_t nonce) {
    return register_of({record_of("192.168.1.0/24", {locator_at("10.0.3.2"), locator_at("fd00:3::2", 2)})}, nonce);
  };
  const auto first = w.registered(message(1));
  const auto again = w.registered(message(2));
  auto expected = only<map_notify>(first);
  auto notify = only<map_notify>(again);
  CHECK(verify(again[0].payload, branch_secret) == auth_verdict::good);
  CHECK((again[0].remote == first[0].remote && again[0].local == first[0].local));
  CHECK(notify.nonce == 2);
  expected.nonce = notify.nonce;
  expected.auth.data = notify.auth.data;
  CHECK(notify == expected);
  CHECK(w.server().counters().refreshed == 1);
  // With another key it is no refresh.
  CHECK(w.registered(message(3), "10.0.3.2", "Secret").empty());
  CHECK(w.refused(refusal::authentication_failed) == 1);
  // Nor from elsewhere, nor with other words.
  (void)w.registered(message(4), "10.0.3.9");
  auto other = message(5);
  other.records[0].ttl_minutes = 11;
  (void)w.registered(other, "10.0.3.9");
  CHECK((w.server().counters().refreshed == 1 && w.server().counters().written == 3));

  std::size_t answered = 0;
  for (int i = 0; i < 10; ++i)
    answered += w.receive(encapsulated(request_for("192.168.1.9/32", "10.0.9.2", "192.168.9.1"))).size();
  CHECK(answered == 4);
  CHECK(w.refused(refusal::rate_limited) == 6);
}

TEST_CASE(
    "a registration that is repeated while it is being written is written once, and its latest nonce acknowledged") {
  world w;
  auto& at = *w.nodes.at("l1");
  const auto say = [&](std::uint64_t nonce, std::string_view rloc) {
    const auto message =
        encode_signed(register_of({record_of("192.168.1.0/24", {locator_at(rloc)})}, nonce), branch_secret, oor_method);
    const datagram_view one{{ip("10.0.3.2")}, ip("10.0.2.2"), *message};
    datagram_batch answers;
    at.server->handle({&one, 1}, 0, answers);
    CHECK(answers.empty());
  };
  say(1, "10.0.3.2");
  say(2, "10.0.3.2");
  w.table->run_until_idle();
  CHECK(only<map_notify>(w.sent()).nonce == 2);
  CHECK(w.server().counters().written == 1);
  // Other words are another registration.
  say(3, "10.0.4.2");
  say(4, "10.0.5.2");
  w.table->run_until_idle();
  CHECK(w.sent().size() == 2);
  CHECK(w.server().counters().written == 3);
}

TEST_CASE("a bug while datagrams are answered is told, and then nothing is answered") {
  std::string told;
  shared_map_server server{settings_of("l1"), []() -> map_server::time_point { throw std::runtime_error{"a bug"}; },
                           [](effects&&) {}, [&](const std::string& what) { told += what; }};
  datagram_batch answers;
  const datagram_view one{{ip("10.0.3.2")}, ip("10.0.2.2"), {}};
  server.handle({&one, 1}, 0, answers);
  server.handle({&one, 1}, 0, answers);
  CHECK(told == "a bug");
  CHECK(answers.empty());
}

TEST_CASE("the latest Map-Register has the last word, whatever is under way") {
  world w;
  const auto say = [&](std::uint64_t nonce, std::string_view rloc) {
    const auto message =
        encode_signed(register_of({record_of("192.168.1.0/24", {locator_at(rloc)})}, nonce), branch_secret, oor_method);
    const datagram_view one{{ip("10.0.3.2")}, ip("10.0.2.2"), *message};
    datagram_batch answers;
    w.nodes.at("l1")->server->handle({&one, 1}, 0, answers);
  };
  SECTION("a change, which it takes back") {
    say(1, "10.0.3.2");
    if (const bool is_stored = GENERATE(false, true); is_stored)
      w.table->run_until_idle();
  }
  SECTION("a renewal that comes too late") {
    say(1, "10.0.4.2");
    w.table->run_until_idle();
    w.advance(std::chrono::seconds{61});
    const auto* known = w.server().database().find({0, {ip("192.168.1.0"), 24}});
    REQUIRE(known != nullptr);
    w.table->revoke_lease(known->from.front().lease, [](const auto&) {});
  }
  say(2, "10.0.4.2");
  say(3, "10.0.3.2");
  w.table->run_until_idle();
  (void)w.sent();
  const auto reply = only<map_reply>(w.receive(encapsulated(request_for("192.168.1.9/32", "10.0.9.2"))));
  CHECK(reply.records.at(0).locators.at(0).rloc == address{ip("10.0.3.2")});
}

} // namespace glocal::lisp
