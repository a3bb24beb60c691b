#include "store/rocksdb_engine.hpp"

#include "base/bytes.hpp"
#include "base/log.hpp"
#include "store/engine_rows.hpp"
#include "store/rocksdb_engine_file.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::store {
namespace {

// Layout (docs/formats.md). All numbers big-endian, so that byte order is numeric order.
//   0xff "format"                      → u32 format, u16 slot count, cluster name, u64 incarnation
//   0xff "log"                         → (empty) a log was begun beside this directory
//   0xff "life", slot u16              → u64 how many replicas of the slot have left; from format 3 on
//   slot u16, ...                      → engine_rows.hpp
/// 3 has lives, 4 rows that have lapsed. A directory of an older format gets this one when it is opened.
constexpr std::uint32_t format_version = 4, oldest_format = 2;
const std::string format_key = "\xff"
                               "format";
const std::string log_key = "\xff"
                            "log";
const std::string life_prefix = "\xff"
                                "life";
/// Slots are below limits::slots, so no slot's key starts with the 0xff of format_key.
static_assert(limits::slots <= 0xff00);

/// Most of the state lives in the memory of the slots; the cache serves start-up, scans and what memory does not hold.
constexpr std::size_t least_cache_bytes = std::size_t{8} << 20;
/// The index of a file takes a row for each; with the usual 4 KiB that of a terabyte would not fit memory.
constexpr std::size_t block_bytes = std::size_t{16} << 10;
/// So that a lookup reads one file, not one of each level and all that wait to be merged.
constexpr int filter_bits_per_key = 10;
/// More than is applied between two flushes, so that they are the only ones.
constexpr std::size_t write_buffer_bytes = std::size_t{64} << 20;
/// So many changes at once go to RocksDB as a file (rocksdb_engine_file.hpp).
constexpr std::size_t changes_of_a_file = 4096;
/// Nobody reads while the store runs, so files may wait to be merged: half as much is written again.
constexpr int files_to_merge = 8;

/// RocksDB's complaints, in the node's log. With a file of its own on a disk that is full, it aborts the process (7.8).
class complaints final : public rocksdb::Logger {
public:
  complaints() : rocksdb::Logger{rocksdb::WARN_LEVEL} {}

