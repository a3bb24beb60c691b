#pragma once
// Reads a slot's rows from RocksDB, for who does not have them in memory.

#include "store/merge_pace.hpp"
#include "store/stored_rows.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace rocksdb {
class DB;
class Snapshot;
class Status;
} // namespace rocksdb

namespace glocal::store {

/// @param merges is told of lookups; @param place of the slot (other_place).
[[nodiscard]] std::shared_ptr<const stored_rows> make_stored_rows(std::shared_ptr<rocksdb::DB> db,
                                                                  std::shared_ptr<merge_pace> merges, slot_id place);

/// Gives the records that begin with `prefix` from key `from` on, until `visit` says false. @param moment null: now.
[[nodiscard]] rocksdb::Status
scan_records(rocksdb::DB& db, std::string_view prefix, std::string_view from,
             const std::function<bool(std::string_view key, std::string_view value)>& visit,
             const rocksdb::Snapshot* moment = nullptr);

/// What an operator can do about it, to follow the text of the status; empty when nobody knows.
[[nodiscard]] std::string advice(const rocksdb::Status& status);

} // namespace glocal::store
