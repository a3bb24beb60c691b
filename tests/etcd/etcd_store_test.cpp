#include "store/etcd/etcd_store.hpp"

#include "base/base64.hpp"
#include "store/api/contract_test.hpp"
#include "store/etcd/row_codec.hpp"
#include "store/protocol/codec.hpp"
#include "tests/etcd/etcd_cluster.hpp"
#include "tests/etcd/etcd_store_fixture.hpp"
#include "tests/etcd/liar.hpp"
#include "tests/store/link_relays.hpp"

#include <future>
#include <mutex>
#include <thread>

using namespace glocal::store;
using glocal::test::etcd_cluster;
using glocal::test::liar;
using rows = std::map<std::string, std::string>;
using namespace std::chrono_literals;

namespace {

/// One etcd for all of this file's tests that need no more: a cluster name of its own keeps each apart.
etcd_cluster& one_etcd() {
  static etcd_cluster etcd{1};
  return etcd;
}
std::string new_cluster() {
  static int count = 0;
  return "lab" + std::to_string(++count);
}

} // namespace

TEST_CASE("a store on a real etcd keeps the contract of a store") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  check_store_contract(fixture);
}

TEST_CASE("three etcd processes lose nothing and tell all of it when one is killed and another stands still") {
  etcd_cluster etcd;
  etcd_store_fixture first{{etcd.endpoints()[0]}};
  REQUIRE(first.op(get_op{table::paths, "p"}));
  etcd_store_fixture fixture{etcd.endpoints()};
  contract_copy copy;
  (void)fixture.subject().watch(table::paths, "", [&](const watch_event& event) { copy.apply(event); });
  fixture.run_until_idle();
  rows truth;
  for (int i = 0; i < 300; ++i) {
    if (i == 100)
      etcd.at(0).kill(); // that the stream is at
    if (i == 200)
      etcd.at(1).stop(); // now there is no majority,
    const auto key = "p" + std::to_string(i % 50), value = std::to_string(i);
    std::optional<bool> done;
    fixture.subject().put(table::paths, key, value, 0, [&](const auto& result) { done = result && result->ok(); });
    if (i == 200) {
      fixture.run_for(300ms); // so nothing is acknowledged
      CHECK_FALSE(done);
      etcd.at(1).resume();
    }
    fixture.run_until([&] { return done.has_value(); });
    REQUIRE(*done);
    truth[key] = value;
  }
  fixture.run_until([&] { return copy.rows == truth; });
  std::map<std::string, int> last;
  for (const auto& event : copy.log)
    if (event.what == watch_event::kind::put) {
      const auto value = std::stoi(event.entry.value);
      CHECK(value > last[event.entry.key] - 1);
      last[event.entry.key] = value;
    }
  std::size_t put = 0;
  for (const auto& event : copy.log)
    put += event.what == watch_event::kind::put;
  CHECK(put == 300);
}

TEST_CASE("a watch of an etcd that says nothing is suspect after three seconds, and live again when it speaks") {
  etcd_cluster etcd{1};
  etcd_store_fixture fixture{etcd.endpoints()};
  contract_copy copy;
  (void)fixture.subject().watch(table::paths, "", [&](const watch_event& event) { copy.apply(event); });
  const auto await_suspicion = [&] {
    fixture.run_until([&] {
      fixture.jump(100ms);
      return copy.last_mark() == watch_event::kind::suspect;
    });
  };
  fixture.jump(0s);
  fixture.run_until_idle();
  etcd.at(0).stop();
  fixture.jump(3s);
  CHECK(copy.count(watch_event::kind::suspect) == 0);
  await_suspicion();
  etcd.at(0).resume();
  fixture.run_until_idle();
  CHECK(copy.last_mark() == watch_event::kind::live);
  REQUIRE(fixture.op(put_op{table::paths, "p", "1"}));
  fixture.run_until([&] { return !copy.rows.empty(); });
  CHECK(copy.rows == rows{{"p", "1"}});

  // The next time it is waited for on the connection that there is.
  etcd.at(0).stop();
  await_suspicion();
  etcd.at(0).resume();
  fixture.run_until([&] { return copy.last_mark() == watch_event::kind::live; });
}

