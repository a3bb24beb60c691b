#include "actors/lisp/testing/lisp_world.hpp"

#include <catch2/catch.hpp>

namespace glocal::lisp {
namespace {

using namespace testing;

/// Site `modern`'s xTR number `id` wants to be told about `eid`.
map_request subscription(std::string_view eid, std::uint64_t nonce, std::uint8_t id = 1, std::uint64_t site_id = 42) {
  auto out = request_for(eid, "10.0.3.2", "203.0.113.200", nonce);
  out.records[0].notify = true;
  out.identity.emplace();
  out.identity->xtr_id[0] = id;
  out.identity->site_id = site_id;
  return out;
}

bytes acknowledged(const map_notify& notify, std::string_view secret = branch_secret) {
  map_notify_ack ack;
  ack.nonce = notify.nonce;
  ack.records = notify.records;
  return encode_signed(ack, secret, {algorithm::hmac_sha256_128_hkdf, 0, false}).value();
}

map_register branch_at(std::string_view rloc, std::string_view eid = "192.168.2.0/24") {
  return register_of({record_of(eid, {locator_at(rloc)})});
}

/// Asks from `rloc`, and acknowledges from there with the site's key.
void subscribe(world& w, map_request request, std::string_view rloc = "10.0.3.2") {
  request.itr_rlocs = {ip(rloc)};
  (void)w.receive(acknowledged(only<map_notify>(w.receive(encapsulated(request), rloc))), rloc);
}

map_request cancellation(std::uint64_t nonce) {
  auto out = subscription("192.168.2.0/24", nonce);
  out.itr_rlocs = {no_address{}};
  return out;
}

/// Moves the EID, and says to whom that is published, and with which nonce.
std::string publications(world& w, std::string_view new_rloc = "10.0.4.9") {
  std::string out;
  for (const auto& one : w.registered(branch_at(new_rloc), "10.0.4.2"))
    if (one.remote.address != ip("10.0.4.2"))
      out += to_string(one.remote.address) + " " +
             std::to_string(std::get<map_notify>(decode(one.payload).value()).nonce) + ";";
  return out;
}

} // namespace

TEST_CASE("a subscriber is acknowledged, told of each change with the next nonce, and acknowledges") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"));
  auto sent = w.receive(encapsulated(subscription("192.168.2.0/24", 100)));
  auto notify = only<map_notify>(sent);
  CHECK(notify.nonce == 100);
  CHECK(verify(sent[0].payload, branch_secret) == auth_verdict::good);
  CHECK(sent[0].remote == peer{ip("10.0.3.2"), 4342});
  CHECK(notify.records[0].locators[0].rloc == address{ip("10.0.4.2")});
  CHECK(w.receive(acknowledged(notify)).empty());
  CHECK(w.server().unacknowledged() == 0);

  for (std::uint64_t i = 1; i <= 3; ++i) {
    const auto rloc = "10.0.4." + std::to_string(10 + i);
    const auto both = w.registered(branch_at(rloc), "10.0.4.2");
    REQUIRE(both.size() == 2); // the registrant's own and the subscriber's, in whichever order
    const auto& news = both[0].remote.address == ip("10.0.3.2") ? both[0] : both[1];
    notify = std::get<map_notify>(decode(news.payload).value());
    CHECK(notify.nonce == 100 + i);
    CHECK(notify.records[0].locators[0].rloc == address{ip(rloc)});
    (void)w.receive(acknowledged(notify));
  }
  CHECK(w.server().counters().acknowledged == 4);
  w.advance(10s);
  CHECK(w.sent().empty());
}

TEST_CASE("a Map-Notify that is not acknowledged is sent three times, and makes no subscription") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"));
  const auto notify = only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))));
  w.advance(1s);
  CHECK(w.sent().size() == 1);
  w.advance(1s);
  CHECK(only<map_notify>(w.sent()) == notify);
  CHECK(w.server().subscriptions().empty());
  w.advance(10s);
  CHECK(w.sent().empty());
  CHECK(w.server().subscriptions().empty());

  // One that was acknowledged once lives on.
  const auto again = only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 200))));
  (void)w.receive(acknowledged(again));
  (void)w.registered(branch_at("10.0.4.9"), "10.0.4.2");
  w.advance(10s);
  CHECK(w.sent().size() == 2);
  CHECK(w.server().subscriptions().size() == 1);
}

