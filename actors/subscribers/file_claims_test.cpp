#include "actors/model/flow_ending.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/file_claims.hpp"
#include "actors/subscribers/holder_ledger.hpp"

#include <spdlog/fmt/fmt.h>

#include <random>

using namespace glocal;
using namespace glocal::actors;
using testing::list_of_lines;

namespace {

/// A time after all that has happened, and before all that follows.
unix_ms moment() {
  const auto out = unix_now() + 1;
  while (unix_now() <= out) {
  }
  return out;
}

struct claimed_sets : testing::memory_sets {
  void start(const std::string& name, const std::string& address = "10.1.0.7", std::set<std::string> sets = {}) {
    const auto now = moment();
    const auto& made =
        sessions[address] = {parse_prefix(address).value(), {++sources * 2 + 1, now, name, now}, now, std::move(sets)};
    holders.take({&made, 1}, 0);
  }
  void stop(const std::string& address = "10.1.0.7") {
    auto ended = sessions.extract(address).mapped();
    ended.held.until = moment();
    ended.is_first = false;
    holders.take({&ended, 1}, 0);
  }
  load_outcome load(const std::string& lines, const std::string& set = "customers") const {
    return claims.load(set, list_of_lines(lines));
  }
  [[nodiscard]] std::string holder(unix_ms when, const std::string& address = "10.1.0.7") const {
    const auto found = holder_at(history_of(editor.rows(), parse_prefix(address).value(), {}), when);
    return found ? found->held.label : "nobody";
  }
  [[nodiscard]] std::size_t endings() const { return editor.rows().scan(model::flow_ending::all).size(); }

  std::shared_ptr<set_editor> shared{&editor, [](auto*) {}};
  claim_rules rules{{}, [] { return set_uses{{"sites", {}}}; }, {"kids"}};
  file_claims claims{shared, rules};
  holder_ledger holders{shared, rules};
  std::map<std::string, claim> sessions;
  std::uint64_t sources = 0;
};

} // namespace

TEST_CASE("a line is void from a session of another name until the line changes") {
  const std::string of_alice = "10.1.0.7\talice\n";
  claimed_sets it;
  const bool is_loaded_first = GENERATE(false, true);
  if (is_loaded_first)
    it.load(of_alice);
  it.start("bob");
  CHECK(it.endings() == (is_loaded_first ? 1 : 0));
  if (!is_loaded_first || GENERATE(false, true))
    CHECK(it.load(of_alice).void_lines.size() == 1);
  it.stop();
  CHECK(it.load(of_alice).void_lines.size() == 1);
  CHECK(it.lines("customers").empty());
  CHECK(it.holder(moment()) == "nobody");

  SECTION("another name") {
    CHECK(it.load("10.1.0.7 carol").added == 1);
  }
  SECTION("the line goes and comes back") {
    it.load("10.1.0.8 dave");
    CHECK(it.load(of_alice).added == 1);
  }
  SECTION("a command") {
    it.claims.change("customers", {.added = list_of_lines(of_alice)});
    CHECK(it.load(of_alice).void_lines.size() == 0);
  }
  SECTION("its own subscriber has had the address again") {
    it.start("Alice");
    it.stop();
    CHECK(it.load(of_alice).added == 1);
  }
  CHECK(it.lines("customers").contains(it.holder(moment())));
}

TEST_CASE("lines without a label, of destinations, and of the session's own name are never void") {
  claimed_sets it;
  it.start("Bob", "10.1.0.7", {"kids"});
  CHECK(it.load("10.1.0.7").added == 1);
  CHECK(it.load("10.1.0.7 a-server", "sites").added == 1);
  CHECK(it.load("10.1.0.7 BOB", "kids").void_lines.size() == 0);
  it.stop(); // which takes it out of the gateway's set
  CHECK(it.load("10.1.0.7 BOB", "kids").added == 1);
  CHECK(it.endings() == 0);
}

TEST_CASE("a load counts its changes and keeps what gateways have put in, and a dry run writes nothing") {
  claimed_sets it;
  it.load("10.2.0.1 a\n10.2.0.2 b\n10.2.0.3 c\n10.2.0.4 d", "kids");
  it.start("bob", "10.1.0.7", {"kids"});
  const auto next = list_of_lines("10.2.0.1 a\n10.2.0.2 b down=1M up=1M\n10.2.0.5 e\n10.2.0.6\n10.2.0.7");
  const auto before = it.revision;
  for (const bool is_dry_run : {true, false}) {
    CHECK(it.revision == before);
    const auto counted = it.claims.load("kids", next, {is_dry_run});
    CHECK(std::array{counted.added, counted.changed, counted.removed} == std::array<std::uint64_t, 3>{3, 1, 2});
  }
  CHECK(it.lines("kids").starts_with("10.1.0.7\tbob\n10.2.0.1\ta\n"));
}

