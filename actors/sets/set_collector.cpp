#include "actors/sets/set_collector.hpp"

#include <charconv>
#include <set>

namespace glocal::actors {

namespace {

std::uint64_t leading_number(std::string_view text) noexcept {
  std::uint64_t out = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), out);
  return out;
}

/// False when its writer has gone on meanwhile.
bool erase_extent(const set_rows& rows, const store::entry& marker) {
  constexpr std::uint64_t rows_together = 256, most_rows = 1 << 20;
  const auto id = leading_number(std::string_view{marker.key}.substr(set_keys::all_extents.size()));
  const auto count = std::min(leading_number(marker.value), most_rows);
  // The marker changes first, so that its writer fails; and goes last, so that a crash leaves it to the next look.
  if (!rows.execute({store::compare_and_set_op{store::table::sets, marker.key, std::to_string(count) + " erasing",
                                               marker.version, 0}})
           .front()
           .ok())
    return false;
  for (std::uint64_t row = 0; row < count;) {
    store::batch erasures;
    for (; row < count && erasures.size() < rows_together; ++row)
      erasures.push_back(store::erase_op{store::table::sets, set_keys::data(id, row)});
    (void)rows.execute(std::move(erasures));
  }
  (void)rows.execute({store::erase_op{store::table::sets, marker.key}});
  return true;
}

} // namespace

std::size_t set_collector::collect(const set_rows& rows, std::chrono::steady_clock::time_point now) {
  const auto markers = rows.scan(set_keys::all_extents);
  std::set<std::string> named;
  if (!markers.empty())
    for (const auto& [name, head] : rows.heads())
      for (const auto& extent : head.extents())
        named.insert(set_keys::extent(extent.id));
  std::map<std::string, unnamed_extent> still;
  std::size_t erased = 0;
  for (const auto& marker : markers) {
    if (named.contains(marker.key))
      continue;
    const auto known = unnamed_.find(marker.key);
    const auto since = known != unnamed_.end() && known->second.version == marker.version ? known->second.since : now;
    if (now - since < grace)
      still[marker.key] = {marker.version, since};
    else if (erase_extent(rows, marker))
      ++erased;
  }
  unnamed_ = std::move(still);
  return erased;
}

} // namespace glocal::actors