TEST_CASE("what is sent again behind later nonces gets a new one, and is given up as soon") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"));
  const auto first = only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))));
  (void)w.receive(acknowledged(first));
  for (const auto* eid : {"192.168.2.0/26", "192.168.2.64/26"})
    (void)w.registered(branch_at("10.0.5.2", eid), "10.0.5.2");
  w.advance(1min);
  std::map<std::string, int> repeated;
  std::uint64_t highest = 102;
  for (const auto& one : w.sent()) {
    const auto notify = std::get<map_notify>(decode(one.payload).value());
    CHECK(notify.nonce >= std::exchange(highest, notify.nonce));
    ++repeated[to_string(notify.records[0].eid)];
  }
  CHECK(repeated["192.168.2.0/24"] == 0);
  CHECK((repeated["192.168.2.0/26"] == 2 && repeated["192.168.2.64/26"] == 2));
  CHECK(w.server().unacknowledged() == 0);
  CHECK(w.server().subscriptions().size() == 1);
}

TEST_CASE("subscriptions of one Map-Request have one nonce, and each its own acknowledgement") {
  world w;
  const std::size_t heard = GENERATE(0, 1);
  auto both = subscription("192.168.2.0/25", 100);
  both.records.push_back(subscription("192.168.2.128/25", 100).records.front());
  for (const auto* eid : {"192.168.2.0/25", "192.168.2.128/25"})
    (void)w.registered(branch_at("10.0.4.2", eid));
  const auto sent = w.receive(encapsulated(both));
  REQUIRE(sent.size() == 2);
  const auto notify = [&](std::size_t which) { return std::get<map_notify>(decode(sent[which].payload).value()); };
  for (int copy = 0; copy < 2; ++copy)
    (void)w.receive(acknowledged(notify(heard)));
  w.advance(1s);
  CHECK(only<map_notify>(w.sent()) == notify(1 - heard));
  w.advance(10s);
  REQUIRE(w.server().subscriptions().size() == 1);
  CHECK(make_eid(w.server().subscriptions().begin()->second.what.eid, 0) == notify(heard).records.front().eid);
}

TEST_CASE("what is wrong with subscriptions and acknowledgements is refused and counted") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"));
  SECTION("a site that cannot subscribe is answered") {
    auto request = subscription("192.168.2.0/24", 100, 1, 0);
    request.source_eid = ip("192.168.1.0");
    CHECK(only<map_reply>(w.receive(encapsulated(request))).records.size() == 1);
    CHECK(w.refused(refusal::peer_profile) == 1);
  }
  SECTION("so is who is of no site") {
    auto request = subscription("192.168.2.0/24", 100, 1, 0);
    request.source_eid = ip("8.8.8.8");
    CHECK(only<map_reply>(w.receive(encapsulated(request))).records.size() == 1);
    CHECK(w.refused(refusal::unknown_site) == 1);
  }
  SECTION("an old nonce") {
    subscribe(w, subscription("192.168.2.0/24", 100));
    CHECK(w.receive(encapsulated(subscription("192.168.2.0/24", 100))).empty());
    CHECK(w.receive(encapsulated(subscription("192.168.2.0/24", 99))).empty());
    CHECK(w.refused(refusal::replayed) == 2);
    CHECK(only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 101)))).nonce == 101);
  }
  SECTION("acknowledgements with another key, nonce or sender") {
    auto notify = only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))));
    (void)w.receive(acknowledged(notify, "Secret"));
    (void)w.receive(acknowledged(notify), "10.0.8.2");
    ++notify.nonce;
    (void)w.receive(acknowledged(notify));
    CHECK(w.refused(refusal::authentication_failed) == 1);
    CHECK(w.refused(refusal::unsolicited) == 2);
    CHECK(w.server().unacknowledged() == 1);
  }
}

TEST_CASE("a subscription ends with an ITR-RLOC of AFI 0, which is acknowledged with a TTL of 0") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"));
  (void)w.receive(acknowledged(only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))))));
  auto end = subscription("192.168.2.0/24", 101);
  end.itr_rlocs = {no_address{}};
  const auto sent = w.receive(encapsulated(end));
  const auto notify = only<map_notify>(sent);
  CHECK((notify.nonce == 101 && notify.records[0].ttl_minutes == 0));
  CHECK(sent[0].remote.address == ip("10.0.3.2"));
  (void)w.receive(acknowledged(notify));
  CHECK(w.server().subscriptions().empty());
  CHECK(w.registered(branch_at("10.0.4.9"), "10.0.4.2").size() == 1);
  end.nonce = 102;
  CHECK(w.receive(encapsulated(end)).empty());
  CHECK(w.refused(refusal::unsolicited) == 1);
}