TEST_CASE("watches that keep beginning hide no silence of etcd, and keep no other from becoming live") {
  etcd_cluster etcd{1};
  etcd_store_fixture fixture{etcd.endpoints()};
  contract_copy copy;
  (void)fixture.subject().watch(table::paths, "", [&](const watch_event& event) { copy.apply(event); });
  fixture.run_until_idle();
  const auto open_others_until = [&](watch_event::kind mark) {
    fixture.run_until([&] {
      fixture.etcd().unwatch(fixture.etcd().watch(table::user, "other", 1, [](const auto&) {}));
      fixture.run_for(100ms);
      return copy.last_mark() == mark;
    });
  };
  etcd.at(0).stop();
  open_others_until(watch_event::kind::suspect);
  etcd.at(0).resume();
  open_others_until(watch_event::kind::live);
}

TEST_CASE("the rows of a page are of one moment, though it takes several requests") {
  const auto lab = new_cluster();
  const auto& real = one_etcd().endpoints().front();
  etcd_store_fixture writer{{real}, lab};
  for (int i = 0; i < 20; ++i)
    REQUIRE(writer.op(put_op{table::user, std::to_string(i), "v"}));
  const liar overtaken{real, [&](auto&) {
                         const auto key = glocal::to_base64(etcd::row_space{lab}.prefix_of(table::user) + "later");
                         httplib::Client{real}.Post("/v3/kv/put", R"({"key":")" + key + R"(","value":"eQ=="})",
                                                    "application/json");
                       }};
  etcd_store_fixture reader{{overtaken.endpoint()}, lab, 30s, false};
  std::optional<std::size_t> found;
  reader.subject().scan(table::user, "", 0, "", [&](const auto& page) { found = page ? page->entries.size() : 0; });
  reader.run_until([&] { return found.has_value(); });
  CHECK(found == 20U);
}

TEST_CASE("a watch that etcd has compacted away begins anew, and says so") {
  etcd_cluster etcd;
  const auto& at = etcd.endpoints();
  etcd_store_fixture first{{at[0]}};
  REQUIRE(first.op(get_op{table::paths, "p"})); // it is up, so this is where a stream is opened
  etcd_store_fixture fixture{at};
  REQUIRE(fixture.op(put_op{table::paths, "stays", "1"}));
  contract_copy copy;
  (void)fixture.subject().watch(table::paths, "", [&](const watch_event& event) { copy.apply(event); });
  fixture.run_until_idle();
  // Members stop in turn until it was the one with the stream, which a late answer takes to the next.
  for (std::size_t round = 0; copy.count(watch_event::kind::resync) == 0; ++round) {
    REQUIRE(round < 6);
    REQUIRE(fixture.op(put_op{table::paths, "goes", "1"}));
    REQUIRE(fixture.op(erase_op{table::paths, "comes", {}}));
    fixture.run_until([&] { return copy.rows.contains("goes") && !copy.rows.contains("comes"); });
    etcd_store_fixture others{{at[(round + 1) % 3], at[(round + 2) % 3]}};
    etcd.at(round % 3).stop();
    REQUIRE(others.op(erase_op{table::paths, "goes", {}}));
    const auto latest = others.op(put_op{table::paths, "comes", "1"});
    REQUIRE(latest);
    const auto compact = "{\"revision\":\"" + std::to_string(latest->found->version) + "\"}";
    REQUIRE(httplib::Client{at[(round + 1) % 3]}.Post("/v3/kv/compaction", compact, "application/json"));
    fixture.run_until([&] { return copy.rows.contains("comes"); });
    etcd.at(round % 3).resume();
  }
  CHECK(copy.count(watch_event::kind::resync) == 1);
  fixture.run_until_idle();
  CHECK(copy.rows == rows{{"stays", "1"}, {"comes", "1"}});
  CHECK(copy.last_mark() == watch_event::kind::live);

  // Whose watcher knows what it has seen, is not told what has gone since.
  std::vector<watch_event> told;
  (void)fixture.etcd().watch(table::paths, "", 1, [&](std::vector<watch_event> events) {
    told.insert(told.end(), events.begin(), events.end());
  });
  fixture.run_until([&] { return !told.empty(); });
  CHECK(told.front().what == watch_event::kind::compacted);
}

