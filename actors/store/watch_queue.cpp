#include "actors/store/watch_queue.hpp"

#include <utility>

namespace glocal::actors {
namespace {

/// What Cap'n Proto adds.
constexpr std::size_t record_framing_bytes = 128;

std::size_t size_of(const store::watch_record& record) noexcept {
  return payload_bytes(record.entry) + record_framing_bytes;
}

/// The rows themselves are their table's.
std::size_t size_of(const store::checkpoint& unread) noexcept {
  return watch_queue::frame_bytes + (unread.rows.size() + unread.outdated.size()) * sizeof(store::shared_entry);
}

} // namespace

void watch_queue::add(const store::shared_records& records, std::shared_ptr<const store::checkpoint> rows) {
  using kind = store::watch_record::kind;
  const auto& [owner, all] = records;
  const auto before = bytes_;
  for (const auto& record : all)
    bytes_ += size_of(record);
  if (rows) {
    bytes_ += size_of(*rows);
    if (all.size() > 1)
      parts_.push_back({{owner, all.first(all.size() - 1)}});
    parts_.push_back({{owner, all.last(1)}, std::make_shared<unread_rows>(unread_rows{std::move(rows)})});
  } else {
    parts_.push_back({records});
  }
  if (const auto last = all.back().what; last == kind::snapshot_end || last == kind::resumed)
    beginning_bytes_ += bytes_ - before;
}

store::part_order watch_queue::unread_rows::order(std::size_t most_bytes) const {
  return {of, next, ~std::size_t{0}, most_bytes, record_framing_bytes};
}

std::optional<store::part_order> watch_queue::unread() const {
  const auto* rows = empty() ? nullptr : parts_.front().rows.get();
  if (rows == nullptr || rows->ahead || rows->of->spilled == 0)
    return std::nullopt;
  return rows->order(frame_bytes);
}

std::vector<store::shared_records> watch_queue::take_frame() {
  std::vector<store::shared_records> out;
  for (std::size_t taken = 0; !empty() && taken < frame_bytes && !unread();) {
    auto& first = *parts_.begin();
    if (first.rows) {
      out.push_back(read_rows(first, taken));
      continue;
    }
    auto& [owner, records] = first.told;
    const auto before = taken;
    std::size_t count = 0;
    while (count < records.size() && taken < frame_bytes)
      taken += size_of(records[count++]);
    bytes_ -= taken - before;
    out.push_back({owner, records.first(count)});
    records = records.subspan(count);
    if (records.empty())
      parts_.pop_front();
  }
  if (empty())
    *this = {};
  return out;
}

store::shared_records watch_queue::read_rows(part& from, std::size_t& taken) {
  const auto slot = from.told.records.front().slot;
  auto& rows = *from.rows;
  const auto found = rows.ahead ? *std::exchange(rows.ahead, {}) : rows.order(frame_bytes - taken).read();
  const auto read = std::make_shared<std::vector<store::watch_record>>();
  for (const auto& row : found.rows)
    taken += size_of(read->emplace_back(snapshot_record(slot, row)));
  rows.next = found.end;
  if (found.is_last)
    bytes_ -= size_of(*std::exchange(from.rows, nullptr)->of);
  return {read, *read};
}

} // namespace glocal::actors
