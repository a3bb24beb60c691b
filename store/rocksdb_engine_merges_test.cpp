#include "store/rocksdb_engine_merges.hpp"

#include "store/rocksdb_engine_file.hpp"
#include "store/rocksdb_engine_rows.hpp"
#include "store/temporary_directory_test.hpp"

#include <catch2/catch.hpp>
#include <rocksdb/db.h>

using namespace glocal::store;

TEST_CASE("merges hear of what makes them urgent") {
  const temporary_directory directory;
  const auto pace = std::make_shared<merge_pace>();
  rocksdb::Options options;
  options.create_if_missing = options.disable_auto_compactions = true;
  plan_merges(options, pace);
  rocksdb::DB* opened = nullptr;
  REQUIRE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::shared_ptr<rocksdb::DB> db{opened};

  SECTION("files that wait") {
    const std::string path = directory.path() / "next";
    for (revision file = 0; file <= merge_pace::urgent_files; ++file) { // the first one goes to the last level
      CHECK(pace->work_between_rests({}) != merge_pace::restless);
      const slot_write write{1, file, {erase_entry{table::flows, "k"}}};
      REQUIRE(write_sorted_file(*db, path, {&write, 1}, std::identity{}, [](double) {}).ok());
      REQUIRE(db->IngestExternalFile({path}, {}).ok());
    }
  }
  SECTION("a lookup") {
    CHECK_FALSE(make_stored_rows(db, pace, 1)->find(table::flows, "k"));
  }
  CHECK(pace->work_between_rests({}) == merge_pace::restless);
}
