#include "store/slot_table.hpp"

#include "store/memory_engine.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>
#include <set>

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
  memory_engine disk;
  slot_write unflushed;
  const auto with_disk = [&disk](slot_image image) {
    image.values = disk.values(0);
    return slot_table{std::move(image), 0};
  };
  auto subject = with_disk({});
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
      REQUIRE(std::ranges::is_sorted(work.records, {}, [](const auto& gone) {
        return std::pair{gone.row.table(), gone.row.key()};
      }));
      break;
    }
    case 5: {
      const auto prefix = any_key().substr(0, roll(3)), after = any_key();
      const auto limit = 1 + roll(10);
      const auto page = subject.scan({1, in, prefix, after, limit});
      REQUIRE(page.entries == page_of(expected, in, prefix, after, limit));
      REQUIRE(page.more == (page_of(expected, in, prefix, after, limit + 1).size() > limit));
      break;
    }
    case 6:
      if (roll(50) == 0)
        subject = with_disk(subject.image());
      break;
    }
    std::ranges::move(work.mutations, std::back_inserter(unflushed.mutations));
    if (roll(20) == 0) {
      REQUIRE(disk.apply({&unflushed, 1}));
      unflushed = {0, subject.index(), {}};
      subject.trim(subject.index(), roll(100));
    }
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

TEST_CASE("values leave memory when the disk has them, those that were read last") {
  memory_engine disk;
  slot_image empty;
  empty.values = disk.values(0);
  slot_table subject{empty};
  const std::string value(100, 'v');
  slot_table::changes work;
  for (const std::string key : {"a", "b", "c", "d"})
    (void)subject.apply(put_op{table::paths, key, value}, {}, 1, work);
  (void)subject.apply(put_op{table::paths, "small", "value"}, {}, 1, work);
  const slot_write flushed{0, 5, work.mutations};
  REQUIRE(disk.apply({&flushed, 1}));
  CHECK(subject.value_bytes() == 400);

  SECTION("what the disk does not have stays") {
    subject.trim(2, 0);
    CHECK(subject.cold_count() == 2);
    CHECK(subject.value_bytes() == 200);
    CHECK(subject.read(table::paths, "a").found.value() == value);
    CHECK(subject.cold_count() == 1);
  }
  SECTION("what was read goes last") {
    (void)subject.read(table::paths, "c");
    subject.trim(5, 100);
    CHECK(subject.cold_count() == 3);
    (void)subject.read(table::paths, "c");
    CHECK(subject.cold_count() == 3);
  }
  SECTION("a page of a scan leaves everything where it is") {
    subject.trim(5, 0);
    const auto page = subject.scan({1, table::paths, "", "", 10});
    CHECK(page.entries.size() == 5);
    CHECK(page.entries.front().value == value);
    CHECK(subject.cold_count() == 4);
  }
  SECTION("an unchanged refresh is none, and another value is one") {
    subject.trim(5, 0);
    slot_table::changes refresh;
    (void)subject.apply(put_op{table::paths, "a", value}, {}, 2, refresh);
    CHECK(refresh.mutations.empty());
    (void)subject.apply(put_op{table::paths, "b", "other"}, {}, 2, refresh);
    (void)subject.apply(erase_op{table::paths, "d"}, {}, 2, refresh);
    CHECK(refresh.mutations.size() == 2);
    CHECK(subject.cold_count() == 1);
  }
  SECTION("an image has what was there, whatever the disk gets later") {
    subject.trim(5, 0);
    auto image = subject.image();
    CHECK(image.cold.size() == 4);
    const slot_write later{0, 6, {put_entry{entry{table::paths, "a", "later", 6, 0}}}};
    REQUIRE(disk.apply({&later, 1}));
    image.warm();
    REQUIRE(image.entries.size() == 5);
    for (const auto& row : image.entries)
      CHECK(row.value() == (row.key() == "small" ? "value" : value));
    CHECK_THROWS_AS(subject.read(table::paths, "a"), value_lost);
  }
}

TEST_CASE("an image stays as it was when the table goes on") {
  slot_table subject{slot_image{}};
  slot_table::changes work;
  (void)subject.apply(put_op{table::paths, "kept", "before"}, {}, 1, work);
  const auto image = subject.image();
  (void)subject.apply(put_op{table::paths, "kept", "after"}, {}, 2, work);
  (void)subject.apply(erase_op{table::paths, "kept"}, {}, 3, work);
  REQUIRE(image.entries.size() == 1);
  CHECK(image.entries[0].value() == "before");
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
  slot_table subject{{}}, plain{{}};
  memory_engine disk;
  batch swept_later;
  const auto text_of = [](const op_result& result) { return result.found ? result.found->value : "none"; };
  for (std::uint64_t step = 1; step <= 2000; ++step) {
    const auto in = dice() % 4 == 0 ? table::paths : table::flows;
    const auto key = std::to_string(dice() % 30), value = std::to_string(dice() % 3);
    const lease_id lease = dice() % 3;
    slot_table::changes work, ignored;
    if (const auto what = dice() % 40; what < 2) {
      REQUIRE(subject.end_lease(lease, work, 2) == plain.end_lease(lease, ignored));
    } else if (what < 4) {
      for (const auto& op : std::exchange(swept_later, subject.sweep(3)))
        (void)subject.apply(op, {}, step, work);
    } else if (what < 6) {
      subject = slot_table{what == 4 ? subject.image() : *disk.load(0)};
    } else if (what < 8) {
      REQUIRE(subject.renew({lease}, step, work) == plain.renew({lease}, step, ignored));
    } else {
      const operation choice[] = {put_op{in, key, value, lease}, put_if_absent_op{in, key, value, lease},
                                  compare_and_set_op{in, key, value, 0, lease}, erase_op{in, key}};
      REQUIRE(text_of(subject.read(in, key)) == text_of(plain.read(in, key)));
      REQUIRE(subject.apply(choice[what % 4], grants, step, work).code ==
              plain.apply(choice[what % 4], grants, step, ignored).code);
    }
    const slot_write write{0, subject.index(), work.mutations};
    REQUIRE(disk.write({&write, 1}, true));
    REQUIRE(subject.scan({0, in, {}, {}}).entries.size() == plain.scan({0, in, {}, {}}).entries.size());
    REQUIRE(subject.entry_count() - subject.lapsed_count() == plain.entry_count());
    const auto image = subject.image();
    REQUIRE(std::cmp_equal(std::ranges::count_if(image.entries, [&](const auto& row) { return image.has_lapsed(row); }),
                           subject.lapsed_count()));
  }
}
