// The map-cache against our own Map-Server, which plays the other mapping system.

#include "actors/lisp/map_cache.hpp"

#include "actors/lisp/testing/lisp_world.hpp"

#include <catch2/catch.hpp>

namespace glocal::lisp {
namespace {

using namespace testing;

constexpr const char* here = "10.0.9.2";
constexpr const char* there = "10.0.2.2";

map_cache_settings cache_settings(std::string_view secret = branch_secret) {
  map_cache_settings out;
  out.itr_rloc = ip(here);
  out.xtr_id[15] = 7;
  out.first_nonce = std::uint64_t{1} << 50;
  site modern;
  modern.name = "partner";
  modern.prefixes = {prefix("203.0.113.0/24")};
  modern.keys = {{0, mac_key{secret}}};
  modern.profile = &full_profile();
  modern.site_id = 42;
  out.sites = {modern};
  return out;
}

/// `known` and `absent` as the test reads them: "203.0.113.0/25 10.0.3.2", "203.0.113.0/25 gone", "no 203.0.113.0/25".
struct lab {
  explicit lab(map_cache_settings settings = cache_settings()) : cache{std::move(settings)} {
    map_cache_effects out;
    cache.delegate({0, prefix("203.0.113.0/24")}, ip(there), out);
    cache.delegate({0, prefix("192.168.0.0/16")}, ip(there), out);
  }

  /// What comes of a step, with all answers there are to it.
  template <class Step>
  std::vector<std::string> after(Step step) {
    map_cache_effects out;
    step(out);
    std::vector<std::string> said;
    while (true) {
      for (const auto& [eid, record] : out.known)
        said.push_back(to_string(eid.prefix) + " " + (record ? to_string(record->locators.front().rloc) : "gone"));
      for (const auto& eid : out.absent)
        said.push_back("no " + to_string(eid.prefix));
      auto answers = other.sent();
      if (is_silent)
        answers.clear();
      for (std::size_t i = 0; i < out.datagrams.size(); ++i) {
        ++sent;
        const auto& one = out.datagrams[i];
        CHECK(one.remote.address == ip(there));
        if (is_silent)
          continue;
        for (auto& answer : other.receive("l1", {one.payload.begin(), one.payload.end()}, here))
          answers.push_back(std::move(answer));
      }
      if (answers.empty())
        return said;
      out = {};
      for (const auto& answer : answers)
        cache.receive(datagram{{ip(there)}, ip(here), answer.payload}, other.now, out);
    }
  }
  std::vector<std::string> find(std::string_view host) {
    return after([&](auto& out) { cache.find({0, prefix(std::string{host} + "/32")}, other.now, out); });
  }
  std::vector<std::string> tick(std::chrono::milliseconds later) {
    other.advance(later);
    return after([&](auto& out) { cache.tick(other.now, out); });
  }
  void registered(std::string_view eid, std::string_view rloc, std::uint32_t ttl_minutes = 10) {
    auto record = record_of(eid, {locator_at(rloc)});
    record.ttl_minutes = ttl_minutes;
    for (auto& one : other.registered(register_of({record}, ++nonce), rloc))
      if (one.remote.address == ip(here)) // a publication, besides the registration's own Map-Notify
        other.nodes.at("l1")->sent.push_back(std::move(one));
  }