TEST_CASE("a watch of quiet keys outlives the compaction of others' changes") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  revision reached = 0;
  contract_copy copy;
  const auto follow = [&](const std::vector<watch_event>& events) {
    for (const auto& event : events) {
      copy.apply(event);
      reached = std::max(reached, event.at);
    }
  };
  (void)fixture.etcd().watch(table::paths, "", 0, follow, true);
  fixture.run_until_idle();
  REQUIRE(fixture.op(put_op{table::user, "busy", "1"}));
  const auto latest = fixture.op(put_op{table::user, "busy", "2"}).value().found->version;
  fixture.run_until([&] { return reached >= latest; });
  httplib::Client raw{one_etcd().endpoints()[0]};
  REQUIRE(raw.Post("/v3/kv/compaction", "{\"revision\":" + std::to_string(latest) + "}", "application/json"));
  (void)fixture.subject().watch(table::user, "", [](const watch_event&) {}); // the stream of all is opened anew
  fixture.run_until_idle();
  REQUIRE(fixture.op(put_op{table::paths, "p", "1"}));
  fixture.run_until([&] { return copy.rows.contains("p"); });
  CHECK(copy.count(watch_event::kind::resync) == 0);
}

TEST_CASE("a watch goes on from a revision, which is told again") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  REQUIRE(fixture.op(put_op{table::paths, "p", "1"}));
  const auto seen = fixture.op(put_op{table::paths, "p", "2"});
  REQUIRE(fixture.op(put_op{table::paths, "p", "3"}));
  std::vector<std::string> told;
  (void)fixture.etcd().watch(table::paths, "", seen->found->version, [&](const std::vector<watch_event>& events) {
    for (const auto& event : events)
      told.push_back(event.what == watch_event::kind::put ? event.entry.value : "mark");
  });
  fixture.run_until([&] { return told.size() >= 3; });
  CHECK(told == std::vector<std::string>{"2", "3", "mark"});
}

