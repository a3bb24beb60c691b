#include "actors/store/watch_queue.hpp"

#include <utility>

namespace glocal::actors {
namespace {

/// 128: what Cap'n Proto adds.
std::size_t size_of(const store::watch_record& record) noexcept {
  return payload_bytes(record.entry) + 128;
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

std::vector<store::shared_records> watch_queue::take_frame() {
  std::vector<store::shared_records> out;
  for (std::size_t taken = 0; !empty() && taken < frame_bytes;) {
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
  const auto read = std::make_shared<std::vector<store::watch_record>>();
  const bool is_all = from.rows->of->read(from.rows->next, [&](const store::shared_entry& row) {
    taken += size_of(read->emplace_back(snapshot_record(slot, row)));
    return taken < frame_bytes;
  });
  if (is_all)
    bytes_ -= size_of(*std::exchange(from.rows, nullptr)->of);
  return {read, *read};
}

} // namespace glocal::actors
