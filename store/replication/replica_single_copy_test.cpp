// What clients and watchers see of a replica that is the only copy of its slot.

#include "store/engine/memory_engine.hpp"
#include "store/testing/single_replica.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <utility>

namespace glocal::store::single_copy_test {
namespace {

using namespace std::chrono_literals;
using kind = watch_record::kind;
using actions = single_replica::actions;
constexpr slot_id slot = 3;

/// The actions of one type, in order.
template <class Action>
std::vector<Action> only(const actions& all) {
  std::vector<Action> out;
  for (const auto& action : all)
    if (const auto* wanted = std::get_if<Action>(&action))
      out.push_back(*wanted);
  return out;
}

std::vector<watch_record> records(const actions& all) {
  std::vector<watch_record> out;
  for (const auto& action : only<publish_action>(all))
    out.insert(out.end(), action.records.begin(), action.records.end());
  return out;
}

/// A serving replica whose log writes become durable when the test says so.
class slot_under_test {
public:
  explicit slot_under_test(const slot_options& options = {}, recovered_slot recovered = {})
      : replica_{slot, {.watches = options}, std::move(recovered)} {
    hold_writes(replica_.start(now_));
    sync();
  }

  actions step(replica_event event) { return hold_writes(replica_.step(std::move(event))); }
  actions put(std::string key, std::string value, request_id request = 1, table in = table::paths) {
    return step(batch_event{request, {put_op{in, std::move(key), std::move(value)}}});
  }
  /// Makes the oldest `count` log writes durable.
  actions sync(std::size_t count = ~std::size_t{0}) {
    written_event last;
    for (; count > 0 && !unsynced_.empty(); --count, unsynced_.pop_front()) {
      last.write = unsynced_.front().write;
      for (const auto& entry : unsynced_.front().entries)
        log_.push_back(entry);
    }
    return step(last);
  }
  actions commit(replica_event event) {
    step(std::move(event));
    return sync();
  }
  void run(std::chrono::milliseconds length) {
    for (const auto end = now_ + length; now_ < end;)
      commit(tick_event{now_ += 100ms});
  }

  [[nodiscard]] const slot_table& rows() const noexcept { return replica_.table(); }
  [[nodiscard]] std::size_t unsynced_writes() const noexcept { return unsynced_.size(); }
  /// The entries that it made durable.
  [[nodiscard]] const std::vector<entry_ref>& log() const noexcept { return log_; }
  /// What it gave to the engine.
  [[nodiscard]] const std::vector<slot_write>& applied() const noexcept { return applied_; }

private:
  actions hold_writes(actions all) {
    for (auto& write : only<write_action>(all))
      unsynced_.push_back(std::move(write));
    for (auto& change : only<apply_action>(all))
      applied_.push_back(std::move(change.write));
    return all;
  }

  single_replica replica_;
  timestamp now_{};
  std::deque<write_action> unsynced_;
  std::vector<entry_ref> log_;
  std::vector<slot_write> applied_;
};

recovered_slot restarted_from(slot_image image) {
  return {{{}, std::move(image)}, {}};
}

using model = std::map<std::string, std::string>;

/// A watcher's copy of a table, which fails the test on a record that is out of order or not committed.
struct watched_copy {
  model rows;
  std::optional<revision> at;

