#include "actors/subscribers/edge_usage.hpp"

#include "actors/subscribers/holder.hpp"
#include "actors/subscribers/meter_file.hpp"
#include "base/log.hpp"

namespace glocal::actors {

edge_usage::edge_usage(std::string edge, std::shared_ptr<edge_meters> meters, std::filesystem::path file)
    : meters_{std::move(meters)}, file_{std::move(file)},
      ledger_{std::move(edge), meters_->with_book([&](meter_book& book) { return read_meter_file(file_, book); })} {}

std::size_t edge_usage::collect() {
  const auto today = std::chrono::floor<std::chrono::days>(cluster_clock::now());
  return meters_->with_book([&](meter_book& book) {
    book.collect(std::chrono::steady_clock::now(),
                 [&](const subscriber_name& id, byte_counts counts) { ledger_.add(today, id, counts); });
    return book.size();
  });
}

void edge_usage::write(const set_rows& rows) {
  // So an edge writes the totals of at most 4,000 subscribers a second, some 150 KB.
  constexpr std::chrono::microseconds for_each_subscriber{250}, longest = std::chrono::seconds{58};
  const std::lock_guard lock{mutex_};
  const auto now = std::chrono::steady_clock::now();
  if (now < due_)
    return;
  due_ = now + std::min(static_cast<std::int64_t>(collect()) * for_each_subscriber, longest);
  try {
    ledger_.write(rows);
  } catch (const set_error& failure) {
    if (!std::exchange(has_file_, true))
      spdlog::info("usage is kept in {} until the store takes it: {}", file_.string(), failure.what());
  }
  if (has_file_)
    write_meter_file(file_, ledger_.unwritten(), nullptr);
  has_file_ = !ledger_.unwritten().empty();
}

void edge_usage::close() {
  const std::lock_guard lock{mutex_};
  collect();
  meters_->with_book([&](const meter_book& book) { write_meter_file(file_, ledger_.unwritten(), &book); });
}

} // namespace glocal::actors