  world other;
  map_cache cache;
  bool is_silent = false;
  std::size_t sent = 0;
  std::uint64_t nonce = 0;
};

using lines = std::vector<std::string>;

} // namespace

TEST_CASE("an EID of another mapping system is asked for once, and its changes are subscribed to") {
  lab it;
  it.registered("203.0.113.0/25", "10.0.3.2");
  CHECK(it.find("203.0.113.7") == lines{"203.0.113.0/25 10.0.3.2", "203.0.113.0/25 10.0.3.2"});
  REQUIRE(it.other.server().subscriptions().size() == 1);
  CHECK(it.other.server().unacknowledged() == 0);
  const auto sent = it.sent;
  CHECK(it.find("203.0.113.99") == lines{"203.0.113.0/25 10.0.3.2"});
  CHECK(it.sent == sent);

  it.registered("203.0.113.0/25", "10.0.4.2");
  CHECK(it.after([](auto&) {}) == lines{"203.0.113.0/25 10.0.4.2"});
  CHECK(it.other.server().unacknowledged() == 0);
  // Something inside it moves away alone, and comes back.
  it.registered("203.0.113.64/26", "10.0.5.2");
  CHECK(it.after([](auto&) {}) == lines{"203.0.113.64/26 10.0.5.2"});
  it.registered("203.0.113.64/26", "10.0.5.2", 0);
  CHECK(it.after([](auto&) {}) == lines{"203.0.113.64/26 gone"});
  CHECK(it.cache.counters().refused == 0);
}

TEST_CASE("a change is heard though its Map-Notify is lost, or overtaken by one about another prefix") {
  lab it;
  it.registered("203.0.113.0/25", "10.0.3.2");
  (void)it.find("203.0.113.7");
  it.registered("203.0.113.32/27", "10.0.4.2");
  const auto first = it.other.sent();
  REQUIRE(first.size() == 1);
  it.registered("203.0.113.64/27", "10.0.5.2");
  if (const bool is_late = GENERATE(false, true); is_late)
    it.other.nodes.at("l1")->sent.push_back(first.front());
  CHECK(it.after([](auto&) {}) == lines{"203.0.113.64/27 10.0.5.2"});
  CHECK(it.tick(1s) == lines{"203.0.113.32/27 10.0.4.2"});
  CHECK(it.other.server().unacknowledged() == 0);
}

TEST_CASE("a host that nobody has is absent, until somebody registers it") {
  lab it;
  const auto said = it.find("203.0.113.7");
  REQUIRE_FALSE(said.empty());
  // The whole prefix is free; the part that is narrower than the delegation is believed.
  CHECK(said.back() == "no 203.0.113.0/25");
  it.registered("203.0.113.0/26", "10.0.3.2");
  const auto news = it.after([](auto&) {});
  REQUIRE_FALSE(news.empty());
  CHECK(news.back() == "203.0.113.0/26 10.0.3.2");
}

TEST_CASE("without a site that speaks of changes an EID is asked for again when its TTL ends, or an SMR comes") {
  lab it;
  it.registered("192.168.1.0/24", "10.0.3.2");
  CHECK(it.find("192.168.1.7") == lines{"192.168.1.0/24 10.0.3.2"});
  CHECK(it.other.server().subscriptions().empty());
  CHECK(it.tick(5min).empty());
  // The registration ran out, too.
  CHECK(it.tick(6min) == lines{"192.168.0.0/17 gone", "192.168.1.0/24 gone", "no 192.168.0.0/17"});
  it.registered("192.168.1.0/24", "10.0.4.2");
  map_request smr;
  smr.smr = true;
  smr.source_eid = ip("192.168.1.0");
  smr.itr_rlocs = {ip("10.0.4.2")};
  smr.records = {{false, make_eid(prefix("10.9.9.9/32"))}};
  const auto payload = encode(smr).value();
  const auto hear = [&](auto& out) { it.cache.receive({{ip(there)}, ip(here), payload}, it.other.now, out); };
  CHECK(it.after(hear).empty()); // less than three seconds after the last question
  it.other.advance(3s);
  CHECK(it.after(hear) == lines{"192.168.1.0/24 10.0.4.2"});
  // What is not there is asked for anew when its time is over.
  it.other.advance(2min);
  CHECK(it.tick(0s) == lines{"192.168.0.0/17 gone"});
}

TEST_CASE("a Map-Resolver that is silent is asked three times, and what it said before stays") {
  lab it;
  it.is_silent = true;
  CHECK(it.find("203.0.113.7").empty());
  CHECK(it.find("203.0.113.7").empty());
  CHECK(it.tick(1s).empty());
  CHECK(it.tick(1s).empty());
  CHECK(it.tick(1s) == lines{"no 203.0.113.7/32"});
  CHECK(it.sent == 3);
  it.is_silent = false;
  it.registered("203.0.113.0/25", "10.0.3.2");
  CHECK(it.find("203.0.113.7").back() == "203.0.113.0/25 10.0.3.2");
  it.is_silent = true;
  for (int i = 0; i < 15; ++i)
    CHECK(it.tick(1min).empty());
  CHECK(it.find("203.0.113.7") == lines{"203.0.113.0/25 10.0.3.2"});
}

TEST_CASE("what another system says is believed only as far as it was delegated, asked for and signed") {
  SECTION("nothing wider than the delegation") {
    lab it;
    it.is_silent = true;
    map_cache_effects asked;
    it.cache.find({0, prefix("203.0.113.200/32")}, it.other.now, asked);
    REQUIRE(asked.datagrams.size() == 1);
    const auto outer = std::get<encapsulated_message>(decode(asked.datagrams[0].payload).value());
    map_reply all;
    all.nonce = std::get<map_request>(decode(outer.message).value()).nonce;
    all.records = {record_of("10.0.0.0/8", {locator_at("10.0.66.6")}),
                   record_of("0.0.0.0/0", {locator_at("10.0.66.6")})};
    const auto payload = encode(all).value();
    const auto hear = [&](auto& out) { it.cache.receive({{ip(there)}, ip(here), payload}, it.other.now, out); };
    CHECK(it.after(hear) == lines{"203.0.113.128/25 10.0.66.6"});
    CHECK(it.after(hear).empty()); // the nonce is used up
    CHECK(it.cache.counters().refused == 2);
  }
  SECTION("no Map-Notify with another key") {
    lab it{cache_settings("guessed")};
    it.registered("203.0.113.0/25", "10.0.3.2");
    CHECK(it.find("203.0.113.7") == lines{"203.0.113.0/25 10.0.3.2"});
    it.registered("203.0.113.0/25", "10.0.4.2");
    CHECK(it.after([](auto&) {}).empty());
    CHECK(it.cache.counters().refused == 1);
    CHECK(it.other.server().subscriptions().empty());
  }
  SECTION("no acknowledgement of what a stranger has asked for in our name") {
    lab it;
    it.registered("203.0.113.0/25", "10.0.3.2");
    it.registered("203.0.113.128/25", "10.0.4.2");
    (void)it.find("203.0.113.7");
    const auto ours = it.other.server().subscriptions().begin()->second.what;
    auto forged = request_for("203.0.113.128/25", here, "", ours.nonce + 1);
    forged.records[0].notify = true;
    forged.identity = xtr_identity{cache_settings().xtr_id, 42};
    it.other.nodes.at("l1")->sent = it.other.receive(encapsulated(forged), "10.0.9.9");
    CHECK(it.after([](auto&) {}).empty());
    CHECK(it.cache.counters().refused == 1);
    CHECK(it.other.server().subscriptions().size() == 1);
  }
  SECTION("nothing once the delegation has ended") {
    lab it;
    it.registered("203.0.113.0/25", "10.0.3.2");
    (void)it.find("203.0.113.7");
    CHECK(it.after([&](auto& out) { it.cache.delegate({0, prefix("203.0.113.0/24")}, std::nullopt, out); }) ==
          lines{"203.0.113.0/25 gone"});
    CHECK(it.find("203.0.113.7") == lines{"no 203.0.113.7/32"});
  }
}

TEST_CASE("an answer that withdraws what it has just said leaves nothing") {
  lab it;
  map_cache_effects asked, out;
  it.cache.find({0, prefix("203.0.113.7/32")}, it.other.now, asked);
  const auto outer = std::get<encapsulated_message>(decode(asked.datagrams[0].payload).value());
  map_reply reply;
  reply.nonce = std::get<map_request>(decode(outer.message).value()).nonce;
  reply.records.assign(2, record_of("203.0.113.0/25", {locator_at("10.0.66.6")}));
  reply.records[1].ttl_minutes = 0;
  const auto payload = encode(reply).value();
  it.cache.receive({{ip(there)}, ip(here), payload}, it.other.now, out);
  CHECK(out.datagrams.empty());
  CHECK(it.cache.size() == 0);
}

TEST_CASE("a full map-cache makes room for a new prefix") {
  lab it;
  for (std::uint32_t i = 0; i <= map_cache::max_eids; ++i) {
    it.other.now += 100ms;
    const auto host = to_string(ip_address::v4(0xc0a8'0000 + 4 * i));
    it.registered(host + "/30", "10.0.3.2");
    REQUIRE(std::ranges::count(it.find(host), host + "/30 10.0.3.2") == 1);
  }
  CHECK(it.cache.size() == map_cache::max_eids);
}

} // namespace glocal::lisp
