#pragma once
// The records of one stream that are still to be sent, taken in frames. Pure value.

#include "store/few.hpp"
#include "store/shared_records.hpp"

#include <vector>

namespace glocal::actors {

class watch_queue {
public:
  /// About; one value more still fits a frame.
  static constexpr std::size_t frame_bytes = std::size_t{256} << 10;
  /// A client that is behind by more changes has to resume.
  static constexpr std::size_t most_behind_bytes = std::size_t{16} << 20;

  /// REQUIRES: there are some.
  void add(store::shared_records part) {
    using kind = store::watch_record::kind;
    const auto before = bytes_;
    for (const auto& record : part.records)
      bytes_ += size_of(record);
    if (const auto last = part.records.back().what; last == kind::snapshot_end || last == kind::resumed)
      beginning_bytes_ += bytes_ - before;
    parts_.push_back(std::move(part));
  }

  [[nodiscard]] std::vector<store::shared_records> take_frame() {
    std::vector<store::shared_records> out;
    const auto left = bytes_ > frame_bytes ? bytes_ - frame_bytes : 0;
    while (bytes_ > left) {
      auto& first = *parts_.begin();
      std::size_t count = 0;
      while (count < first.records.size() && bytes_ > left)
        bytes_ -= size_of(first.records[count++]);
      out.push_back({first.owner, first.records.first(count)});
      first.records = first.records.subspan(count);
      if (first.records.empty())
        parts_.pop_front();
    }
    if (empty())
      *this = {};
    return out;
  }

  [[nodiscard]] bool empty() const noexcept { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] bool overflows() const noexcept { return bytes_ > beginning_bytes_ + most_behind_bytes; }

private:
  /// 128: what Cap'n Proto adds.
  static std::size_t size_of(const store::watch_record& record) noexcept { return payload_bytes(record.entry) + 128; }

  store::few_queue<store::shared_records> parts_;
  /// All that waits; and of what slots begin with (snapshots, or what was missed), how much came since nothing did.
  std::size_t bytes_ = 0, beginning_bytes_ = 0;
};

} // namespace glocal::actors