  void apply(const std::vector<watch_record>& told, revision committed) {
    for (const auto& record : told) {
      if (record.what == kind::put || record.what == kind::erase) {
        REQUIRE(record.at > at.value_or(record.at));
        REQUIRE(record.at <= committed);
      }
      if (record.what == kind::compacted)
        rows.clear();
      if (record.what == kind::put || record.what == kind::snapshot_entry)
        rows[record.entry.key] = record.entry.value;
      if (record.what == kind::erase)
        rows.erase(record.entry.key);
      if (record.what != kind::snapshot_entry && record.what != kind::compacted)
        at = record.at;
    }
  }
};

} // namespace

TEST_CASE("a write is answered and published when it is durable, not before") {
  slot_under_test state;
  state.step(subscribe_event{9, table::paths, ""});
  const auto written = state.put("k", "v");
  REQUIRE(only<write_action>(written).size() == 1);
  CHECK(only<reply_action>(written).empty());
  CHECK(records(written).empty());

  const auto durable = state.sync();
  REQUIRE(only<reply_action>(durable).size() == 1);
  CHECK(only<reply_action>(durable)[0].results[0].ok());
  REQUIRE(records(durable).size() == 1);
  CHECK(records(durable)[0].what == kind::put);
}

TEST_CASE("neither a read nor a scan sees what is not durable yet") {
  slot_under_test state;
  const batch_event read{2, {get_op{table::paths, "k"}}};
  const scan_event scan{3, table::paths, "", ""};
  state.put("k", "v");
  CHECK(only<reply_action>(state.step(read)).at(0).results[0].code == op_code::not_found);
  CHECK(only<scan_reply_action>(state.step(scan)).at(0).entries.empty());
  state.sync();
  CHECK(only<reply_action>(state.step(read)).at(0).results[0].ok());
  CHECK(only<scan_reply_action>(state.step(scan)).at(0).entries.size() == 1);
}

TEST_CASE("a change reaches those whose prefix it has, and nobody else") {
  slot_under_test state;
  const std::vector<std::string> prefixes{"", "a", "ab", "ab", "abc", "b", "abcd"};
  for (subscription_id id = 1; id <= prefixes.size(); ++id)
    state.step(subscribe_event{id, table::paths, prefixes[id - 1]});
  state.step(subscribe_event{100, table::flows, "a"});
  using ids = std::vector<subscription_id>;
  const auto told = [&](const std::string& key) {
    state.put(key, "v" + std::to_string(state.rows().index()));
    const auto all = only<publish_action>(state.sync());
    return all.empty() ? ids{} : all.front().subscriptions;
  };
  CHECK(told("abc") == ids{1, 2, 3, 4, 5});
  CHECK(told("b") == ids{1, 6});
  state.step(unsubscribe_event{3});
  state.step(unsubscribe_event{3});
  state.step(subscribe_event{2, table::paths, "x"});
  CHECK(told("abc") == ids{1, 4, 5});
  CHECK(told("x") == ids{1, 2});
}

TEST_CASE("answers leave in the order of their writes") {
  slot_under_test state;
  state.put("a", "1", 1);
  state.put("b", "1", 2);
  state.put("c", "1", 3);
  const auto first = only<reply_action>(state.sync(2));
  REQUIRE(first.size() == 2);
  CHECK(first[0].request == 1);
  CHECK(first[1].request == 2);
  CHECK(only<reply_action>(state.sync()).at(0).request == 3);
}

TEST_CASE("a snapshot and what follows it are ordered and leave no gap, also with writes under way") {
  slot_under_test state;
  state.put("a", "1");
  state.sync();
  state.put("b", "1"); // not durable yet, so it follows the snapshot
  const auto snapshot = records(state.step(subscribe_event{9, table::paths, ""}));
  REQUIRE(snapshot.size() == 2);
  CHECK(snapshot[0].what == kind::snapshot_entry);
  CHECK(snapshot[1].what == kind::snapshot_end);
  CHECK(snapshot[1].at == 1);
  state.put("c", "1");
  const auto seen = records(state.sync());
  REQUIRE(seen.size() == 2);
  CHECK((seen[0].what == kind::put && seen[0].at == 2));
  CHECK((seen[1].what == kind::put && seen[1].at == 3));
}

TEST_CASE("a watch resumes from its revision with exactly what it missed") {
  slot_under_test state;
  state.put("a", "1");
  state.put("b", "2");
  state.put("x", "other table", 1, table::instances);
  state.commit(batch_event{1, {erase_op{table::paths, "a", {}}}});
  const auto seen = records(state.step(subscribe_event{9, table::paths, "", 1}));
  REQUIRE(seen.size() == 3);
  CHECK(seen[0].at == 2);
  CHECK(seen[1].what == kind::erase);
  CHECK(seen[2].what == kind::resumed);
  CHECK(seen[2].at == 4);
}

TEST_CASE("a watch from before the history is told so and given a snapshot") {
  slot_under_test state{slot_options{.history_changes = 4, .history_bytes = 1 << 20}};
  for (int i = 0; i < 10; ++i)
    state.put("k" + std::to_string(i), "v");
  state.sync();
  CHECK(records(state.step(subscribe_event{1, table::paths, "", 6})).front().what == kind::put);
  const auto compacted = records(state.step(subscribe_event{2, table::paths, "", 5}));
  REQUIRE(compacted.size() == 12);
  CHECK(compacted.front().what == kind::compacted);
  CHECK(compacted.front().at == 6);
  CHECK(compacted.back().what == kind::snapshot_end);
  // A watcher that has seen more keeps what it has, until this replica is sure that it is the primary.
  const auto ahead = records(state.step(subscribe_event{3, table::paths, "", 11}));
  REQUIRE(ahead.size() == 1 + compacted.size());
  CHECK((ahead[0].what == kind::resumed && ahead[0].at == 11));
}

TEST_CASE("the history is bounded by bytes too") {
  slot_under_test state{slot_options{.history_changes = 1000, .history_bytes = 4096}};
  for (int i = 0; i < 10; ++i)
    state.put("k", std::string(1000, static_cast<char>('a' + i)));
  state.sync();
  CHECK(records(state.step(subscribe_event{1, table::paths, "", 9})).back().what == kind::resumed);
  CHECK(records(state.step(subscribe_event{2, table::paths, "", 2})).front().what == kind::compacted);
}

TEST_CASE("a restarted slot resumes watches that saw everything and refuses history it no longer has") {
  slot_under_test after{{}, restarted_from({1, {entry{table::paths, "a", "1", 1, 0}}, {}})};
  CHECK(records(after.step(subscribe_event{1, table::paths, "", 1})).front().what == kind::resumed);
  CHECK(records(after.step(subscribe_event{2, table::paths, "", 0})).front().what == kind::compacted);
  after.put("b", "1");
  CHECK(only<apply_action>(after.sync()).at(0).write.index == 2);
}

TEST_CASE("a slot that was rolled back gives a snapshot to a watcher that has seen more") {
  slot_under_test after{{}, restarted_from({1, {entry{table::paths, "a", "1", 1, 0}}, {}})};
  const auto writes_since = GENERATE(0, 5);
  for (int i = 0; i < writes_since; ++i)
    after.commit(batch_event{1, {put_op{table::user, std::to_string(i), "v"}}});
  const auto told = records(after.step(subscribe_event{1, table::paths, "", 3}));
  CHECK(std::ranges::count(told, kind::compacted, &watch_record::what) == 1);
  CHECK(told.back().what == kind::snapshot_end);
  CHECK(std::cmp_equal(told.back().at, 1 + writes_since));
}

TEST_CASE("a lease is persisted with its first entry and forgotten with its last") {
  slot_under_test state;
  const lease_grant lease{7, 10s, {}};
  const auto first = state.commit(batch_event{1, {put_op{table::flows, "f", "v", 7}}, {lease}});
  REQUIRE(only<lease_attached_action>(first).size() == 1);
  const auto& written = state.applied().back();
  CHECK(written.mutations.at(0) == mutation{put_lease{{7, 10s, written.at.index}}});
  const auto second = state.commit(batch_event{1, {put_op{table::flows, "g", "v", 7}}, {lease}});
  CHECK(only<lease_attached_action>(second).empty());
  CHECK(only<lease_detached_action>(state.commit(batch_event{1, {erase_op{table::flows, "f", {}}}})).empty());
  const auto last = state.commit(batch_event{1, {erase_op{table::flows, "g", {}}}});
  CHECK(only<lease_detached_action>(last).size() == 1);
  CHECK(state.applied().back().mutations.at(0) == mutation{erase_lease{7}});
}

TEST_CASE("a lease ends at its time, is moved by renewals and never ends early after a restart") {
  slot_under_test state;
  state.commit(batch_event{1, {put_op{table::flows, "f", "v", 7}}, {{7, 10s, {}}}});
  state.run(9s);
  state.commit(renew_leases_event{2, {{7, 10s}}});
  state.run(10s);
  CHECK(state.rows().entry_count() == 1);

  slot_under_test restarted{{}, {{}, state.log()}};
  restarted.run(10s);
  CHECK(restarted.rows().entry_count() == 1);
  restarted.run(100ms);
  CHECK(restarted.rows().entry_count() == 0);
  CHECK(restarted.rows().counters().leases_expired == 1);
}

TEST_CASE("after a failed write nothing pending and nothing later is acknowledged") {
  slot_under_test state;
  state.put("a", "1", 1);
  const auto refused = only<refuse_action>(state.step(disk_failed_event{}));
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].why == store_error::timeout); // the write may have reached the disk
  CHECK(only<redirect_action>(state.put("b", "1", 2)).size() == 1);
  CHECK(only<redirect_action>(state.step(scan_event{3, table::paths, "", ""})).size() == 1);
  CHECK(state.sync().empty());
}

