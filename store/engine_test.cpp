#include "store/memory_engine.hpp"
#include "store/rocksdb_engine.hpp"
#include "store/temporary_directory_test.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <random>

using namespace glocal;
using namespace glocal::store;
using namespace std::chrono_literals;

namespace {

slot_write sample(slot_id slot, revision index) {
  return {slot,
          index,
          {put_entry{entry{table::flows, "a/1", "one", index, 7}},
           put_entry{entry{table::flows, "a/2", "two", index, 0}},
           put_entry{entry{table::flows, std::string{"\xff\0", 2}, std::string{"\0", 1}, index, 0}},
           put_entry{entry{table::paths, "a/1", "other table", index, 0}}, put_lease{{7, 10s}}}};
}

void check_engine(engine& disk) {
  CHECK(disk.load(1)->index == 0);
  const slot_write writes[] = {sample(1, 4), sample(2, 9)};
  REQUIRE(disk.write(writes, true));
  const slot_write change{1, 6, {erase_entry{table::flows, "a/2"}, erase_lease{7}, put_lease{{8, 20s}}}};
  REQUIRE(disk.write({&change, 1}, false));

  const auto image = *disk.load(1);
  CHECK(image.index == 6);
  CHECK(image.entries.size() == 3);
  CHECK(image.leases == std::vector<lease_record>{{8, 20s}});
  CHECK(entry(image.entries[0]) == entry{table::flows, "a/1", "one", 4, 7});
  const auto other = *disk.load(2);
  CHECK(other.index == 9);
  CHECK(other.entries.size() == 4);
  CHECK(disk.load(3)->entries.empty());

  CHECK(disk.scan(2, table::flows, "a/", "", 10)->size() == 2);
  CHECK(disk.scan(2, table::flows, "a/", "", 1)->size() == 1);
  CHECK(disk.scan(2, table::flows, "a/", "a/1", 10)->front().key == "a/2");
  CHECK(disk.scan(2, table::flows, "", "", 10)->size() == 3);
  CHECK(disk.scan(2, table::paths, "b", "", 10)->empty());
}

void check_replace(engine& disk) {
  const slot_write writes[] = {sample(1, 4), sample(2, 9)};
  REQUIRE(disk.apply(writes));
  REQUIRE(disk.replace(1, {7, {entry{table::paths, "only", "this", 7, 8}}, {{8, 20s, 3}}, {2, 8}}));
  const slot_write more{1, 8, {put_entry{entry{table::paths, "and", "that", 8, 0}}}, {3, 9}};
  REQUIRE(disk.apply({&more, 1}));
  REQUIRE(disk.flush());
  const auto image = *disk.load(1);
  CHECK(image.index == 8);
  CHECK(image.at == log_position{3, 9});
  CHECK(image.entries.size() == 2);
  CHECK(image.leases == std::vector<lease_record>{{8, 20s, 3}});
  CHECK(disk.load(2)->entries.size() == 4);
}

/// What memory does not hold is read from the disk, as it was when it was left there.
void check_values(engine& disk) {
  const slot_write writes[] = {sample(1, 4), sample(2, 9)};
  REQUIRE(disk.apply(writes));
  const auto live = disk.values(1);
  CHECK(live->read({table::flows, "a/1", "", 4, 7}) == "one");
  CHECK_THROWS_AS(live->read({table::flows, "a/1", "", 3, 7}), value_lost);
  CHECK_THROWS_AS(live->read({table::flows, "a/3", "", 4, 7}), value_lost);
  const auto before = live->frozen();
  const slot_write change{1, 6, {put_entry{entry{table::flows, "a/1", "changed", 6, 7}}}};
  REQUIRE(disk.apply({&change, 1}));
  CHECK(before->read({table::flows, "a/1", "", 4, 7}) == "one");
  CHECK(live->read({table::flows, "a/1", "", 6, 7}) == "changed");

  const std::string large(1000, 'x');
  const slot_write much{
      3, 2, {put_entry{entry{table::paths, "a", large, 1, 0}}, put_entry{entry{table::paths, "b", large, 2, 0}}}};
  REQUIRE(disk.apply({&much, 1}));
  std::size_t room = 1500;
  auto image = *disk.load(3, room);
  CHECK(room == 500);
  REQUIRE(image.entries.size() == 2);
  CHECK(image.cold == std::vector<std::uint32_t>{1});
  CHECK(image.entries[1].value().empty());
  CHECK(image.row(1).value == large);
}

std::string refusal(const temporary_directory& directory, const engine_identity& identity) {
  auto opened = open_rocksdb(directory.path(), identity);
  REQUIRE_FALSE(opened);
  return opened.error().message;
}

} // namespace