TEST_CASE("an answer that is lost is asked for again, and what happened is told as far as it is known") {
  const auto lab = new_cluster();
  const auto& real = one_etcd().endpoints().front();
  REQUIRE(etcd_store_fixture{{real}, lab}.op(get_op{table::paths, "p"})); // it is up
  const auto lost = [](auto& out) { out.status = 503; };
  // Before the answer is lost, somebody else writes there.
  const auto overtaken = [&](table in) {
    return [&, in](auto& out) {
      out.status = 503;
      const auto key = glocal::to_base64(etcd::row_space{lab}.prefix_of(in) + "taken");
      httplib::Client{real}.Post("/v3/kv/put", R"({"key":")" + key + R"(","value":"eQ=="})", "application/json");
    };
  };
  SECTION("a conditional write finds its own value") {
    liar loses{real, lost};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    const auto made = fixture.op(put_if_absent_op{table::flows, "f", "mine"});
    REQUIRE(made);
    CHECK(made->ok());
    CHECK(loses.asked == 1);
  }
  SECTION("an erase of a version finds no row") {
    const auto row = etcd_store_fixture{{real}, lab}.op(put_op{table::paths, "p", "v"});
    liar loses{real, lost};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    CHECK(fixture.op(erase_op{table::paths, "p", row->found->version})->ok());
  }
  SECTION("also where it goes a third time, as the lease of another write has ended meanwhile") {
    constexpr lease_id lease = 7;
    etcd_store_fixture straight{{real}, lab};
    REQUIRE_FALSE(contract_probe{straight}.grant(lease, 60s));
    liar loses{real, [&](auto& out) {
                 lost(out);
                 const auto revoke = etcd::lease_request(etcd::row_space{lab}.to_etcd(lease));
                 httplib::Client{real}.Post("/v3/lease/revoke", revoke, "application/json");
               }};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    batch writes;
    for (int i = 0; i < 60; ++i)
      writes.push_back(put_if_absent_op{table::paths, std::to_string(i), "mine", i % 2 == 0 ? 0 : lease});
    const auto results = contract_probe{fixture}.execute(writes);
    REQUIRE(results);
    for (std::size_t i = 0; i < writes.size(); ++i)
      CHECK(results->at(i).code == (i % 2 == 0 ? op_code::ok : op_code::no_such_lease));
  }
  SECTION("where nothing is overwritten, another's value won") {
    liar loses{real, overtaken(table::flows)};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    const auto made = fixture.op(put_if_absent_op{table::flows, "taken", "x"});
    REQUIRE(made);
    CHECK(made->code == op_code::conflict);
    CHECK(made->found->value == "y");
  }
  SECTION("else the own one may have been there before it") {
    liar loses{real, overtaken(table::paths)};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    CHECK(fixture.op(put_if_absent_op{table::paths, "taken", "x"}).error() == store_error::timeout);
  }
  SECTION("a row that its writer repeats anyway is not written twice") {
    liar loses{real, lost};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    CHECK(fixture.op(put_op{table::status, "i", "v"}).error() == store_error::timeout);
    CHECK(fixture.value(table::status, "i") == "v");
  }
  SECTION("nor one that is to be written at most once, and the next write goes to another etcd") {
    liar loses{real, overtaken(table::paths)};
    etcd_store_fixture fixture{{loses.endpoint(), real}, lab, 30s, false};
    std::vector<std::optional<store_error>> faults;
    for (const auto* key : {"taken", "other"}) {
      const auto before = faults.size();
      fixture.etcd().execute({put_op{table::paths, key, "x"}}, 30s, true, [&](const auto& results) {
        faults.push_back(results ? std::nullopt : std::optional{results.error()});
      });
      fixture.run_until([&] { return faults.size() > before; });
    }
    CHECK(faults == decltype(faults){store_error::timeout, std::nullopt});
    CHECK(fixture.value(table::paths, "taken") == "y");
  }
}

TEST_CASE("garbage, and another etcd cluster's answers, are refused and the next endpoint asked") {
  etcd_cluster other{1};
  const auto lab = new_cluster();
  const auto& real = one_etcd().endpoints().front();
  etcd_store_fixture straight{{real}, lab}, elsewhere{other.endpoints(), lab};
  REQUIRE(straight.op(put_op{table::paths, "p", "here"}));
  REQUIRE(elsewhere.op(put_op{table::paths, "p", "there"}));
  for (const char* lie : {"<html>", "{}", R"({"header":{"cluster_id":"7","revision":"1"},"responses":[{}]})"}) {
    liar lying{real, [lie](auto& out) { out.body = lie; }};
    etcd_store_fixture fixture{{lying.endpoint(), real}, lab};
    CHECK(fixture.value(table::paths, "p") == "here");
  }
  std::atomic<bool> down = false;
  liar front{real, [&](auto& out) { out.status = down ? 503 : 200; }};
  etcd_store_fixture fixture{{front.endpoint(), other.endpoints().front()}, lab, 1500ms};
  CHECK(fixture.value(table::paths, "p") == "here");
  down = true;
  CHECK_FALSE(fixture.op(get_op{table::paths, "p"}));
}

TEST_CASE("clusters that share an etcd share neither rows nor leases") {
  etcd_store_fixture lab{one_etcd().endpoints(), new_cluster()}, field{one_etcd().endpoints(), new_cluster()};
  contract_probe here{lab}, there{field};
  REQUIRE_FALSE(here.grant(7, 60s));
  REQUIRE(lab.op(put_op{table::paths, "p", "1", 7})->found->lease == 7);
  CHECK(field.value(table::paths, "p").empty());
  CHECK(field.op(put_op{table::paths, "p", "1", 7})->code == op_code::no_such_lease);
  CHECK_FALSE(there.revoke(7));
  CHECK(lab.op(get_op{table::paths, "p"})->found->lease == 7);
}

