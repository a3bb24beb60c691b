#include "store/table/slot_table.hpp"

#include "store/engine/memory_engine.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>
#include <set>
#include <tuple>

using namespace glocal;
using namespace glocal::store;
using namespace std::chrono_literals;

namespace {

/// What the table should hold: the plainest way to say it.
using model = std::map<std::pair<table, std::string>, entry>;

std::vector<entry> page_of(const model& rows, table from, const std::string& prefix, const std::string& after,
                           std::size_t limit) {
  std::vector<entry> out;
  for (const auto& [at, row] : rows)
    if (at.first == from && at.second.starts_with(prefix) && (after.empty() || at.second > after) && out.size() < limit)
      out.push_back(row);
  return out;
}

std::size_t leases_of(const model& rows) {
  std::set<lease_id> out;
  for (const auto& [at, row] : rows)
    if (row.lease != 0)
      out.insert(row.lease);
  return out.size();
}

constexpr std::size_t everything = ~std::size_t{0};

/// A table with an engine behind it, which gets its changes when the test says so.
struct table_on_disk {
  /// The engine has them, and the table does not know yet.
  void apply() {
    subject.add_tallies(work.mutations);
    const slot_write write{0, applied = subject.index(), std::exchange(work, {}).mutations};
    REQUIRE(engine.apply({&write, 1}));
  }
  void flush(std::size_t keep) {
    apply();
    subject.trim(applied, keep);
  }
  void restart(std::size_t room) {
    apply();
    subject = slot_table{*engine.load(0, room)};
  }
  /// As a primary does, when its readers are in time.
  batch sweep(std::size_t most) {
    while (const auto order = subject.links_wanted(most))
      subject.take_back(order->read());
    return subject.sweep(most);
  }
  row_result run(const operation& op) { return subject.apply(op, {{{lease_of(op), 5s}}}, 1, work); }

  std::shared_ptr<memory_disk> disk = std::make_shared<memory_disk>();
  memory_engine engine{disk};
  slot_table subject{*engine.load(0)};
  slot_table::changes work;
  revision applied = 0;
};

/// In steps of three rows.
model rows_of(const checkpoint& state) {
  model out;
  checkpoint::cursor next;
  const auto take = [&](const shared_entry& row) {
    REQUIRE(out.emplace(std::pair{row.table(), std::string{row.key()}}, row).second);
    return out.size() % 3 != 0;
  };
  while (!state.read(next, take)) {
  }
  return out;
}

/// One whose rows were read ahead, some time ago, may end early; it leaves out nothing and gets on.
void check_page(table_on_disk& stored, const scan_event& scan, const model& rows) {
  stored.disk->unreadable = scan.ahead->source == stored.subject.source();
  const auto page = stored.subject.scan(scan);
  stored.disk->unreadable = false;
  auto wanted = page_of(rows, scan.from, scan.prefix, scan.after, everything);
  std::erase_if(wanted, [&](const entry& row) { return page.more_after && row.key > *page.more_after; });
  REQUIRE(page.entries == wanted);
  REQUIRE(page.entries.size() <= scan.limit);
  REQUIRE((!page.more_after || *page.more_after >= scan.after));
}

} // namespace

