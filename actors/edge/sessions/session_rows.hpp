#pragma once
// Rows that the store is to have under the sessions' lease: writes and erases them, in batches, until it has.
//
// One batch is under way at a time, so the writes of a row keep their order, and a slow store gets no more than it
// takes. Of a row that waits only the latest value is written. A row is erased by its version, as another edge may have
// written it since. Memory: the key and the value of each row.
// Threading: used only from within the session keeper.

#include "actors/edge/sessions/session_context.hpp"

#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

namespace glocal::actors {

class session_rows {
public:
  explicit session_rows(const session_context& context) : context_{context} {}

  void put(store::table in, const std::string& key, std::string value);
  void erase(store::table in, const std::string& key);
  /// A row that a former keeper has written. It stays if it was put here since.
  void erase_former(const std::string& key, store::revision version);
  /// The lease has taken all rows with it.
  void put_all_again();
  /// Sends the next batch, unless one is under way. Call it after the calls above, and in each look.
  void write_some();

  /// is_through() of this says when the store has all changes that were made until now.
  [[nodiscard]] std::uint64_t mark() const noexcept { return taken_ + due_.size(); }
  [[nodiscard]] bool is_through(std::uint64_t mark) const noexcept { return done_ >= mark; }
  [[nodiscard]] std::size_t waiting() const noexcept { return due_.size() + batch_.size(); }

private:
  struct row {
    std::string value;
    /// Nothing while it is not known.
    std::optional<store::revision> version{};
    bool may_be_stored = false, is_wanted = false;
    /// `value` has been sent to the store since it last changed.
    bool is_sent = false;
    bool is_due = false, is_in_batch = false;
  };
  /// The key, behind one byte for the table.
  using rows_by_name = std::unordered_map<std::string, row>;

  void make_due(rows_by_name::value_type& which);
  void take(const store::batch_reply& done);

  const session_context& context_;
  rows_by_name rows_;
  std::deque<rows_by_name::value_type*> due_;
  /// It is under way, or has failed and is sent again.
  std::vector<rows_by_name::value_type*> batch_;
  /// How many have left `due_`, and of these how many the store has.
  std::uint64_t taken_ = 0, done_ = 0;
  bool is_writing_ = false;
  session_context::time_point next_try_{};
  callback_guard guard_;
};

} // namespace glocal::actors