  using rocksdb::Logger::Logv;
  void LogHeader(const char*, va_list) override {}
  [[gnu::format(printf, 2, 0)]] void Logv(const char* format, va_list arguments) override {
    char text[512];
    std::vsnprintf(text, sizeof text, format, arguments);
    spdlog::warn("RocksDB: {}", text);
  }
};

std::string identity_text(const engine_identity& identity, std::uint64_t incarnation) {
  std::string out;
  append_be(out, format_version);
  append_be(out, identity.slot_count);
  out += identity.cluster;
  append_be(out, incarnation);
  return out;
}

std::string_view view(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

std::string advice(const rocksdb::Status& status) {
  if (status.IsCorruption())
    return "; a file of it is damaged: remove what this node has on disk, and it gets its slots from the others";
  if (status.IsNoSpace())
    return "; make room on its file system and restart the node";
  if (status.IsIOError())
    return "; its disk or file system is broken: replace it and restart the node, which then gets its slots from the "
           "others";
  return {};
}

/// Where it is of one moment only, that is kept by RocksDB as long as this lives.
class rocksdb_values final : public value_reader {
public:
  rocksdb_values(std::shared_ptr<rocksdb::DB> db, slot_id slot, const rocksdb::Snapshot* moment)
      : db_{std::move(db)}, slot_{slot}, moment_{moment} {}
  rocksdb_values(const rocksdb_values&) = delete;
  rocksdb_values& operator=(const rocksdb_values&) = delete;
  ~rocksdb_values() override {
    if (moment_ != nullptr)
      db_->ReleaseSnapshot(moment_);
  }

  std::string read(const entry& row) const override {
    rocksdb::ReadOptions options;
    options.snapshot = moment_;
    rocksdb::PinnableSlice found;
    const auto status = db_->Get(options, db_->DefaultColumnFamily(), entry_key(slot_, row.table, row.key), &found);
    if (!status.ok() && !status.IsNotFound())
      throw value_lost{"Can't read the store's directory " + db_->GetName() + ": " + status.ToString() +
                       advice(status)};
    if (status.IsNotFound() || found.size() < entry_header_bytes || read_be<std::uint64_t>(view(found)) != row.version)
      throw value_lost{"The store's directory " + db_->GetName() + " does not have version " +
                       std::to_string(row.version) + " of a row of slot " + std::to_string(slot_) +
                       "; remove what this node has on disk, and it gets its slots from the others"};
    return std::string{view(found).substr(entry_header_bytes)};
  }
  std::shared_ptr<const value_reader> frozen() const override {
    return std::make_shared<rocksdb_values>(db_, slot_, db_->GetSnapshot());
  }

private:
  const std::shared_ptr<rocksdb::DB> db_;
  const slot_id slot_;
  const rocksdb::Snapshot* const moment_;
};

class rocksdb_engine final : public engine {
public:
  rocksdb_engine(std::shared_ptr<rocksdb::DB> db, std::string directory, std::uint64_t incarnation)
      : db_{std::move(db)}, directory_{std::move(directory)}, incarnation_{incarnation} {}

  expected<void, engine_failure> write(std::span<const slot_write> writes, bool sync) override {
    rocksdb::WriteOptions options;
    options.sync = sync;
    return write(writes, options, false);
  }

  expected<void, engine_failure> apply(std::span<const slot_write> writes, const pause& between) override {
    return apply(writes, between, false);
  }

  expected<void, engine_failure> flush() override {
    if (const auto status = db_->Flush({}); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  expected<void, engine_failure> replace(slot_id slot, const slot_image& image) override {
    slot_write all{slot, image.index, {}, image.at};
    all.mutations.reserve(image.entries.size() + image.leases.size());
    for (const auto& row : image.entries)
      all.mutations.emplace_back(put_entry{row});
    for (const auto& lease : image.leases)
      all.mutations.emplace_back(put_lease{lease});
    return apply(
        {&all, 1}, [](double) {}, true);
  }

  std::uint64_t incarnation() const override { return incarnation_; }

  expected<std::map<slot_id, std::uint64_t>, engine_failure> lives() override {
    std::map<slot_id, std::uint64_t> out;
    const std::unique_ptr<rocksdb::Iterator> at{db_->NewIterator({})};
    for (at->Seek(life_prefix); at->Valid() && at->key().starts_with(life_prefix); at->Next())
      if (const auto slot = view(at->key()).substr(life_prefix.size()); slot.size() == 2 && at->value().size() == 8)
        out[read_be<slot_id>(slot)] = read_be<std::uint64_t>(view(at->value()));
    if (!at->status().ok())
      return unexpected{failure("can't read", at->status())};
    return out;
  }

  expected<std::uint64_t, engine_failure> end_life(slot_id slot) override {
    const auto known = lives();
    if (!known)
      return unexpected{known.error()};
    const auto before = known->find(slot);
    const auto count = before == known->end() ? std::uint64_t{1} : before->second + 1;
    std::string key = life_prefix, value;
    append_be(key, slot);
    append_be(value, count);
    rocksdb::WriteOptions synced;
    synced.sync = true;
    if (const auto status = db_->Put(synced, key, value); !status.ok())
      return unexpected{failure("can't write", status)};
    return count;
  }

  expected<bool, engine_failure> has_log() override {
    std::string found;
    const auto status = db_->Get({}, log_key, &found);
    if (!status.ok() && !status.IsNotFound())
      return unexpected{failure("can't read", status)};
    return status.ok();
  }

  expected<void, engine_failure> note_log() override {
    rocksdb::WriteOptions synced;
    synced.sync = true;
    if (const auto status = db_->Put(synced, log_key, ""); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  std::shared_ptr<const value_reader> values(slot_id slot) override {
    return std::make_shared<rocksdb_values>(db_, slot, nullptr);
  }

  expected<slot_image, engine_failure> load(slot_id slot, std::size_t& value_bytes) override {
    slot_image image;
    image.values = values(slot);
    rocksdb::ReadOptions options;
    options.total_order_seek = true;
    const std::unique_ptr<rocksdb::Iterator> at{db_->NewIterator(options)};
    const auto prefix = record_key(slot, record_type::index).substr(0, 2);
    for (at->Seek(prefix); at->Valid() && at->key().starts_with(prefix); at->Next())
      if (!read(view(at->key()), view(at->value()), image, value_bytes))
        return unexpected{engine_failure{"The store's directory " + directory_ + " holds a damaged record in slot " +
                                         std::to_string(slot) +
                                         ". Restore it from a copy, or remove it to start empty."}};
    if (!at->status().ok())
      return unexpected{failure("can't read", at->status())};
    return image;
  }

  expected<std::vector<entry>, engine_failure> scan(slot_id slot, table from, std::string_view prefix,
                                                    std::string_view after, std::size_t limit) override {
    const auto wanted = entry_key(slot, from, prefix);
    const auto start = after.empty() ? wanted : entry_key(slot, from, after);
    const std::unique_ptr<rocksdb::Iterator> at{db_->NewIterator({})};
    std::vector<entry> out;
    for (at->Seek(start); at->Valid() && at->key().starts_with(wanted) && out.size() < limit; at->Next()) {
      if (!after.empty() && view(at->key()) == start)
        continue;
      if (auto row = read_entry(view(at->key()), view(at->value())))
        out.push_back(std::move(*row));
    }
    if (!at->status().ok())
      return unexpected{failure("can't read", at->status())};
    return out;
  }

private:
  /// The segment log is the log; RocksDB's own would write everything twice.
  static rocksdb::WriteOptions without_log() {
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    return options;
  }

  /// @param replaces whether all that their slots held before goes.
  expected<void, engine_failure> apply(std::span<const slot_write> writes, const pause& between, bool replaces) {
    std::size_t changes = 0;
    for (const auto& each : writes)
      changes += each.mutations.size();
    if (changes < changes_of_a_file)
      return write(writes, without_log(), replaces);
    const auto path = directory_ + "/next.rows";
    auto status = write_sorted_file(*db_, path, writes, between, replaces);
    rocksdb::IngestExternalFileOptions how;
    how.move_files = true;
    how.write_global_seqno = false;
    if (status.ok())
      status = db_->IngestExternalFile({path}, how);
    if (!status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  expected<void, engine_failure> write(std::span<const slot_write> writes, const rocksdb::WriteOptions& options,
                                       bool replaces) {
    rocksdb::WriteBatch all;
    std::string key, value;
    for (const auto& write : writes) {
      if (replaces)
        all.DeleteRange(record_key(write.slot, record_type::index),
                        record_key(static_cast<slot_id>(write.slot + 1), record_type::index));
      for (const auto& change : write.mutations)
        add(all, write.slot, change, key, value);
      all.Put(record_key(write.slot, record_type::index), position_text(write.index, write.at));
    }
    if (const auto status = db_->Write(options, &all); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  /// `key` and `value` are lent for their memory.
  static void add(rocksdb::WriteBatch& out, slot_id slot, const mutation& change, std::string& key,
                  std::string& value) {
    key.clear();
    value.clear();
    if (std::visit(write_change{slot, key, value}, change))
      out.Put(key, value);
    else
      out.Delete(key);
  }

  static bool read(std::string_view key, std::string_view value, slot_image& image, std::size_t& value_bytes) {
    if (key.size() < 3)
      return false;
    switch (static_cast<record_type>(key[2])) {
    case record_type::index:
      if (key.size() != 3 || value.size() != 24)
        return false;
      image.index = read_be<std::uint64_t>(value);
      image.at = {read_be<std::uint64_t>(value.substr(8)), read_be<std::uint64_t>(value.substr(16))};
      return true;
    case record_type::lease:
      if (key.size() != 11 || (value.size() != 16 && value.size() != 24))
        return false;
      image.leases.push_back({read_be<std::uint64_t>(key.substr(3)),
                              std::chrono::milliseconds{static_cast<std::int64_t>(read_be<std::uint64_t>(value))},
                              read_be<std::uint64_t>(value.substr(8)),
                              value.size() > 16 ? read_be<std::uint64_t>(value.substr(16)) : 0});
      return true;
    case record_type::entry: {
      auto row = read_entry(key, value);
      if (!row || row->table < table::catalogue || row->table > last_table)
        return false;
      image.add(std::move(*row), value_bytes);
      return true;
    }
    }
    return false;
  }

  [[nodiscard]] engine_failure failure(const std::string& what, const rocksdb::Status& status) const {
    return {"The store " + what + " its directory " + directory_ + ": " + status.ToString() + advice(status)};
  }

  std::shared_ptr<rocksdb::DB> db_;
  std::string directory_;
  std::uint64_t incarnation_;
};

/// Not every file system can be written to past the kernel's cache.
bool takes_direct_writes(rocksdb::Env& env, const std::filesystem::path& directory) {
  const auto path = (directory / "direct.probe").string();
  rocksdb::EnvOptions how;
  how.use_direct_writes = true;
  how.use_mmap_writes = false;
  std::unique_ptr<rocksdb::WritableFile> file;
  alignas(4096) const char block[4096] = {};
  const bool does = env.NewWritableFile(path, &file, how).ok() && file->PositionedAppend({block, sizeof block}, 0).ok();
  file.reset();
  (void)env.DeleteFile(path);
  return does;
}

rocksdb::Options make_options(const std::filesystem::path& directory, std::size_t cache_bytes) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = write_buffer_bytes;
  options.info_log = std::make_shared<complaints>();
  // Statistics dumps are timers; an idle node has none that it does not need.
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.level0_file_num_compaction_trigger = files_to_merge;
  options.level0_slowdown_writes_trigger = 4 * files_to_merge;
  options.level0_stop_writes_trigger = 8 * files_to_merge;
  // The log syncs on the same disk: so few bytes, a little at a time, and past the kernel's cache. A piece of 256 KiB
  // held up a sync for 1.1 ms, one of 64 KiB for 0.35.
  options.compression = rocksdb::kLZ4Compression;
  options.writable_file_max_buffer_size = std::size_t{32} << 10;
  options.bytes_per_sync = std::size_t{256} << 10;
  options.use_direct_io_for_flush_and_compaction = takes_direct_writes(*options.env, directory);
  // Merging has time; who waits for an answer has not.
  options.env->LowerThreadPoolCPUPriority(rocksdb::Env::Priority::LOW, rocksdb::CpuPriority::kLow);
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(std::max(cache_bytes, least_cache_bytes));
  table.block_size = block_bytes;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(filter_bits_per_key, false));
  // Within the cache, so that it bounds what all of this takes.
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

/// What is wrong with the identity found; empty when nothing is.
std::string compare(const std::string& directory, std::string_view found, const engine_identity& wanted) {
  const auto advice = " Give this node a directory of its own, or remove that one if its contents are not needed.";
  if (found.size() >= 4 && read_be<std::uint32_t>(found) < oldest_format)
    return "The store's directory " + directory + " has format " + std::to_string(read_be<std::uint32_t>(found)) +
           ", of a store that kept one copy of each slot; this program can't take it over." + advice;
  if (found.size() < 14)
    return "The store's directory " + directory + " has a damaged format record." + advice;
  const auto format = read_be<std::uint32_t>(found);
  if (format > format_version)
    return "The store's directory " + directory + " has format " + std::to_string(format) +
           ", newer than this program's " + std::to_string(format_version) + ". Run the newer program.";
  const auto cluster = found.substr(6, found.size() - 14);
  if (cluster != wanted.cluster)
    return "The store's directory " + directory + " belongs to cluster '" + std::string{cluster} + "', not to '" +
           wanted.cluster + "'." + advice;
  const auto slots = read_be<std::uint16_t>(found.substr(4));
  if (slots != wanted.slot_count)
    return "The store's directory " + directory + " was made for " + std::to_string(slots) +
           " slots, the cluster has " + std::to_string(wanted.slot_count) +
           "; that number can't change: write `store: {slots: " + std::to_string(slots) + "}` in the cluster file." +
           advice;
  return {};
}

} // namespace

expected<std::unique_ptr<engine>, engine_failure>
open_rocksdb(const std::filesystem::path& directory, const engine_identity& identity, std::size_t cache_bytes) {
  std::error_code fault;
  std::filesystem::create_directories(directory, fault);
  if (fault)
    return unexpected{
        engine_failure{"Can't make the store's directory " + directory.string() + ": " + fault.message()}};
  rocksdb::DB* raw = nullptr;
  const auto status = rocksdb::DB::Open(make_options(directory, cache_bytes), directory.string(), &raw);
  if (!status.ok())
    return unexpected{engine_failure{"Can't open the store's directory " + directory.string() + ": " +
                                     status.ToString() +
                                     (status.IsIOError() ? " Is another process using it?" : advice(status))}};
  std::unique_ptr<rocksdb::DB> db{raw};

  auto incarnation = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch())
          .count());
  std::string found;
  const auto lookup = db->Get({}, format_key, &found);
  if (lookup.ok()) {
    if (auto problem = compare(directory.string(), found, identity); !problem.empty())
      return unexpected{engine_failure{std::move(problem)}};
    incarnation = read_be<std::uint64_t>(std::string_view{found}.substr(found.size() - 8));
  } else if (!lookup.IsNotFound()) {
    return unexpected{engine_failure{"Can't read the store's directory " + directory.string() + ": " +
                                     lookup.ToString() + advice(lookup)}};
  }
  if (const auto wanted = identity_text(identity, incarnation); wanted != found) {
    rocksdb::WriteOptions synced;
    synced.sync = true;
    if (const auto written = db->Put(synced, format_key, wanted); !written.ok())
      return unexpected{
          engine_failure{"Can't write to the store's directory " + directory.string() + ": " + written.ToString()}};
  }
  return std::unique_ptr<engine>{std::make_unique<rocksdb_engine>(std::move(db), directory.string(), incarnation)};
}

} // namespace glocal::store
