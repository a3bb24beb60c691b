#include "node/drivers/conntrack_watch.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::node {

void conntrack_watch::add(std::span<const model::zoned_tuple> tuples) {
  watched_.insert_range(tuples);
  due_.insert_range(tuples);
}

void conntrack_watch::remove(std::span<const model::zoned_tuple> tuples) {
  for (const auto& each : tuples) {
    watched_.erase(each);
    due_.erase(each);
  }
}

void conntrack_watch::clear() {
  watched_.clear();
  due_.clear();
  news_.clear();
}

std::vector<model::zoned_tuple> conntrack_watch::watches_of(const conntrack_entry& entry) const {
  std::vector<model::zoned_tuple> out;
  const auto zone = std::max(entry.original_zone, entry.reply_zone);
  for (const auto& tuple : {entry.original, entry.reply})
    for (auto at = watched_.lower_bound({tuple}); at != watched_.end() && at->tuple == tuple; ++at)
      if (zone == 0 || zone == at->zone)
        out.push_back(*at);
  return out;
}

void conntrack_watch::note_changed(const conntrack_entry& entry) {
  due_.insert_range(watches_of(entry));
}

void conntrack_watch::note_ended(const conntrack_entry& entry) {
  const auto ended = watches_of(entry);
  remove(ended);
  for (const auto& each : ended)
    news_.push_back({each});
}

void conntrack_watch::read_some(std::size_t most) {
  const auto asked = due_ | std::views::take(most) | std::ranges::to<std::vector>();
  for (auto [tuple, found] : std::views::zip(asked, editor_.find(asked))) {
    if (!found && tuple.zone != 0)
      found = editor_.find(std::array{model::zoned_tuple{tuple.tuple}}).front();
    due_.erase(tuple);
    if (!found)
      watched_.erase(tuple);
    news_.push_back({tuple, found ? std::optional{std::move(*found)} : std::nullopt});
  }
}

} // namespace glocal::node
