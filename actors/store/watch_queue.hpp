#pragma once
// The records of one stream that are still to be sent, taken in frames. Pure value.

#include "store/slot_events.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

namespace glocal::actors {

class watch_queue {
public:
  /// About; one value more still fits a frame.
  static constexpr std::size_t frame_bytes = std::size_t{256} << 10;
  /// A client that is behind by more changes has to resume.
  static constexpr std::size_t most_behind_bytes = std::size_t{16} << 20;

  /// Whether these are what a slot begins with: its snapshot, or what was missed.
  [[nodiscard]] static bool is_beginning(const std::vector<store::watch_record>& records) noexcept {
    using kind = store::watch_record::kind;
    return !records.empty() && (records.back().what == kind::snapshot_end || records.back().what == kind::resumed);
  }

  void add(std::vector<store::watch_record> records) {
    const auto before = bytes_;
    for (const auto& record : records)
      bytes_ += size_of(record);
    if (is_beginning(records))
      beginning_bytes_ += bytes_ - before;
    if (records_.empty())
      records_ = std::move(records);
    else
      std::ranges::move(records, std::back_inserter(records_));
  }

  [[nodiscard]] std::vector<store::watch_record> take_frame() {
    auto end = records_.begin() + taken_;
    const auto begin = end;
    for (const auto before = bytes_; end != records_.end() && before - bytes_ < frame_bytes; ++end)
      bytes_ -= size_of(*end);
    std::vector<store::watch_record> out(std::make_move_iterator(begin), std::make_move_iterator(end));
    taken_ = end - records_.begin();
    if (empty()) {
      *this = {};
    } else if (2 * taken_ > std::ssize(records_)) {
      records_.erase(records_.begin(), end);
      taken_ = 0;
    }
    return out;
  }

  [[nodiscard]] bool empty() const noexcept { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] bool overflows() const noexcept { return bytes_ > beginning_bytes_ + most_behind_bytes; }

private:
  /// 128: what Cap'n Proto adds.
  static std::size_t size_of(const store::watch_record& record) noexcept { return payload_bytes(record.entry) + 128; }

  std::vector<store::watch_record> records_;
  std::ptrdiff_t taken_ = 0;
  /// All that waits; and of beginnings, what came since nothing did.
  std::size_t bytes_ = 0, beginning_bytes_ = 0;
};

} // namespace glocal::actors