TEST_CASE("a scan page ends at its size limit but always moves on") {
  slot_under_test state;
  for (int i = 0; i < 5; ++i)
    state.put("k" + std::to_string(i), std::string(1000, 'v'));
  state.sync();
  scan_event scan{1, table::paths, "", ""};
  scan.max_bytes = 2500;
  auto page = only<scan_reply_action>(state.step(scan)).at(0);
  REQUIRE(page.entries.size() == 2);
  CHECK(page.more_after == page.entries.back().key);
  scan.max_bytes = 1;
  scan.after = "k3";
  page = only<scan_reply_action>(state.step(scan)).at(0);
  CHECK(page.entries.size() == 1);
  CHECK_FALSE(page.more_after);
}

// Random operations against a log that confirms late and an engine that lags, both of which lose their tail at a crash:
// no acknowledged write is ever lost, no watcher ever saw what is gone, and the survivor equals the model of the
// confirmed prefix.
TEST_CASE("no acknowledged write is lost in random crashes, and watchers' copies match") {
  const auto seed = GENERATE(range(1U, 60U));
  INFO("seed " << seed);
  std::mt19937 random{seed};
  const auto below = [&](std::size_t bound) { return static_cast<std::size_t>(random() % bound); };

  memory_engine disk;
  std::vector<entry_ref> log;
  model durable;
  watched_copy copy;
  request_id next_request = 1;

  for (int life = 0; life < 4; ++life) {
    auto image = *disk.load(slot);
    const auto at = image.at;
    std::erase_if(log, [&](const entry_ref& entry) { return entry->at.index <= at.index; });
    slot_under_test state{{.history_changes = 8, .history_bytes = 1 << 20}, {{at, std::move(image)}, log}};
    model now;
    const auto pages = only<scan_reply_action>(state.step(scan_event{0, table::paths, "", ""}));
    for (const auto& row : pages.at(0).entries)
      now[row.key] = row.value;
    REQUIRE(now == durable);
    std::deque<std::pair<request_id, model>> pending; // each with what the table holds after it
    bool subscribed = false;

    for (int i = 0; i < 200; ++i) {
      const auto choice = below(10);
      actions out;
      if (choice < 5) {
        const auto request = next_request++;
        const auto key = std::to_string(below(8));
        if (below(4) == 0) {
          now.erase(key);
          out = state.step(batch_event{request, {erase_op{table::paths, key, {}}}});
        } else {
          now[key] = std::to_string(request);
          out = state.put(key, now[key], request);
        }
        REQUIRE(only<reply_action>(out).empty());
        pending.emplace_back(request, now);
      } else if (choice < 8 && !pending.empty()) {
        REQUIRE(state.unsynced_writes() == pending.size());
        out = state.sync(1);
        REQUIRE(only<reply_action>(out).size() == 1);
        REQUIRE(only<reply_action>(out)[0].request == pending.front().first);
        durable = pending.front().second;
        pending.pop_front();
      } else if (std::exchange(subscribed, !subscribed)) {
        out = state.step(unsubscribe_event{1});
      } else {
        out = state.step(subscribe_event{1, table::paths, "", copy.at});
      }
      copy.apply(records(out), state.rows().index());
      if (subscribed)
        REQUIRE(copy.rows == durable);
    }

    // The crash. The first changes replay the log in one step, of which only the last has the row counts.
    const auto replayed = log.size() + 1;
    const auto flushed = replayed + below(state.applied().size() - replayed + 1);
    REQUIRE(disk.write({state.applied().data(), flushed}, true));
    log.insert(log.end(), state.log().begin(), state.log().end());
  }
}

} // namespace glocal::store::single_copy_test