TEST_CASE("subscribers hear of more specific prefixes, of withdrawals and of what covers them") {
  world w;
  const auto news = [&](const std::vector<datagram>& sent) {
    std::string out;
    for (const auto& one : sent)
      if (one.remote.address == ip("10.0.3.2")) {
        const auto notify = std::get<map_notify>(decode(one.payload).value());
        for (const auto& record : notify.records) {
          out += to_string(record.eid) + " " + std::to_string(record.ttl_minutes);
          for (const auto& each : record.locators)
            out += " " + to_string(each.rloc);
          out += ";";
        }
      }
    return out;
  };
  const auto first = w.receive(encapsulated(subscription("192.168.2.0/24", 100)));
  CHECK(news(first) == "192.168.0.0/16 1;");
  (void)w.receive(acknowledged(only<map_notify>(first)));
  CHECK(news(w.registered(branch_at("10.0.4.2", "192.168.0.0/16"), "10.0.4.2")) == "192.168.0.0/16 10 10.0.4.2;");
  CHECK(news(w.registered(branch_at("10.0.5.2", "192.168.2.128/25"), "10.0.5.2")) == "192.168.2.128/25 10 10.0.5.2;");
  auto gone = branch_at("10.0.5.2", "192.168.2.128/25");
  gone.records[0].ttl_minutes = 0;
  CHECK(news(w.registered(gone, "10.0.5.2")) == "192.168.2.128/25 0;");
  CHECK(news(w.registered(branch_at("10.0.5.2", "192.168.3.0/24"), "10.0.5.2")).empty());
}

TEST_CASE("when the node that tells a subscriber dies, another goes on with the next nonce") {
  world w{{"l1", "l2", "l3"}};
  (void)w.registered(branch_at("10.0.4.2"));
  (void)w.receive(acknowledged(only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))))));
  w.kill("l1");
  w.advance(5s);
  // Nobody tells it while the dead node's lease lives; nothing is lost by that.
  (void)w.registered(branch_at("10.0.4.9"), "10.0.4.2", branch_secret, oor_method, "l2");
  CHECK((w.sent("l2").empty() && w.sent("l3").empty()));
  w.advance(10s);
  auto sent = w.sent("l2");
  for (auto& one : w.sent("l3"))
    sent.push_back(std::move(one));
  REQUIRE(!sent.empty());
  const auto notify = std::get<map_notify>(decode(sent[0].payload).value());
  CHECK(notify.nonce == 101);
  CHECK(notify.records[0].locators[0].rloc == address{ip("10.0.4.9")});
  CHECK(w.server("l2").counters().adopted + w.server("l3").counters().adopted == 1);
  const std::string heir = w.server("l2").counters().adopted == 1 ? "l2" : "l3";
  (void)w.receive(heir, acknowledged(notify));
  CHECK(w.server(heir).unacknowledged() == 0);
}

TEST_CASE("who does not subscribe is sent an SMR for what it asked, with an EID of its own") {
  world w;
  (void)w.registered(register_of({record_of("192.168.1.0/24", {locator_at("10.0.3.2")})}));
  (void)w.registered(branch_at("10.0.4.2"), "10.0.4.2");
  (void)w.receive(encapsulated(request_for("192.168.2.9/32", "10.0.3.2", "192.168.1.7")));
  const auto sent = w.registered(branch_at("10.0.44.2"), "10.0.4.2");
  REQUIRE(sent.size() == 2);
  const auto& pushed = sent[0].remote.address == ip("10.0.3.2") ? sent[0] : sent[1];
  CHECK(pushed.remote == peer{ip("10.0.3.2"), 4342});
  const auto smr = std::get<map_request>(decode(pushed.payload).value());
  CHECK(smr.smr);
  CHECK(smr.source_eid == address{ip("192.168.2.0")});
  CHECK(smr.itr_rlocs == std::vector<address>{ip("10.0.2.2")});
  CHECK(to_string(smr.records[0].eid) == "192.168.1.0/24");

  // At most one in three seconds; the last change is not forgotten.
  CHECK(w.registered(branch_at("10.0.45.2"), "10.0.4.2").size() == 1);
  CHECK(w.registered(branch_at("10.0.46.2"), "10.0.4.2").size() == 1);
  w.advance(2s);
  CHECK(w.sent().empty());
  w.advance(2s);
  CHECK(w.sent().size() == 1);
  // Who has asked again in the meantime need not be told.
  (void)w.registered(branch_at("10.0.47.2"), "10.0.4.2");
  (void)w.receive(encapsulated(request_for("192.168.2.9/32", "10.0.3.2", "192.168.1.7")));
  w.advance(10s);
  CHECK(w.sent().empty());
}