TEST_CASE("memory_engine keeps slots apart and applies mutations") {
  memory_engine disk;
  check_engine(disk);
}

TEST_CASE("an engine reads what memory does not hold, as of now or of a moment") {
  SECTION("memory_engine") {
    memory_engine disk;
    check_values(disk);
  }
  SECTION("rocksdb_engine") {
    const temporary_directory directory;
    check_values(**open_rocksdb(directory.path(), {"c", 256}));
  }
}

TEST_CASE("rocksdb_engine replaces a slot by as many rows as make a file of their own") {
  const temporary_directory directory;
  slot_image many{9000, {}, {{7, 0s, 0, 8000}}, {2, 8}};
  for (revision i = 2; i < 5000; ++i)
    many.entries.emplace_back(entry{table::flows, "a/" + std::to_string(i), "new", i, 7});
  {
    const auto disk = *open_rocksdb(directory.path(), {"c", 256});
    const slot_write writes[] = {sample(0, 4), sample(1, 4), sample(2, 9)};
    REQUIRE(disk->apply(writes));
    for (int i = 0; i < 12; ++i) // so that files are merged, too
      REQUIRE(disk->replace(1, many));
    REQUIRE(disk->flush());
  }
  const auto disk = *open_rocksdb(directory.path(), {"c", 256});
  const auto image = *disk->load(1);
  std::ranges::sort(many.entries, {}, &shared_entry::key);
  CHECK((image.entries == many.entries));
  CHECK(image.leases == many.leases);
  CHECK(image.at == many.at);
  CHECK(disk->load(0)->entries.size() == 4);
  CHECK(disk->load(2)->entries.size() == 4);
}

TEST_CASE("memory_engine replaces a slot whole") {
  memory_engine disk;
  check_replace(disk);
}

TEST_CASE("rocksdb_engine replaces a slot whole, and what was flushed is there after a restart with its position") {
  const temporary_directory directory;
  std::uint64_t incarnation = 0;
  {
    const auto disk = *open_rocksdb(directory.path(), {"c", 256});
    incarnation = disk->incarnation();
    CHECK_FALSE(*disk->has_log());
    REQUIRE(disk->note_log());
    check_replace(*disk);
  }
  const auto disk = *open_rocksdb(directory.path(), {"c", 256});
  CHECK(disk->incarnation() == incarnation);
  CHECK(*disk->has_log());
  CHECK(disk->load(1)->at == log_position{3, 9});
  CHECK(disk->load(2)->entries.size() == 4);
}

TEST_CASE("a damaged table is noticed when it is read, and the failure says what to do") {
  const temporary_directory directory;
  {
    const auto disk = *open_rocksdb(directory.path(), {"c", 256});
    check_replace(*disk);
  }
  std::filesystem::path largest;
  for (const auto& file : std::filesystem::directory_iterator{directory.path()})
    if (file.path().extension() == ".sst" &&
        (largest.empty() || file.file_size() > std::filesystem::file_size(largest)))
      largest = file.path();
  REQUIRE_FALSE(largest.empty());
  std::fstream{largest, std::ios::in | std::ios::out | std::ios::binary}.seekp(10) << "damage";
  auto opened = open_rocksdb(directory.path(), {"c", 256});
  std::string said;
  if (!opened)
    said = opened.error().message;
  else if (const auto loaded = (*opened)->load(1); !loaded)
    said = loaded.error().message;
  CHECK_THAT(said, Catch::Contains("damaged") && Catch::Contains(largest.filename().string()));
}

