#pragma once
// Table `sets` for threads that may wait: its heads, and extents to write and to read (set_head.hpp).
//
// Each call blocks until the store has answered, and throws set_error when it does not. Threading: thread-safe.

#include "actors/sets/set_head.hpp"
#include "store/protocol/codec.hpp"

#include <functional>
#include <map>
#include <stdexcept>

namespace glocal::actors {

struct set_error : std::runtime_error {
  enum class kind : std::uint8_t { unavailable, unknown_outcome, damaged, too_large, invalid };

  set_error(kind of, const std::string& message) : std::runtime_error{message}, why{of} {}
  kind why;
};

struct stored_head {
  set_head head;
  store::revision version = 0;
};

class set_rows {
public:
  using caller = std::function<store::batch_reply(store::batch)>;
  using scanner =
      std::function<expected<store::scan_page, store::store_error>(std::string prefix, std::string continuation)>;

  set_rows(caller call, scanner scan) : call_{std::move(call)}, scan_{std::move(scan)} {}

  [[nodiscard]] std::vector<store::op_result> execute(store::batch operations) const;
  /// Any number of them, in calls that the store takes.
  [[nodiscard]] std::vector<store::op_result> execute_all(store::batch operations) const;
  [[nodiscard]] std::vector<store::entry> scan(std::string_view prefix) const;
  /// The same, one page at a time.
  void scan(std::string_view prefix, const std::function<void(std::vector<store::entry>&)>& take) const;

  [[nodiscard]] std::optional<stored_head> head_of(const std::string& name) const;
  [[nodiscard]] std::map<std::string, set_head> heads() const;
  /// Puts `next` in the place of the head of that version (0: of none). False when another change came first.
  [[nodiscard]] bool commit(const std::string& name, const set_head& next, store::revision version) const;

  /// Calls `take` with these rows of an extent, in their order.
  void read(const set_extent& of, const std::vector<std::uint64_t>& rows,
            const std::function<void(std::string_view)>& take) const;
  [[nodiscard]] std::string read(const set_extent& of) const;
  [[nodiscard]] set_extent write(std::string_view bytes) const;

private:
  caller call_;
  scanner scan_;
};

/// Writes a new extent row by row. One that no head comes to name is erased later (set_collector.hpp).
class extent_writer {
public:
  explicit extent_writer(const set_rows& rows);

  /// REQUIRES: at most set_row_bytes.
  void add(std::string row);
  [[nodiscard]] const set_extent& written() const noexcept { return extent_; }

private:
  const set_rows& rows_;
  set_extent extent_;
  store::revision marker_ = 0;
};

} // namespace glocal::actors
