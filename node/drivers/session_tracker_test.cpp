#include "node/drivers/session_tracker.hpp"

#include <catch2/catch.hpp>

#include <cerrno>

namespace glocal::node {
namespace {

using namespace std::chrono_literals;
using model::tcp_state;

struct tracked_function {
  explicit tracked_function(const std::string& protocol)
      : tuple{parse_five_tuple(protocol + " 10.1.0.7:4000 > 203.0.113.9:53").value()} {
    pass(1h);
  }

  [[nodiscard]] conntrack_entry event(std::optional<tcp_state> state = {}, std::uint32_t id = 1) const {
    return {.original = tuple, .reply = tuple.reversed(), .id = id, .timeout = 30s, .state = state};
  }
  void pass(std::chrono::milliseconds span) { tracker.set_time(now += span); }
  /// What the keeper hears if the kernel has this now.
  std::string look(tcp_state state, std::chrono::seconds timeout) {
    for (const auto& name : tracker.due(10)) {
      ++readings;
      tracker.take(
          name, model::connection{.original = name, .reply = {tuple.reversed()}, .timeout = timeout, .state = state});
    }
    const auto news = tracker.take_news();
    return std::string{news.ended.empty() ? "" : "ended"} + (news.changed.empty() ? "" : "changed");
  }

  const five_tuple tuple;
  session_tracker tracker{[](const conntrack_entry&) { return true; }};
  session_tracker::clock::time_point now{};
  int readings = 0;
};

} // namespace

TEST_CASE("a TCP connection is reported after a second, and its end at once") {
  tracked_function it{"tcp"};
  it.tracker.began(it.event(tcp_state::syn_sent));
  it.tracker.began(it.event(tcp_state::established));
  it.pass(999ms);
  CHECK(it.look(tcp_state::established, 300s).empty());
  it.pass(1ms);
  CHECK(it.look(tcp_state::established, 300s) == "changed");
  it.tracker.began(it.event(tcp_state::close_wait));
  CHECK(it.look(tcp_state::close_wait, 60s) == "changed");
  it.tracker.began(it.event(tcp_state::time_wait));
  CHECK(it.look(tcp_state::time_wait, 120s) == "ended");
}

TEST_CASE("a short connection is not even read, and an unanswered one is not reported") {
  tracked_function it{"tcp"};
  it.tracker.began(it.event(tcp_state::syn_sent));
  const bool is_answered = GENERATE(true, false);
  if (is_answered)
    it.tracker.began(it.event(tcp_state::time_wait));
  it.pass(2s);
  CHECK(it.look(tcp_state::syn_sent, 118s).empty());
  CHECK(it.readings == (is_answered ? 0 : 1));
}

TEST_CASE("a UDP entry is reported only if it has later packets") {
  tracked_function it{"udp"};
  it.tracker.began(it.event());
  it.pass(session_tracker::udp_age);
  SECTION("a stream") {
    CHECK(it.look(tcp_state::none, 29s) == "changed");
  }
  SECTION("a query, and then one that outlives its first time-out") {
    CHECK(it.look(tcp_state::none, 28s).empty());
    it.pass(29s);
    CHECK(it.look(tcp_state::none, 10s) == "changed");
  }
}

TEST_CASE("an entry has ended when it is not found, not listed, or another has its tuple") {
  tracked_function it{"tcp"};
  it.tracker.listed(it.event(tcp_state::established));
  REQUIRE(it.look(tcp_state::established, 5s) == "changed");
  SECTION("at its time-out") {
    it.pass(6s);
    it.tracker.take(it.tracker.due(1).at(0), unexpected{ENOENT});
  }
  SECTION("in the dump after lost events") {
    it.tracker.dump_began();
    it.tracker.dump_ended();
  }
  SECTION("by the next one's beginning") {
    it.tracker.began(it.event(tcp_state::syn_sent, 2));
  }
  CHECK(it.look(tcp_state::syn_sent, 120s) == "ended");
}

TEST_CASE("a function that leaves reports young entries, and says that one has closed") {
  tracked_function it{"tcp"};
  it.tracker.began(it.event(tcp_state::syn_sent));
  it.tracker.report_all(true);
  CHECK(it.look(tcp_state::syn_sent, 120s) == "changed");
  it.tracker.began(it.event(tcp_state::closed));
  CHECK(is_closed(it.tracker.take_news().changed.at(0).state));
}

TEST_CASE("a restored entry outlives the end of the one that it has replaced") {
  tracked_function it{"tcp"};
  it.tracker.listed(it.event(tcp_state::established));
  REQUIRE(it.look(tcp_state::established, 300s) == "changed");
  it.tracker.expect(
      {.original = {it.tuple}, .reply = {it.tuple.reversed()}, .timeout = 300s, .state = tcp_state::established});
  it.tracker.ended(it.event());
  it.tracker.began(it.event(tcp_state::established, 2));
  CHECK(it.look(tcp_state::established, 300s).empty());
  it.tracker.ended(it.event({}, 2));
  CHECK(it.look(tcp_state::established, 300s) == "ended");
}

} // namespace glocal::node
