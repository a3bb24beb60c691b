#pragma once
// What is applied in one go, as one file in the order of its keys, which RocksDB takes over whole.
//
// An insert for each row into its skip list, and a walk through that to write it, took a third of a store node's time
// under load; this takes a tenth of that, as a slot's changes are sorted within the processor's cache.

#include "store/engine.hpp"

#include <rocksdb/status.h>

#include <span>
#include <string>

namespace rocksdb {
class DB;
}

namespace glocal::store {

/// @param path where it goes. @param between called now and then.
/// @param replaces whether all that their slots held before goes.
[[nodiscard]] rocksdb::Status write_sorted_file(rocksdb::DB& db, const std::string& path,
                                                std::span<const slot_write> writes, const engine::pause& between,
                                                bool replaces);

} // namespace glocal::store
