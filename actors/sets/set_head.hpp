#pragma once
// How a set lies in table `sets` (docs/formats.md).
//
//   head/NAME     the one row of a set that changes. A load and a batch of changes are each one compare-and-set of it.
//   data/ID/N     row N of an *extent*: bytes that are written once, before a head names them
//   extent/ID     how many rows an extent may have, so that it can be erased when no head names it
//
// A set is its *base*, members in order, and then its *log* of changes (actors/members/member.hpp). The log is a stream
// of bytes: extents, and then the head's own tail, so that an edge gets a small change with the head itself.
// Threading: plain values.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::actors {

namespace set_keys {
inline constexpr std::string_view all_heads = "head/", all_extents = "extent/";
[[nodiscard]] std::string head(std::string_view name);
[[nodiscard]] std::string extent(std::uint64_t id);
[[nodiscard]] std::string data(std::uint64_t id, std::uint64_t row);
} // namespace set_keys

/// Below the store's bound on a value.
inline constexpr std::size_t set_row_bytes = std::size_t{200} << 10;

struct set_extent {
  std::uint64_t id = 0, rows = 0, bytes = 0;

  bool operator==(const set_extent&) const = default;
};

/// How far a set has come. Those who are at equal positions have the same members.
struct set_position {
  /// Drawn anew for each load, and odd then; even for a set that its first addition has made.
  std::uint64_t load = 0;
  /// Bytes of the log since the load, and their hash: after a backup is restored, others may follow the same load.
  std::uint64_t offset = 0, digest = 0;

  void advance(std::string_view log) noexcept;
  bool operator==(const set_position&) const = default;
};

struct set_head {
  set_position end;
  /// Of the base.
  std::uint64_t members = 0;
  /// Each row of `base` has whole records. `index` has the first record of each.
  set_extent base, index;
  /// The offset in the log up to which the base has its changes, and where `log` begins.
  std::uint64_t log_start = 0;
  std::vector<set_extent> log;
  std::string tail;

  /// Whether the log still has all changes since `from`.
  [[nodiscard]] bool continues(const set_position& from) const noexcept {
    return from.load == end.load && log_start <= from.offset && from.offset <= end.offset;
  }
  [[nodiscard]] std::vector<set_extent> extents() const;
  bool operator==(const set_head&) const = default;
};

[[nodiscard]] std::string encode(const set_head& head);
[[nodiscard]] std::optional<set_head> decode_set_head(std::string_view row);

} // namespace glocal::actors