TEST_CASE("records that are loaded again write nothing, and an address that leaves its record loses its flows") {
  const auto records = model::own_sets::of_records(0);
  std::string others;
  for (int i = 0; i < 20; ++i)
    others += fmt::format("10.2.0.{0} user-{0}\n", i);
  claimed_sets it;
  const auto first = it.load(others + "10.1.0.7 alice", records).at;
  const auto before = it.revision;
  CHECK(it.load(others + "10.1.0.7 alice", records).at == first);
  CHECK(it.revision == before);

  CHECK(it.load(others + "10.1.0.7 Alice", records).at.load == first.load);
  CHECK(it.endings() == 0);
  it.load(others + "10.1.0.7 bob", records);
  CHECK(it.endings() == 1);
  it.claims.change(records, {.added = list_of_lines("10.1.0.7 carol")});
  CHECK(it.endings() == 2);
}

TEST_CASE("the history names the holder of each moment, by sessions, files and commands") {
  const auto seed = GENERATE(range(1U, 13U));
  INFO("seed " << seed);
  std::mt19937 draw{seed};
  claimed_sets it;
  std::map<unix_ms, std::string> wanted{{moment(), "nobody"}};
  // The model. An empty name is none.
  std::string session, last_session, line, in_force;
  for (int step = 0; step < 25; ++step) {
    const std::string name = std::array{"alice", "bob", "carol"}.at(draw() % 3);
    if (const auto what = draw() % 5; what < 2 && !session.empty()) {
      it.stop();
      session.clear();
    } else if (what < 2) {
      in_force = in_force == name || last_session == name ? in_force : ""; // a redial is no new holder
      it.start(session = last_session = name);
    } else if (what < 4) {
      it.load("10.1.0.7 " + name);
      const bool stays_void = name == line && in_force.empty() && last_session != name;
      in_force = (session.empty() ? stays_void : session != name) ? "" : name;
      line = name;
    } else {
      it.claims.change("customers", {.removed = list_of_lines("10.1.0.7")});
      line = in_force = "";
    }
    REQUIRE(it.lines("customers") == (in_force.empty() ? "" : "10.1.0.7\t" + in_force + '\n'));
    wanted[moment()] = !session.empty() ? session : in_force.empty() ? "nobody" : in_force;
  }
  for (const auto& [when, name] : wanted)
    CHECK(it.holder(when) == name);

  const auto kept = std::next(wanted.begin(), 15);
  forget_history(it.editor.rows(), kept->first);
  for (const auto& [when, name] : std::ranges::subrange{kept, wanted.end()})
    CHECK(it.holder(when) == name);
}

TEST_CASE("a wider prefix is held by its label, a session goes before a longer one, and a name has its history") {
  claimed_sets it;
  it.load("10.0.0.0/8 pool\n10.1.0.0/24 street\n2001:db8:7::/64 Alice\n10.1.0.7 alice");
  const auto loaded = moment();
  it.start("bob", "2001:db8:7::/56");
  CHECK(it.holder(loaded, "10.9.9.9") + it.holder(loaded, "10.1.0.8") + it.holder(loaded, "2001:db8:7::1") ==
        "poolstreetAlice");
  CHECK(it.holder(moment(), "2001:db8:7::1") == "bob");
  CHECK(held_at(history_of(it.editor.rows(), "ALICE", {}), loaded).size() == 2);
  CHECK(it.load("2001:db8:7::/64 Alice\n10.1.0.7 alice").void_lines.size() == 1);
  CHECK(held_at(history_of(it.editor.rows(), "ALICE", {}), moment()).size() == 1);
  CHECK(history_of(it.editor.rows(), "ALICE", {.names = {true}}).empty());
  CHECK(history_of(it.editor.rows(), "alice", {.tenant = 7}).empty());
  it.claims.erase("customers");
  CHECK(it.holder(moment()) + it.holder(loaded) == "nobodyalice");
}

TEST_CASE("labels that 0.3.0 has loaded get a history from when they are first seen") {
  claimed_sets it;
  it.editor.load("customers", list_of_lines("10.1.0.7 alice"));
  it.start("bob", "10.1.0.8", {"kids"});
  const auto before = moment();
  it.claims.reconcile(before);
  it.stop("10.1.0.8");
  CHECK(it.holder(before) + it.holder(moment()) + it.holder(moment(), "10.1.0.8") == "nobodyalicenobody");
}

TEST_CASE("a holder's rows are read as 0.3.0 has written them") {
  claimed_sets it;
  const std::string held = R"({"label":"Dave","serial":5,"since":1000,"source":18446744073709551615,"until":0})";
  it.table["holder/10.1.0.7/32"] = {store::table::sets, "holder/10.1.0.7/32",
                                    R"({"arrived":0,"confirmed":1000,"former_labels":[],"held":)" + held +
                                        R"(,"is_first":false,"is_pending":false,"left_sets":[],)"
                                        R"("plan":{"down_kbps":8,"up_kbps":9},"sets":["kids"]})",
                                    1};
  it.table["held/at/10.1.0.7/32 x"] = {store::table::sets, "held/at/10.1.0.7/32 x", R"(["10.1.0.7/32",)" + held + ']',
                                       1};
  CHECK(it.holder(2000) == "Dave");
  const auto read = row_in<actors::holder>(it.table.at("holder/10.1.0.7/32").value).value();
  CHECK(read == actors::holder{{UINT64_MAX, 5, "Dave", 1000, 0}, 1000, {"kids"}, {8, 9}});
}
