#include "store/engine/rocksdb/rocksdb_engine.hpp"

#include "base/bytes.hpp"
#include "base/log.hpp"
#include "base/os/directories.hpp"
#include "store/engine/engine_rows.hpp"
#include "store/engine/rocksdb/nowait_reads.hpp"
#include "store/engine/rocksdb/rocksdb_engine_file.hpp"
#include "store/engine/rocksdb/rocksdb_engine_keys.hpp"
#include "store/engine/rocksdb/rocksdb_engine_rows.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <atomic>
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
//   0xff "life", slot u16              → u64 how many replicas of the slot have left
//   0xff "moved", slot u16             → (empty) its state is at its other place
//   slot u16, ...                      → engine_rows.hpp
constexpr std::uint32_t format_version = 5;
const std::string format_key = "\xff"
                               "format";
const std::string log_key = "\xff"
                            "log";
const std::string generation_key = "\xff"
                                   "generation";
const std::string life_prefix = "\xff"
                                "life";
const std::string moved_prefix = "\xff"
                                 "moved";
/// No slot's key starts with the 0xff of format_key.
static_assert(other_place(limits::slots) < 0xff00);

/// Most of the state lives in the memory of the slots; the cache serves start-up, scans and what memory does not hold.
constexpr std::size_t least_cache_bytes = std::size_t{8} << 20;
/// A cold row costs the reading and unpacking of one.
constexpr std::size_t block_bytes = std::size_t{4} << 10;
/// So that a lookup reads one file, not one of each level and all that wait to be merged.
constexpr int filter_bits_per_key = 10;
/// More than is applied between two flushes, so that they are the only ones.
constexpr std::size_t write_buffer_bytes = std::size_t{64} << 20;
/// So many changes at once go to RocksDB as a file (rocksdb_engine_file.hpp).
constexpr std::size_t changes_of_a_file = 4096;
/// And so many bytes of a snapshot's rows. Less goes by RocksDB's own log, as the step that adopts them does: a flush
/// for each snapshot made a file with keys from its slot to the very last one, and each merge then took all that had
/// come so far.
constexpr std::size_t staged_bytes_of_a_file = std::size_t{256} << 10;

/// RocksDB's complaints, in the node's log. With a file of its own on a disk that is full, it aborts the process (7.8).
class complaints final : public rocksdb::Logger {
public:
  complaints() : rocksdb::Logger{rocksdb::WARN_LEVEL} {}