TEST_CASE("who was told that nobody is there is sent an SMR when somebody comes") {
  world w;
  (void)w.receive(encapsulated(request_for("192.168.2.9/32", "10.0.3.2", "192.168.1.7")));
  CHECK(w.registered(branch_at("10.0.4.2"), "10.0.4.2").size() == 2);
}

TEST_CASE("what is believed no more needs no SMR") {
  world w;
  (void)w.registered(branch_at("10.0.4.2"), "10.0.4.2");
  (void)w.receive(encapsulated(request_for("192.168.2.9/32", "10.0.3.2", "192.168.1.7")));
  w.now += 11min;
  CHECK(w.registered(branch_at("10.0.44.2"), "10.0.4.2").size() == 1);
}

TEST_CASE("changes made by others than xTRs are pushed too, by every node to those it answered") {
  world w{{"l1", "l2"}};
  (void)w.receive("l2", encapsulated(request_for("10.1.0.7/32", "10.0.3.2", "192.168.1.7")));
  w.table->put(store::table::mappings, model::keys::mapping(0, prefix("10.1.0.0/24")),
               model::encode(model::eid_mapping{0, prefix("10.1.0.0/24"), "edge", ip("172.30.1.2")}), 0, [](auto) {});
  w.table->run_until_idle();
  CHECK(w.sent("l1").empty());
  CHECK(only<map_request>(w.sent("l2")).smr);
}

TEST_CASE("news beyond what may be unacknowledged is told later") {
  constexpr std::size_t subscribers = 200, at_once = 255;
  static_assert(subscribers * 2 * at_once > notify_retransmitter::max_unacknowledged);
  world w;
  for (std::uint8_t id = 1; id <= subscribers; ++id, w.now += 1s)
    (void)w.receive(acknowledged(only<map_notify>(w.receive(encapsulated(subscription("192.168.0.0/16", 100, id))))));
  for (const std::string net : {"192.168.1.", "192.168.2."}) {
    std::vector<mapping_record> records;
    for (std::size_t i = 0; i < at_once; ++i)
      records.push_back(record_of(net + std::to_string(i) + "/32", {locator_at("10.0.4.2")}));
    (void)w.registered(register_of(records), "10.0.4.2");
  }
  w.advance(20s);
  CHECK(w.server().counters().given_up == subscribers * 2 * at_once); // each was tried
}

TEST_CASE("a flood of requests without a key writes nothing, and keeps no subscriber out") {
  world w;
  effects unanswered;
  for (std::uint64_t nonce = 1; nonce <= subscription_claims::max_claims / 255 + 2; ++nonce) {
    auto many = subscription("10.0.0.0/32", nonce);
    for (int i = 1; i < 255; ++i)
      many.records.push_back({true, make_eid(prefix("10.1.0." + std::to_string(i) + "/32"))});
    w.server().receive({{ip("10.0.9.9"), 4342}, ip("10.0.2.2"), encapsulated(many)}, w.now += 1s, unanswered);
  }
  CHECK(unanswered.requests.empty());
  CHECK(w.server().unacknowledged() == subscription_claims::max_claims);
  subscribe(w, subscription("192.168.2.0/24", 100), "10.0.3.3");
  CHECK(publications(w) == "10.0.3.3 101;");
}