TEST_CASE("another directory is another incarnation") {
  const temporary_directory directory;
  const auto first = (*open_rocksdb(directory.path(), {"c", 256}))->incarnation();
  std::filesystem::remove_all(directory.path());
  CHECK((*open_rocksdb(directory.path(), {"c", 256}))->incarnation() > first);
}

TEST_CASE("rocksdb_engine keeps slots apart, applies mutations, and finds them again after a restart") {
  const temporary_directory directory;
  {
    const auto disk = *open_rocksdb(directory.path(), {"c", 256});
    check_engine(*disk);
  }
  const auto disk = *open_rocksdb(directory.path(), {"c", 256});
  CHECK(disk->load(1)->index == 6);
  CHECK(disk->load(2)->entries.size() == 4);
}

TEST_CASE("rocksdb_engine has of thousands of changes at once what it has of them one by one") {
  // Keys that begin alike, differ in length only, or have bytes of both ends; some are written again, or erased.
  constexpr std::string_view letters{"\0a\xff", 3};
  std::mt19937 rolls{1};
  const auto roll = [&](std::size_t below) { return rolls() % below; };
  std::vector<slot_write> writes;
  for (revision index = 1; index <= 6000; ++index) {
    if (index % 50 == 1)
      writes.push_back({static_cast<slot_id>(1 + roll(3)), 0, {}, {1, index}});
    std::string key = "a long beginning"; // those of slot 3 have nothing else in common
    if (writes.back().slot == 3)
      key.clear();
    for (auto more = roll(13); more > 0; --more)
      key += letters[roll(letters.size())];
    const auto in = roll(4) == 0 ? table::paths : table::flows;
    writes.back().index = index;
    if (roll(5) == 0)
      writes.back().mutations.emplace_back(erase_entry{in, key});
    else
      writes.back().mutations.emplace_back(put_entry{entry{in, key, std::to_string(index), index, 0}});
  }
  const temporary_directory directory;
  const auto at_once = *open_rocksdb(directory.path(), {"c", 256});
  std::vector<double> pauses;
  REQUIRE(at_once->apply(writes, [&](double done) { pauses.push_back(done); }));
  REQUIRE(pauses.size() > 10); // within slots, too
  CHECK(std::ranges::is_sorted(pauses));
  CHECK(pauses.back() == Approx(1).margin(0.1));
  memory_engine one_by_one;
  for (const auto& each : writes)
    REQUIRE(one_by_one.apply({&each, 1}));
  for (slot_id slot = 1; slot <= 3; ++slot) {
    CHECK(at_once->load(slot)->index == one_by_one.load(slot)->index);
    for (const auto in : {table::flows, table::paths}) {
      const auto expected = *one_by_one.scan(slot, in, "", "", writes.size() * 50);
      CHECK(expected.size() > 100);
      CHECK(*at_once->scan(slot, in, "", "", writes.size() * 50) == expected);
    }
  }
}

TEST_CASE("a directory that is not this cluster's, or in use, is refused with a reason") {
  const temporary_directory directory;
  {
    const auto disk = *open_rocksdb(directory.path(), {"mine", 256});
    CHECK_THAT(refusal(directory, {"mine", 256}), Catch::Contains("another process"));
  }
  CHECK_THAT(refusal(directory, {"yours", 256}), Catch::Contains("belongs to cluster 'mine'"));
  CHECK_THAT(refusal(directory, {"mine", 128}), Catch::Contains("made for 256 slots"));
  CHECK(open_rocksdb(directory.path(), {"mine", 256}));
}

TEST_CASE("a directory that can't be made is refused with a reason") {
  const auto opened = open_rocksdb("/proc/no/such/place", {"c", 256});
  REQUIRE_FALSE(opened);
  CHECK_THAT(opened.error().message, Catch::Contains("/proc/no/such/place"));
}