  using rocksdb::Logger::Logv;
  void LogHeader(const char*, va_list) override {}
  [[gnu::format(printf, 2, 0)]] void Logv(const char* format, va_list arguments) override {
    char text[512];
    std::vsnprintf(text, sizeof text, format, arguments);
    // Of every file that is ingested, as all of ours are.
    const bool is_usual = std::string_view{text}.find("opened without unique ID") != std::string_view::npos;
    spdlog::log(is_usual ? spdlog::level::debug : spdlog::level::warn, "RocksDB: {}", text);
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

/// For what the segment log has: RocksDB's own would write it twice.
rocksdb::WriteOptions without_log() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

/// A sync is also of all that went to that log before.
rocksdb::WriteOptions with_log(bool sync) {
  rocksdb::WriteOptions options;
  options.sync = sync;
  return options;
}

class rocksdb_engine final : public engine {
public:
  rocksdb_engine(open_database opened, std::string directory, std::uint64_t incarnation)
      : db_{std::move(opened.db)}, keys_{std::move(opened.keys)}, directory_{std::move(directory)},
        incarnation_{incarnation} {}

  /// Before anything else. Snapshots that were under way when the node ended go.
  expected<void, engine_failure> find_places(slot_id slot_count) {
    const auto status = scan_records(*db_, moved_prefix, moved_prefix, [&](std::string_view key, std::string_view) {
      if (key.remove_prefix(moved_prefix.size()); key.size() == 2 && read_be<slot_id>(key) < is_moved_.size())
        is_moved_[read_be<slot_id>(key)] = true;
      return true;
    });
    if (!status.ok())
      return unexpected{failure("can't read", status)};
    for (slot_id slot = 0; slot < slot_count; ++slot)
      if (auto cleared = begin_staging(slot); !cleared)
        return cleared;
    return {};
  }

  expected<void, engine_failure> write(std::span<const slot_write> writes, bool sync) override {
    return write(writes, with_log(sync), [this](slot_id slot) { return place_of(slot); });
  }

  expected<void, engine_failure> apply(std::span<const slot_write> writes) override {
    const auto place = [this](slot_id slot) { return place_of(slot); };
    std::size_t changes = 0;
    for (const auto& each : writes)
      changes += each.mutations.size();
    return changes < changes_of_a_file ? write(writes, without_log(), place) : ingest(writes, place);
  }

  expected<void, engine_failure> flush() override {
    rocksdb::FlushOptions options;
    options.allow_write_stall = !std::exchange(has_flushed_, true); // a node's start must not wait for merges
    if (const auto status = db_->Flush(options); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  expected<void, engine_failure> erase(slot_id slot) override {
    const auto cleared = begin_staging(slot);
    return cleared ? clear(place_of(slot)) : cleared;
  }

  expected<void, engine_failure> begin_staging(slot_id slot) override { return clear(other_place(place_of(slot))); }

  expected<void, engine_failure> stage(std::span<const slot_write> writes) override {
    const auto place = [this](slot_id slot) { return other_place(place_of(slot)); };
    std::size_t bytes = 0;
    for (const auto& each : writes)
      bytes += row_bytes(each);
    return bytes < staged_bytes_of_a_file ? write(writes, with_log(false), place) : ingest(writes, place);
  }

  std::shared_ptr<const stored_rows> staged_rows(slot_id slot) override {
    return make_stored_rows({db_, keys_}, other_place(place_of(slot)));
  }

  expected<void, engine_failure> adopt(slot_id slot) override {
    std::string key = moved_prefix;
    append_be(key, slot);
    rocksdb::WriteBatch move;
    if (is_moved_[slot])
      move.Delete(key);
    else
      move.Put(key, {});
    auto done = clear(place_of(slot), std::move(move), true);
    if (done)
      is_moved_[slot] = !is_moved_[slot];
    return done;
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
    if (const auto status = db_->Put(with_log(true), key, value); !status.ok())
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
    if (const auto status = db_->Put(with_log(true), log_key, ""); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  expected<bytes, engine_failure> generation() override {
    std::string found;
    if (const auto status = db_->Get({}, generation_key, &found); !status.ok() && !status.IsNotFound())
      return unexpected{failure("can't read", status)};
    const auto encoded = std::as_bytes(std::span{found});
    return bytes{encoded.begin(), encoded.end()};
  }

  expected<void, engine_failure> note_generation(byte_view encoded) override {
    const rocksdb::Slice value{reinterpret_cast<const char*>(encoded.data()), encoded.size()};
    if (const auto status = db_->Put(with_log(true), generation_key, value); !status.ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  std::shared_ptr<const stored_rows> rows(slot_id slot) override {
    return make_stored_rows({db_, keys_}, place_of(slot));
  }

  expected<slot_image, engine_failure> load_cold(slot_id slot) override {
    slot_image image;
    image.stored = rows(slot);
    for (const auto type : {record_type::index, record_type::lease, record_type::tally}) {
      const auto prefix = record_key(place_of(slot), type);
      bool is_sound = true;
      const auto status = scan_records(*db_, prefix, prefix, [&](std::string_view key, std::string_view value) {
        return is_sound = read(type, key.substr(prefix.size()), value, image);
      });
      if (!status.ok())
        return unexpected{failure("can't read", status)};
      if (!is_sound)
        return unexpected{engine_failure{"The store's directory " + directory_ + " holds a damaged record in slot " +
                                         std::to_string(slot) + std::string{advice_to_wipe}}};
    }
    return image;
  }

private:
  using placing = std::function<slot_id(slot_id)>;

  [[nodiscard]] slot_id place_of(slot_id slot) const noexcept { return is_moved_[slot] ? other_place(slot) : slot; }

  /// Atomically with `more`. What is empty is left alone: each range that was erased slows all reads for a while.
  expected<void, engine_failure> clear(slot_id place, rocksdb::WriteBatch more = rocksdb::WriteBatch{},
                                       bool sync = false) {
    const auto begin = record_key(place, record_type::index);
    std::string position; // each write leaves one
    auto status = db_->Get({}, begin, &position);
    if (status.ok())
      more.DeleteRange(begin, record_key(static_cast<slot_id>(place + 1), record_type::index));
    else if (!status.IsNotFound())
      return unexpected{failure("can't read", status)};
    if (more.Count() > 0 && !(status = db_->Write(with_log(sync), &more)).ok())
      return unexpected{failure("can't write", status)};
    return {};
  }

  /// Durable when it returns, and so is what was written before between its first key and its last.
  expected<void, engine_failure> ingest(std::span<const slot_write> writes, const placing& place) {
    const auto path = directory_ + "/next.rows";
    // RocksDB moves it by a link and an unlink. After a crash between the two it is a second name of a live table.
    if (std::error_code fault; !std::filesystem::remove(path, fault) && fault)
      return unexpected{failure("can't write", rocksdb::Status::IOError(path, fault.message()))};
    auto status = write_sorted_file(*db_, path, writes, place);
    rocksdb::IngestExternalFileOptions how;
    how.move_files = true;
    how.write_global_seqno = false;
    if (status.ok())
      status = db_->IngestExternalFile({path}, how);
    if (!status.ok())
      return unexpected{failure("can't write", status)};
    keys_->note_written(writes);
    return {};
  }

  expected<void, engine_failure> write(std::span<const slot_write> writes, const rocksdb::WriteOptions& options,
                                       const placing& place) {
    rocksdb::WriteBatch all;
    std::string key, value;
    const auto add = [&](bool is_there) {
      if (is_there)
        all.Put(key, value);
      else
        all.Delete(key);
      key.clear();
      value.clear();
    };
    for (const auto& write : writes) {
      const write_change to{place(write.slot), key, value};
      for (const auto& change : write.mutations) {
        add(std::visit(to, change));
        if (const auto* row = leased_row(change))
          add(to.link(*row));
      }
      all.Put(record_key(to.slot, record_type::index), position_text(write.index, write.at));
    }
    if (const auto status = db_->Write(options, &all); !status.ok())
      return unexpected{failure("can't write", status)};
    keys_->note_written(writes);
    return {};
  }

  /// @param key without place and type.
  static bool read(record_type type, std::string_view key, std::string_view value, slot_image& image) {
    switch (type) {
    case record_type::index:
      if (!key.empty() || value.size() != 24)
        return false;
      image.index = read_be<std::uint64_t>(value);
      image.at = {read_be<std::uint64_t>(value.substr(8)), read_be<std::uint64_t>(value.substr(16))};
      return true;
    case record_type::lease:
      if (key.size() != 8 || (value.size() != 16 && value.size() != 24))
        return false;
      image.leases.push_back({read_be<std::uint64_t>(key),
                              std::chrono::milliseconds{static_cast<std::int64_t>(read_be<std::uint64_t>(value))},
                              read_be<std::uint64_t>(value.substr(8)),
                              value.size() > 16 ? read_be<std::uint64_t>(value.substr(16)) : 0});
      return true;
    case record_type::tally:
      if (key.size() != 9 || !is_table(static_cast<table>(key[8])) || value.size() != 16)
        return false;
      image.cold.push_back({read_be<lease_id>(key), static_cast<table>(key[8]), read_be<std::uint64_t>(value),
                            read_be<std::uint64_t>(value.substr(8))});
      return true;
    case record_type::entry:
    case record_type::link: break;
    }
    return false;
  }

  [[nodiscard]] engine_failure failure(const std::string& what, const rocksdb::Status& status) const {
    return {"The store " + what + " its directory " + directory_ + ": " + status.ToString() + advice(status)};
  }

  std::shared_ptr<rocksdb::DB> db_;
  std::shared_ptr<stored_keys> keys_;
  std::string directory_;
  std::uint64_t incarnation_;
  /// By slot. rows() reads it, on any thread.
  std::array<std::atomic<bool>, limits::slots> is_moved_{};
  bool has_flushed_ = false;
};

/// Levels are sized from the last one up. With fixed sizes each of the first six files that are taken over gets a level
/// of its own, which no compaction reaches while the state is small: lookups ask all of them, and as these may have any
/// key, the mark of each erased row is kept and compacted again and again.
///
/// Universal compaction would write less still, but RocksDB 7.8 can then get the order of files that it took over wrong
/// (its pull requests 10776 and 10922).
void configure_compaction(rocksdb::Options& options) {
  options.level_compaction_dynamic_level_bytes = true;
  // Nobody reads while the state fits memory, so files may wait for compaction; so many are about as large as the level
  // that they go to.
  options.level0_file_num_compaction_trigger = 14;
  options.max_bytes_for_level_base = std::uint64_t{512} << 20;
  options.max_bytes_for_level_multiplier = 5;
  // A write stall holds up the engine. Its backlog then fills, and the log waits for it.
  options.level0_slowdown_writes_trigger = 50;
  options.level0_stop_writes_trigger = 74;
#if ROCKSDB_MAJOR < 9 // later ones give no hint
  // RocksDB reads ahead by itself. A hint would make the kernel read ahead for lookups in the same files, too.
  options.access_hint_on_compaction_start = rocksdb::Options::NONE;
#endif
  options.compaction_readahead_size = std::size_t{256} << 10;
  // Compacted files are deleted a piece at a time: on a disk that discards free blocks, deleting 32 MiB at once holds
  // up a sync of the log for 20 to 40 ms. When half of the directory waits to be deleted, further files go at once.
  constexpr std::int64_t deleted_bytes_per_s = 64 << 20;
  constexpr std::uint64_t deleted_piece_bytes = 256 << 10;
  constexpr double max_trash_ratio = 0.5;
  options.sst_file_manager.reset(rocksdb::NewSstFileManager(options.env, options.info_log, {}, deleted_bytes_per_s,
                                                            true, nullptr, max_trash_ratio, deleted_piece_bytes));
}

rocksdb::Options make_options(std::size_t cache_bytes) {
  rocksdb::Options options;
  options.env = &nowait_env();
  options.create_if_missing = true;
  // By default it would go back to the time before a damaged record, and a register would tell of former members.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.write_buffer_size = write_buffer_bytes;
  options.info_log = std::make_shared<complaints>();
  // Statistics dumps are timers; an idle node has none that it does not need.
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  // The log syncs on the same disk, so tables are compressed, and written back in small pieces as they grow.
  options.compression = rocksdb::kLZ4Compression;
  options.writable_file_max_buffer_size = std::size_t{256} << 10;
  options.bytes_per_sync = std::size_t{256} << 10;
  options.allow_fallocate = false; // 70 MiB for each file, of which the disk is told to discard the rest at once
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(cache_bytes);
  table.block_size = block_bytes;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(filter_bits_per_key, false));
  // Indexes and filters in blocks, which the cache bounds: of a file itself only a list of these stays in memory.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

/// What is wrong with the identity found; empty when nothing is.
std::string compare(const std::string& directory, std::string_view found, const engine_identity& wanted) {
  const auto advice = " Give this node a directory of its own, or remove that one if its contents are not needed.";
  if (found.size() >= 4 && read_be<std::uint32_t>(found) < format_version)
    return "The store's directory " + directory + " has format " + std::to_string(read_be<std::uint32_t>(found)) +
           ", older than this program's " + std::to_string(format_version) +
           ", and was left as it is. Run glocald 0.1.0 on it once, which converts formats 2 to 4, or give this node an "
           "empty directory.";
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
  if (const auto fault = create_durable_directories(directory))
    return unexpected{
        engine_failure{"Can't make the store's directory " + directory.string() + ": " + fault.message()}};
  // RocksDB rewrites some files of a directory that it opens for writing. One that is refused must stay as it is.
  if (const auto usable = check_rocksdb(directory, identity); !usable)
    return unexpected{usable.error()};
  cache_bytes = std::max(cache_bytes, least_cache_bytes);
  auto options = make_options(cache_bytes);
  configure_compaction(options);
  rocksdb::DB* raw = nullptr;
  const auto status = rocksdb::DB::Open(options, directory.string(), &raw);
  if (!status.ok())
    return unexpected{engine_failure{"Can't open the store's directory " + directory.string() + ": " +
                                     status.ToString() +
                                     (status.IsIOError() ? " Is another process using it?" : advice(status))}};
  const std::shared_ptr<rocksdb::DB> db{raw};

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
  const auto keys = std::make_shared<stored_keys>(db, identity.slot_count, cache_bytes / 2);
  auto out = std::make_unique<rocksdb_engine>(open_database{db, keys}, directory.string(), incarnation);
  if (const auto placed = out->find_places(identity.slot_count); !placed)
    return unexpected{placed.error()};
  if (lookup.IsNotFound()) {
    const auto wanted = identity_text(identity, incarnation);
    if (const auto written = db->Put(with_log(true), format_key, wanted); !written.ok())
      return unexpected{
          engine_failure{"Can't write to the store's directory " + directory.string() + ": " + written.ToString()}};
  }
  return std::unique_ptr<engine>{std::move(out)};
}

expected<void, engine_failure> check_rocksdb(const std::filesystem::path& directory, const engine_identity& identity) {
  // A merge of the other process may take a file away between the list of them and the look into it.
  constexpr int tries = 3;
  auto options = make_options(least_cache_bytes);
  options.create_if_missing = false;
  options.max_open_files = 64; // and only when they are looked into
  for (int i = 0; i < tries; ++i) {
    rocksdb::DB* raw = nullptr;
    const bool is_open = rocksdb::DB::OpenForReadOnly(options, directory.string(), &raw).ok();
    const std::unique_ptr<rocksdb::DB> db{raw};
    std::string found;
    if (!is_open || !db->Get({}, format_key, &found).ok())
      continue;
    if (auto problem = compare(directory.string(), found, identity); !problem.empty())
      return unexpected{engine_failure{std::move(problem)}};
    break;
  }
  return {};
}

} // namespace glocal::store