TEST_CASE("large values are scanned and watched in pieces that are bounded") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  rows truth;
  for (int i = 0; i < 60; ++i) {
    const auto key = "k" + std::to_string(i);
    truth[key] = std::string(i % 2 == 0 ? limits::value_bytes : 3, static_cast<char>('a' + i % 26));
    REQUIRE(fixture.op(put_op{table::user, key, truth[key]}));
  }
  rows seen;
  std::string continuation;
  do {
    std::optional<glocal::expected<scan_page, store_error>> page_or_fault;
    fixture.subject().scan(table::user, "k", 0, continuation, [&](auto got) { page_or_fault = std::move(got); });
    fixture.run_until([&] { return page_or_fault.has_value(); });
    const auto& page = *page_or_fault;
    REQUIRE(page);
    std::size_t bytes = 0;
    for (const auto& row : page->entries) {
      bytes += payload_bytes(row);
      CHECK(seen.emplace(row.key, row.value).second);
    }
    CHECK(bytes <= limits::scan_page_bytes);
    continuation = page->continuation;
  } while (!continuation.empty());
  CHECK(seen == truth);
  contract_copy copy;
  (void)fixture.subject().watch(table::user, "k", [&](const watch_event& event) { copy.apply(event); });
  fixture.run_until_idle();
  CHECK(copy.rows == truth);
}

TEST_CASE("gets that find more than one answer may have fail nobody else") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  const std::string large(limits::value_bytes, 'v');
  REQUIRE(fixture.op(put_op{table::user, "k", large}));
  batch both(30, get_op{table::user, "k"});
  for (int i = 0; i < 20; ++i) // some are in their transaction
    both.push_back(put_if_absent_op{table::user, std::to_string(i), "v"});
  const auto execute = [&](bool at_most_once) {
    std::optional<batch_reply> reply;
    fixture.etcd().execute(both, 30s, at_most_once, [&](auto results) { reply = std::move(results); });
    fixture.run_until([&] { return reply.has_value(); });
    return *reply;
  };
  SECTION("they go again") {
    const auto results = execute(false);
    REQUIRE(results);
    CHECK(std::ranges::all_of(*results, &op_result::ok));
    CHECK(results->front().found->value.size() == large.size());
  }
  SECTION("but no write that is to happen at most once") {
    const auto results = execute(true);
    CHECK((!results && results.error() == store_error::timeout));
  }
  SECTION("nor more of them than a call may find") {
    both.assign(100, both.front());
    const auto results = execute(false);
    CHECK((!results && results.error() == store_error::too_large));
  }
  SECTION("and no get that would find a later write") {
    both.push_back(put_op{table::user, "k", "later"});
    const auto results = execute(false);
    CHECK((!results && results.error() == store_error::too_large));
  }
}

TEST_CASE("a watcher hears of the end of a lease whose rows are more than a line may hold") {
  // One revision: more short keys than an etcd would put in one fragment, and long ones that make it 20 MB of JSON.
  const std::string lab = "lab";
  const etcd_cluster its_own{1};
  etcd_store_fixture fixture{its_own.endpoints(), lab};
  contract_probe probe{fixture};
  constexpr lease_id lease = 7;
  constexpr std::size_t together = 128, short_ones = 410 * together, count = 500 * together;
  REQUIRE_FALSE(probe.grant(lease, 1h));
  const auto key = [](std::size_t row) { return std::string(row < short_ones ? 0 : 1000, 'k') + std::to_string(row); };
  // Not by the store, whose conditions take time.
  const etcd::row_space space{lab};
  const auto before_key = R"({"request_put":{"lease":")" + std::to_string(space.to_etcd(lease)) + R"(","key":")";
  httplib::Client direct{its_own.endpoints().front()};
  for (std::size_t row = 0; row < count;) {
    std::string puts;
    for (const auto end = row + together; row < end; ++row)
      puts += ',' + before_key + glocal::to_base64(space.prefix_of(table::user) + key(row)) + "\"}}";
    (void)direct.Post("/v3/kv/txn", R"({"success":[)" + puts.substr(1) + "]}", "application/json");
  }
  const auto last = fixture.op(get_op{table::user, key(count - 1)});
  REQUIRE((last && last->ok()));
  std::ptrdiff_t erased = 0;
  (void)fixture.etcd().watch(table::user, "", last->found->version, [&](const std::vector<watch_event>& events) {
    erased += std::ranges::count(events, watch_event::kind::erase, &watch_event::what);
  });
  REQUIRE_FALSE(probe.revoke(lease));
  fixture.run_until([&] { return std::cmp_greater_equal(erased, count); });
}