TEST_CASE("an acknowledged subscription is stored although the store fails at first, and misses no change") {
  world w;
  const auto notify = only<map_notify>(w.receive(encapsulated(subscription("192.168.2.0/24", 100))));
  CHECK(publications(w).empty());
  effects lost;
  w.server().receive({{ip("10.0.3.2"), 4342}, ip("10.0.2.2"), acknowledged(notify)}, w.now, lost);
  REQUIRE(lost.requests.size() == 1);
  w.server().written(lost.requests.front().token, unexpected{store::store_error::overloaded}, w.now, lost);
  w.advance(500ms);
  const auto news = only<map_notify>(w.sent());
  CHECK(news.nonce == 101);
  CHECK(news.records[0].locators[0].rloc == address{ip("10.0.4.9")});
}

TEST_CASE("no requests and acknowledgements without the key change a subscription, or keep one from being made") {
  const auto seed = std::random_device{}();
  INFO("seed " << seed);
  std::mt19937_64 dice{seed};
  world w{{"l1", "l2"}};
  const auto stranger_tries = [&] {
    for (int i = 0; i < 100; ++i) {
      const auto nonce = std::array<std::uint64_t, 3>{98 + dice() % 6, dice(), ~(dice() % 3)}[dice() % 3];
      auto request = dice() % 3 == 0 ? cancellation(nonce) : subscription("192.168.2.0/24", nonce);
      const auto* from = dice() % 2 == 0 ? "10.0.9.9" : "10.0.3.2"; // it may forge its source
      if (!request.itr_rlocs.front().is_none())
        request.itr_rlocs = {ip("10.0.9.9")};
      const std::string node = dice() % 2 == 0 ? "l1" : "l2";
      for (auto& one : w.receive(node, encapsulated(request), from)) {
        const auto notify = std::get<map_notify>(decode(one.payload).value());
        (void)w.receive(node, acknowledged(notify, "guessed"), from);
        one.payload[0] = std::byte{0x50}; // the server's own signature, under the type of an acknowledgement
        (void)w.receive(node, one.payload, from);
      }
      w.advance(400ms);
      (void)w.sent("l1"), (void)w.sent("l2");
    }
    w.now += 5s; // for the rate limit of the forged source
  };
  stranger_tries();
  subscribe(w, subscription("192.168.2.0/24", 100));
  stranger_tries();
  CHECK(w.refused(refusal::authentication_failed) > 0);
  CHECK(publications(w) == "10.0.3.2 101;");
}

TEST_CASE("an xTR with the key moves its subscription, also to another node and after a restart") {
  world w{{"l1", "l2"}};
  subscribe(w, subscription("192.168.2.0/24", 100));
  const auto nonce = GENERATE(std::uint64_t{101}, std::uint64_t{1} << 50);
  auto moved = subscription("192.168.2.0/24", nonce);
  moved.itr_rlocs = {ip("10.0.3.3")};
  const auto notify = only<map_notify>(w.receive("l2", encapsulated(moved), "10.0.3.3"));
  CHECK(publications(w) == "10.0.3.2 101;");
  const auto missed = w.receive("l2", acknowledged(notify), "10.0.3.3");
  CHECK(only<map_notify>(missed).nonce == nonce + 1);
  CHECK(missed[0].remote.address == ip("10.0.3.3"));
  CHECK(publications(w, "10.0.4.10").empty());
  CHECK(only<map_notify>(w.sent("l2")).nonce == nonce + 2);
}

TEST_CASE("a subscriber that acknowledges all news is not made to prove a stranger's request") {
  world w{{"l1"}, [](map_server_settings& settings) { settings.sites.back().site_id.reset(); }};
  subscribe(w, subscription("192.168.2.0/24", 100));
  subscribe(w, subscription("192.168.0.0/16", 200, 2), "10.0.3.3");
  constexpr auto guess = std::uint64_t{1} << 63;
  auto forged = subscription("192.168.2.0/24", guess);
  auto reason = refusal::unauthenticated;
  SECTION("to end it") {
    forged = cancellation(guess);
  }
  SECTION("to use up its nonces") {
    forged.nonce = ~std::uint64_t{0};
  }
  SECTION("to move it to another subscriber") {
    forged.itr_rlocs = {ip("10.0.3.3")};
  }
  SECTION("to hand it to another site, whose key the stranger has") {
    forged.source_eid = ip("198.51.100.1");
    reason = refusal::other_site;
  }
  CHECK(w.receive(encapsulated(forged)).empty());
  CHECK(w.refused(reason) == 1);
  CHECK(publications(w) == "10.0.3.3 201;10.0.3.2 101;");
}

} // namespace glocal::lisp