TEST_CASE("a slot's table does what a sorted map does, through any operations") {
  const auto seed = GENERATE(range(1u, 21u));
  INFO("seed " << seed);
  std::mt19937 dice{seed};
  const auto roll = [&](std::size_t sides) { return std::uniform_int_distribution<std::size_t>{0, sides - 1}(dice); };
  const auto any_key = [&] {
    // Few letters and lengths, so that keys meet, and are prefixes of each other; the empty one is among them.
    std::string key(roll(5), 'a');
    for (auto& letter : key)
      letter = "ab\xff"[roll(3)];
    return key;
  };
  const auto any_table = [&] { return roll(2) == 0 ? table::flows : table::paths; };

  // What the table may leave to the disk comes there late, and is then let go of now and then.
  table_on_disk stored;
  auto& subject = stored.subject;
  std::pair<checkpoint, model> earlier;
  // What another thread has read or found missing, and tells after whatever happens meanwhile.
  std::vector<std::tuple<cold_source, table, std::string, shared_entry>> under_way;
  std::vector<scan_event> scans_ahead;
  std::size_t cold = 0;
  model expected;
  revision index = 0;
  for (int i = 0; i < 3000; ++i) {
    const auto in = any_table();
    const auto key = any_key();
    const auto here = expected.find({in, key});
    const lease_id lease = roll(4);
    const auto value = std::string{"value "} + std::to_string(roll(3));
    slot_table::changes work;
    const auto put = [&] {
      if (here == expected.end() || here->second.value != value || here->second.lease != lease)
        expected.insert_or_assign({in, key}, entry{in, key, value, ++index, lease});
    };
    const std::vector<lease_record> grants{{lease, 5s}};
    stored.disk->is_cached = roll(2) == 0;
    if (!subject.fetch_cached(in, key))
      under_way.emplace_back(subject.source(), in, key, subject.source().rows->find(in, key));
    switch (roll(7)) {
    case 0:
    case 1:
      REQUIRE(subject.apply(put_op{in, key, value, lease}, grants, 1, work).ok());
      put();
      break;
    case 2: {
      const bool absent = here == expected.end();
      REQUIRE(subject.apply(put_if_absent_op{in, key, value, lease}, grants, 1, work).ok() == absent);
      if (absent)
        put();
      break;
    }
    case 3:
      REQUIRE(subject.apply(erase_op{in, key}, {}, 1, work).ok() == (here != expected.end()));
      if (here != expected.end()) {
        expected.erase(here);
        ++index;
      }
      break;
    case 4: {
      if (roll(20) != 0)
        break;
      const auto before = expected.size();
      std::erase_if(expected, [&](const auto& row) { return lease != 0 && row.second.lease == lease; });
      REQUIRE(subject.end_lease(lease, work) == (expected.size() != before));
      index += before - expected.size();
      // All replicas must say the same, whatever order they attached the rows in.
      REQUIRE(std::ranges::is_sorted(work.records, {},
                                     [](const auto& gone) { return std::pair{gone.row.table(), gone.row.key()}; }));
      break;
    }
    case 5: {
      const auto prefix = any_key().substr(0, roll(3)), after = any_key();
      const auto limit = 1 + roll(10);
      const auto page = subject.scan({1, in, prefix, after, limit});
      REQUIRE(page.entries == page_of(expected, in, prefix, after, limit));
      REQUIRE(page.more_after.has_value() == (page_of(expected, in, prefix, after, limit + 1).size() > limit));
      if (auto order = subject.page_order_of({1, in, prefix, after, limit})) {
        order->most_rows = roll(12);
        scans_ahead.push_back({1, in, prefix, after, limit, everything, std::make_shared<stored_page>(order->read())});
      }
      const auto frozen = subject.make_checkpoint(in, prefix);
      std::vector<entry> read;
      const auto take_one = [&](const shared_entry& row) {
        read.push_back(row);
        return false;
      };
      for (checkpoint::cursor next; !frozen.read(next, take_one);) {
      }
      std::ranges::sort(read, {}, &entry::key);
      REQUIRE(read == page_of(expected, in, prefix, "", expected.size()));
      break;
    }
    case 6:
      if (roll(50) == 0)
        stored.restart(roll(20'000));
      if (roll(10) == 0) {
        REQUIRE(rows_of(earlier.first) == earlier.second);
        earlier = {subject.make_checkpoint(), expected};
        REQUIRE(earlier.first.row_count == expected.size());
      }
      break;
    }
    std::ranges::move(work.mutations, std::back_inserter(stored.work.mutations));
    if (roll(10) == 0)
      subject.trim(stored.applied, roll(10'000));
    if (roll(20) == 0)
      stored.apply();
    if (roll(30) == 0)
      for (auto& [source, from, asked, row] : std::exchange(under_way, {}))
        subject.take_back(source, from, asked, std::move(row));
    if (roll(10) == 0)
      for (const auto& scan : std::exchange(scans_ahead, {}))
        check_page(stored, scan, expected);
    cold += subject.cold_count();
    const auto found = subject.read(in, key);
    const auto wanted = expected.find({in, key});
    REQUIRE(found.ok() == (wanted != expected.end()));
    if (found.ok())
      REQUIRE(found.found == shared_entry{wanted->second});
    REQUIRE(subject.index() == index);
    REQUIRE(subject.entry_count() == expected.size());
    REQUIRE(subject.leases().size() == leases_of(expected));
  }
  CHECK(cold > 0);
}

TEST_CASE_METHOD(table_on_disk, "rows leave memory when the disk has them, those that were read last") {
  const std::string value(100, 'v');
  for (const std::string key : {"a", "b", "c", "d"})
    (void)run(put_op{table::paths, key, value});
  apply();
  const auto row_bytes = subject.memory_bytes() / 4;

  SECTION("what the disk does not have stays") {
    subject.trim(2, 0);
    CHECK(subject.cold_count() == 2);
    CHECK(subject.memory_bytes() == 2 * row_bytes);
    CHECK(subject.read(table::paths, "a").found.value() == value);
    CHECK(subject.cold_count() == 1);
  }
  SECTION("what was read goes last") {
    (void)subject.read(table::paths, "c");
    subject.trim(4, row_bytes);
    CHECK(subject.cold_count() == 3);
    (void)subject.read(table::paths, "c");
    CHECK(subject.cold_count() == 3);
  }
  SECTION("a page of a scan leaves everything where it is") {
    subject.trim(4, 0);
    const auto page = subject.scan({1, table::paths, "", "", 10});
    CHECK(page.entries.size() == 4);
    CHECK(page.entries.front().value == value);
    CHECK(subject.memory_bytes() == 0);
  }
  SECTION("an unchanged refresh is none, and another value is one") {
    subject.trim(4, 0);
    (void)run(put_op{table::paths, "a", value});
    CHECK(work.mutations.empty());
    (void)run(put_op{table::paths, "b", "other"});
    (void)run(erase_op{table::paths, "d"});
    CHECK(work.mutations.size() == 2);
    CHECK(subject.cold_count() == 1);
  }
  SECTION("a row that was erased while all fitted does not come back from the disk") {
    (void)run(erase_op{table::paths, "d"});
    subject.trim(4, 0);
    CHECK_FALSE(subject.read(table::paths, "d").ok());
    flush(0);
    CHECK(subject.cold_count() == 3);
  }
  SECTION("a small table stays whole, and does not ask the disk for what is not there") {
    for (int i = 0; i < 400; ++i)
      (void)run(put_op{table::flows, std::to_string(i), value});
    flush(100 * row_bytes);
    CHECK(subject.memory_bytes() <= 100 * row_bytes);
    disk->unreadable = true;
    CHECK(subject.read(table::paths, "a").ok());
    CHECK_FALSE(subject.read(table::paths, "z").ok());
    CHECK_THROWS_AS(subject.read(table::flows, "z"), rows_lost);
  }
}

TEST_CASE_METHOD(table_on_disk, "the cold rows of a lease that has ended are erased without being read") {
  for (int i = 0; i < 100; ++i)
    (void)run(put_op{table::flows, std::to_string(i), "value", 7});
  (void)run(put_op{table::flows, "other", "value", 8});
  restart(0);
  REQUIRE(subject.end_lease(7, work, 10));
  CHECK(subject.lapsed_count() == 100);
  auto& stored = disk->slots.at(0);

  SECTION("by their links") {
    stored.entries.clear();
    for (int i = 0; i < 100; ++i) {
      const auto swept = sweep(1);
      disk->unreadable = true;
      REQUIRE(swept == subject.sweep(1));
      REQUIRE_FALSE(subject.looks_up(view_of(swept.at(0)), false));
      (void)run(swept.at(0));
      disk->unreadable = false;
    }
    CHECK_FALSE(subject.has_lapsed_rows());
    CHECK(subject.entry_count() == 1);
    apply();
    CHECK(stored.links.size() == 1);
    CHECK(stored.tallies.size() == 2);
  }
  SECTION("also when a sweep never commits") {
    (void)sweep(10);
    for (int i = 0; i < 10; ++i)
      for (const auto& op : sweep(10))
        (void)run(op);
    CHECK_FALSE(subject.has_lapsed_rows());
  }
  SECTION("in the same order whichever are in memory, so that a backup knows the links that its primary names") {
    const auto all_cold = sweep(10);
    (void)subject.read(table::flows, "99");
    (void)subject.read(table::flows, "3");
    CHECK(sweep(10) == all_cold);
  }
  SECTION("and none of a lease that ends at once") {
    stored.entries.clear();
    CHECK(subject.end_lease(8, work, 10));
    CHECK(subject.entry_count() == 100);
    CHECK(work.records.back().row.key() == "other");
  }
  SECTION("but not one that went while its link was being read") {
    const auto page = subject.links_wanted(1).value().read();
    (void)run(erase_op{table::flows, "0"});
    if (GENERATE(false, true))
      flush(0);
    subject.take_back(page);
    CHECK(key_of(sweep(1).at(0)) == "1");
  }
  SECTION("but not one that was written again before its sweep came") {
    const auto swept = sweep(2);
    (void)run(swept[0]);
    (void)run(put_op{table::flows, key_of(swept[1]), "again"});
    flush(0);
    flush(0);
    CHECK(run(swept[1]).code == op_code::conflict);
    CHECK(subject.read(table::flows, key_of(swept[1])).found.value() == "again");
    CHECK(subject.lapsed_count() == 98);
  }
  SECTION("and an erase that names another row's version erases nothing") {
    (void)sweep(1);
    const operation erase = erase_op{table::flows, "other", 1};
    CHECK(subject.looks_up(view_of(erase), false));
    CHECK(run(erase).code == op_code::conflict);
    CHECK(subject.lapsed_count() == 100);
  }
  SECTION("and links that are missing are noticed") {
    stored.links.clear();
    CHECK_THROWS_AS(sweep(10), rows_lost);
    CHECK_THROWS_AS(subject.end_lease(8, work, 10), rows_lost);
  }
}

TEST_CASE("a cold row that was read elsewhere is in memory, and a get that nobody is told of reads nothing") {
  table_on_disk stored;
  auto& subject = stored.subject;
  REQUIRE(stored.run(put_op{table::flows, "k", "v"}).ok());
  stored.flush(0);
  REQUIRE(subject.may_be_cold(table::flows, "k"));
  const auto source = subject.source();
  const auto row = source.rows->find(table::flows, "k");
  stored.disk->unreadable = true;
  const operation get = get_op{table::flows, "k"};
  CHECK_NOTHROW(subject.apply(view_of(get), {}, 1, stored.work, false));
  subject.take_back(source, table::flows, "k", row);
  CHECK(subject.read(table::flows, "k").found.value() == "v");
}

TEST_CASE_METHOD(table_on_disk, "the engine is not asked again for a key that it has just not had") {
  REQUIRE(run(put_op{table::flows, "cold", "v"}).ok());
  flush(0);
  disk->is_cached = GENERATE(true, false);
  REQUIRE(subject.fetch_cached(table::flows, "new") == disk->is_cached);
  if (!disk->is_cached)
    subject.take_back(subject.source(), table::flows, "new", {});
  subject.trim(applied, 0);
  CHECK_FALSE(subject.may_be_cold(table::flows, "new"));

  SECTION("when the operation comes") {
    disk->unreadable = true;
    CHECK_FALSE(subject.read(table::flows, "new").ok());
    CHECK(run(put_if_absent_op{table::flows, "new", "v"}).ok());
  }
  SECTION("but later, so that such keys take no memory for long") {
    subject.trim(applied, 0);
    CHECK(subject.may_be_cold(table::flows, "new"));
  }
}

TEST_CASE_METHOD(table_on_disk, "the disk is not read for a key that the engine's filter refuses") {
  REQUIRE(run(put_op{table::flows, "cold", "v"}).ok());
  flush(0);
  disk->has_filter = disk->unreadable = true;
  CHECK(subject.may_be_cold(table::flows, "cold"));
  CHECK(subject.fetch_cached(table::flows, "new"));
  CHECK(run(put_if_absent_op{table::flows, "new", "v"}).ok());
  disk->unreadable = false;
  flush(0);
  REQUIRE(subject.cold_count() == 2);
  CHECK(run(put_if_absent_op{table::flows, "new", "other"}).code == op_code::conflict);
}

TEST_CASE_METHOD(table_on_disk, "a key that was absent is found when its row has come and has left memory") {
  REQUIRE(run(put_op{table::flows, "cold", "v"}).ok());
  flush(0);
  const auto source = subject.source();
  subject.take_back(source, table::flows, "new", {});
  REQUIRE(run(put_op{table::flows, "new", "v"}).ok());
  flush(0);
  REQUIRE(subject.cold_count() == 2);
  subject.take_back(source, table::flows, "new", {}); // a reader that was slow
  CHECK(subject.read(table::flows, "new").ok());
}

TEST_CASE("many reads at once find what each finds alone, whatever their tables") {
  slot_table subject{{}};
  batch gets;
  for (int i = 0; i < 200; ++i) {
    const auto in = i > 100 && i % 3 == 0 ? table::flows : table::paths;
    slot_table::changes work;
    if (i % 5 != 0)
      REQUIRE(subject.apply(put_op{in, std::to_string(i), "value " + std::to_string(i), 0}, {}, 1, work).ok());
    gets.push_back(get_op{in, std::to_string(i)});
  }
  const auto found = subject.read(operation_list{gets});
  REQUIRE(found.size() == gets.size());
  for (std::size_t i = 0; i < gets.size(); ++i) {
    CHECK(found[i].ok() == (i % 5 != 0));
    CHECK(found[i].found == subject.read(table_of(gets[i]), key_of(gets[i])).found);
  }
}

TEST_CASE("no operation tells a table in which rows lapse from one in which they go at once") {
  const auto seed = GENERATE(range(1u, 11u));
  INFO("seed " << seed);
  std::mt19937 dice{seed};
  const std::vector<lease_record> grants{{1, 1s}, {2, 1s}};
  table_on_disk stored;
  auto& subject = stored.subject;
  auto& work = stored.work;
  slot_table plain{{}};
  batch swept_later;
  std::vector<link_page> read_later;
  const auto text_of = [](const op_result& result) { return result.found ? result.found->value : "none"; };
  for (std::uint64_t step = 1; step <= 2000; ++step) {
    const auto in = dice() % 4 == 0 ? table::paths : table::flows;
    const auto key = std::to_string(dice() % 30), value = std::to_string(dice() % 3);
    const lease_id lease = dice() % 3;
    slot_table::changes ignored;
    if (const auto what = dice() % 40; what < 2) {
      REQUIRE(subject.end_lease(lease, work, 2) == plain.end_lease(lease, ignored));
    } else if (what < 4) {
      for (const auto& op : std::exchange(swept_later, subject.sweep(3)))
        (void)subject.apply(op, {}, step, work);
    } else if (what == 4) {
      stored.restart(dice() % 2 == 0 ? 0 : everything);
    } else if (what == 5) {
      stored.flush(dice() % 3000);
    } else if (what < 8) {
      REQUIRE(subject.renew({lease}, step, work) == plain.renew({lease}, step, ignored));
    } else {
      const operation choice[] = {put_op{in, key, value, lease}, put_if_absent_op{in, key, value, lease},
                                  compare_and_set_op{in, key, value, 0, lease}, erase_op{in, key}};
      REQUIRE(text_of(subject.read(in, key)) == text_of(plain.read(in, key)));
      REQUIRE(subject.apply(choice[what % 4], grants, step, work).code ==
              plain.apply(choice[what % 4], grants, step, ignored).code);
    }
    if (auto order = subject.links_wanted(3); order && dice() % 3 == 0) {
      order->most = 1 + dice() % 4;
      read_later.push_back(order->read());
    }
    if (dice() % 6 == 0)
      for (auto& page : std::exchange(read_later, {}))
        subject.take_back(std::move(page));
    REQUIRE(subject.scan({0, in, {}, {}}).entries.size() == plain.scan({0, in, {}, {}}).entries.size());
    REQUIRE(subject.entry_count() - subject.lapsed_count() == plain.entry_count());
    const auto state = subject.make_checkpoint();
    const auto is_there = [&](const auto& row) { return !has_lapsed(row.second, state.leases); };
    REQUIRE(std::cmp_equal(std::ranges::count_if(rows_of(state), is_there), plain.entry_count()));
    REQUIRE(subject.leases().size() == plain.leases().size());
  }
  for (auto left = subject.lapsed_count(); left > 0; --left)
    (void)stored.run(stored.sweep(1).at(0));
  CHECK_FALSE(subject.has_lapsed_rows());
}