TEST_CASE("a stream that falls silent again and again is waited for twice as long each time") {
  const etcd_cluster its_own{1}; // whose revision stands still
  etcd_store_fixture fixture{its_own.endpoints(), "lab", 30s, false};
  fixture.jump(0s);
  (void)fixture.etcd().watch(table::user, "", [](const watch_event&) {});
  // Without heartbeats only a new connection makes it live.
  const auto is_live = [&] { return fixture.etcd().watches_not_live() == 0; };
  fixture.run_until(is_live);
  const auto limit = etcd_store_settings{}.silence_limit;
  for (const int times : {1, 2, 4}) {
    CAPTURE(times);
    fixture.jump(times * limit);
    for (int round_trip = 0; round_trip < 10; ++round_trip)
      REQUIRE(fixture.op(get_op{table::user, "k"}));
    CHECK(is_live() == (times == 1));
    fixture.jump(1ms);
    CHECK_FALSE(is_live());
    fixture.run_until(is_live);
  }
}

TEST_CASE("a caller with little time does not take that of others") {
  std::promise<void> has_given_up;
  const auto given_up = has_given_up.get_future();
  std::atomic<int> answers = 0;
  liar slow{one_etcd().endpoints().front(), [&](auto&) {
              if (++answers == 2) // the first one has kept the others waiting together
                (void)given_up.wait_for(30s);
            }};
  etcd_store_fixture fixture{{slow.endpoint()}, new_cluster(), 30s, false};
  std::vector<batch_reply> replies;
  for (const auto within : {30'000ms, 300ms, 30'000ms})
    fixture.etcd().execute({get_op{table::user, "k"}}, within, false, [&, within](auto results) {
      if (within < 1s)
        has_given_up.set_value();
      else
        replies.push_back(std::move(results));
    });
  fixture.run_until([&] { return replies.size() == 2 && fixture.etcd().open_operations() == 0; });
  CHECK(replies[0]);
  CHECK(replies[1]);
}

TEST_CASE("what a caller does to a key happens in its order, though nothing was waited for") {
  etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
  std::vector<int> done;
  for (int i = 0; i < 500; ++i) {
    fixture.subject().put(table::paths, "p", std::to_string(i), 0, [&](const auto&) {});
    fixture.subject().get(table::paths, "p",
                          [&](const auto& result) { done.push_back(std::stoi(result->found->value)); });
  }
  fixture.run_until([&] { return done.size() == 500; });
  for (int i = 0; i < 500; ++i)
    CHECK(done[static_cast<std::size_t>(i)] == i);
  // Each lane's requests that wait go together.
  const auto before = fixture.etcd().count().transactions;
  std::size_t answered = 0;
  for (int i = 0; i < 1000; ++i)
    fixture.subject().put(table::paths, std::to_string(i), "v", 0, [&](const auto&) { ++answered; });
  fixture.run_until([&] { return answered == 1000; });
  CHECK(fixture.etcd().count().transactions - before < 100);
}

TEST_CASE("more open operations than the bound are refused at once, and those that wait too long fail") {
  etcd_store_fixture fixture{{"http://127.0.0.1:1"}, "lab", 300ms};
  std::vector<store_error> faults;
  for (int i = 0; i < 20; ++i)
    fixture.subject().execute(batch(4000, get_op{table::paths, "p"}), [&](const auto& result) {
      REQUIRE_FALSE(result);
      faults.push_back(result.error());
    });
  fixture.run_until([&] { return faults.size() == 20; });
  CHECK(std::ranges::count(faults, store_error::overloaded) == 4);
  CHECK(std::ranges::count(faults, store_error::unavailable) == 16);
  CHECK(fixture.etcd().open_operations() == 0);
  CHECK_FALSE(fixture.etcd().answers());
}

