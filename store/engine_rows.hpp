#pragma once
// How the engine writes a slot's rows: key and value as text (docs/formats.md). All numbers big-endian, so that byte
// order is numeric order.
//   slot u16, 0x00                     → u64 index, u64 epoch, u64 log index
//   slot u16, 0x01, lease u64          → u64 ttl in milliseconds, u64 version, where rows have lapsed u64 up to which
//   slot u16, 0x02, table u8, key      → u64 version, u64 lease, value

#include "base/bytes.hpp"
#include "store/engine.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace glocal::store {

enum class record_type : std::uint8_t { index = 0, lease = 1, entry = 2 };
constexpr std::size_t entry_header_bytes = 16;

template <class Int>
void append_be(std::string& out, Int value) {
  std::byte raw[sizeof value];
  store_be(raw, value);
  out.append(reinterpret_cast<const char*>(raw), sizeof raw);
}

template <class Int>
Int read_be(std::string_view in) {
  return load_be<Int>(reinterpret_cast<const std::byte*>(in.data()));
}

inline void append_record_key(std::string& out, slot_id slot, record_type type) {
  append_be(out, slot);
  out += static_cast<char>(type);
}

inline std::string record_key(slot_id slot, record_type type) {
  std::string out;
  append_record_key(out, slot, type);
  return out;
}

inline void append_entry_key(std::string& out, slot_id slot, table in, std::string_view key) {
  append_record_key(out, slot, record_type::entry);
  out += static_cast<char>(in);
  out += key;
}

inline std::string entry_key(slot_id slot, table in, std::string_view key) {
  std::string out;
  append_entry_key(out, slot, in, key);
  return out;
}

/// How a change is written: its key behind what is in `key`, and, where it leaves something there, its value.
struct write_change {
  slot_id slot;
  std::string& key;
  std::string& value;

  bool operator()(const put_entry& change) const {
    const auto& row = change.entry;
    append_entry_key(key, slot, row.table(), row.key());
    append_be(value, row.version());
    append_be(value, row.lease());
    value += row.value();
    return true;
  }
  bool operator()(const erase_entry& change) const {
    append_entry_key(key, slot, change.table, change.key);
    return false;
  }
  bool operator()(const put_lease& change) const {
    append_lease_key(change.lease.id);
    append_be(value, static_cast<std::uint64_t>(change.lease.ttl.count()));
    append_be(value, change.lease.version);
    if (change.lease.lapsed != 0)
      append_be(value, change.lease.lapsed);
    return true;
  }
  bool operator()(const erase_lease& change) const {
    append_lease_key(change.id);
    return false;
  }

private:
  void append_lease_key(lease_id lease) const {
    append_record_key(key, slot, record_type::lease);
    append_be(key, lease);
  }
};

inline std::string position_text(revision index, const log_position& at) {
  std::string out;
  append_be(out, index);
  append_be(out, at.epoch);
  append_be(out, at.index);
  return out;
}

/// Key after slot and type: table, then the entry's key.
inline std::optional<entry> read_entry(std::string_view key, std::string_view value) {
  if (key.size() < 4 || value.size() < entry_header_bytes)
    return std::nullopt;
  return entry{static_cast<table>(key[3]), std::string{key.substr(4)}, std::string{value.substr(entry_header_bytes)},
               read_be<std::uint64_t>(value), read_be<std::uint64_t>(value.substr(8))};
}

} // namespace glocal::store