TEST_CASE("a store may go while its calls and watches are under way") {
  bool called = false;
  {
    etcd_store_fixture fixture{one_etcd().endpoints(), new_cluster()};
    (void)fixture.subject().watch(table::paths, "", [&](const auto&) { called = true; });
    fixture.subject().get(table::paths, "p", [&](const auto&) { called = true; });
    fixture.subject().scan(table::paths, "", 0, "", [&](const auto&) { called = true; });
    fixture.subject().grant_lease(1, 5s, [&](const auto&) { called = true; });
  }
  CHECK_FALSE(called);
}

TEST_CASE("many watches that are opened at once all come to be live, also while others write") {
  for (int round = 0; round < 20; ++round) {
    INFO("round " << round);
    const auto lab = new_cluster();
    etcd_store_fixture fixture{one_etcd().endpoints(), lab}, others{one_etcd().endpoints(), lab};
    std::size_t live = 0;
    for (const auto of : {table::paths, table::instances, table::mappings, table::catalogue, table::digests})
      for (int i = 0; i < 2; ++i) {
        (void)fixture.subject().watch(of, "",
                                      [&](const watch_event& event) { live += event.what == watch_event::kind::live; });
        others.subject().put(table::status, std::to_string(i), std::to_string(round), 0, [](const auto&) {});
        fixture.run_for(std::chrono::milliseconds{round % 5});
      }
    fixture.run_until([&] { return live >= 10; }, 10s);
  }
}

TEST_CASE("a watch and a scan of etcd get through a link that is too thin for a whole range") {
  const auto lab = new_cluster();
  const auto url = one_etcd().endpoints().front();
  etcd_store_fixture writer{{url}, lab};
  batch all;
  for (int i = 0; i < 100; ++i)
    all.push_back(put_op{table::paths, std::to_string(i), std::string(4000, 'v')});
  bool is_written = false;
  writer.subject().execute(std::move(all), [&](const auto& done) { is_written = done.has_value(); });
  writer.run_until([&] { return is_written; });
  glocal::test::link_relays relays{2};
  const auto port = static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
  contract_copy copy;
  etcd_store_fixture edge{{"http://127.0.0.1:" + std::to_string(relays.add({0, 1}, "127.0.0.1", port))}, lab, 2s};
  (void)edge.subject().watch(table::paths, "", [&](const watch_event& event) { copy.apply(event); });
  edge.run_until([&] { return copy.rows.size() == 100; });
  std::optional<bool> has_page = false;
  edge.run_until([&] {
    if (has_page == false) {
      has_page.reset();
      edge.subject().scan(table::paths, "", 0, "", [&](const auto& page) { has_page = page.has_value(); });
    }
    return has_page == true;
  });
}

TEST_CASE("a full etcd is known to be full, not overloaded, until it takes writes again") {
  constexpr std::size_t quota_bytes = 1 << 20;
  etcd_cluster etcd{1, quota_bytes};
  etcd_store_fixture fixture{etcd.endpoints()};
  const auto write = [&](int i) {
    return fixture.op(put_op{table::user, "k", std::string(100'000, 'x') + std::to_string(i)});
  };
  auto written = write(0);
  CHECK_FALSE(fixture.etcd().is_full());
  for (int i = 1; written && i < 2000; ++i)
    written = write(i);
  REQUIRE_FALSE(written);
  CHECK(written.error() != store_error::overloaded);
  CHECK(fixture.etcd().is_full());
  written = write(0);
  REQUIRE_FALSE(written);
  CHECK(written.error() == store_error::unavailable);
  CHECK(contract_probe{fixture}.grant(7, 60s) == store_error::unavailable);
  const auto read = fixture.op(get_op{table::user, "k"});
  REQUIRE(read);
  CHECK(read->ok());
  const auto erased = fixture.op(erase_op{table::user, "k"});
  REQUIRE(erased);
  CHECK(erased->ok());
  CHECK(fixture.etcd().is_full());

  etcd.wipe();
  fixture.run_until([&] { return !fixture.etcd().is_full(); });
}
