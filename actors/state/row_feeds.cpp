#include "actors/state/row_feeds.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

bool row_feeds::join(const subscriber_id& who, const topic& wanted) {
  using kind = store::watch_event::kind;
  const bool is_key = wanted.what == topic::kind::key;
  const auto of =
      is_key && feeds_.size() >= most_feeds && !feeds_.contains(wanted) ? topic::prefix(wanted.of, "") : wanted;
  const auto [found, is_new] = feeds_.try_emplace(of);
  auto& its = found->second;
  if (is_new) {
    const auto on_event = [this, of](const store::watch_event& event) { follow(of, event); };
    its.watch = of.what == topic::kind::key ? store_.watch_key(of.of, of.name, on_event)
                                            : store_.watch(of.of, of.name, on_event);
  }
  const auto key = is_key ? wanted.name : std::string{};
  its.members[key].insert(who);
  its.is_unused = false;
  members_.try_emplace(who, of, key);

  for (auto row = its.rows.lower_bound(key); row != its.rows.end() && (!is_key || row->first == key); ++row)
    tell_(who, row->second);
  if (its.was_live)
    tell_(who, state_event::of(kind::live));
  if (its.was_live && !its.is_live)
    tell_(who, state_event::of(kind::suspect));
  return its.was_live;
}

void row_feeds::leave(const subscriber_id& who) {
  const auto [of, key] = members_.extract(who).mapped();
  auto& members = feeds_.at(of).members;
  members.at(key).erase(who);
  if (members.at(key).empty())
    members.erase(key);
}

void row_feeds::follow(const topic& of, const store::watch_event& event) {
  using kind = store::watch_event::kind;
  auto& its = feeds_.at(of);
  state_event news{event};
  const auto& key = event.entry.key;
  if (!news.is_change()) {
    its.is_live = event.what == kind::live;
    its.was_live |= its.is_live;
    for (const auto& who : its.members | std::views::values | std::views::join)
      tell_(who, state_event::of(its.is_live ? kind::live : kind::suspect));
    return;
  }
  if (of.what == topic::kind::key && key != of.name) // a longer key in the same slot
    return;
  if (event.what == kind::put) {
    news.value = decode_row(event.entry);
    its.rows.insert_or_assign(key, news);
  } else if (const auto gone = its.rows.extract(key)) {
    news.value = gone.mapped().value;
  }
  for (const auto& wanted : std::set<std::string>{"", key})
    if (const auto members = its.members.find(wanted); members != its.members.end())
      for (const auto& who : members->second)
        tell_(who, news);
}

std::size_t row_feeds::close_unused() {
  std::size_t rows = 0;
  for (auto at = feeds_.begin(); at != feeds_.end();) {
    auto& its = at->second;
    if (!its.members.empty() || (its.was_live && !its.is_live) || !std::exchange(its.is_unused, true)) {
      ++at;
      continue;
    }
    rows += its.rows.size();
    store_.unwatch(its.watch);
    at = feeds_.erase(at);
  }
  return rows;
}

state_size row_feeds::held() const {
  state_size out;
  for (const auto& each : feeds_ | std::views::values)
    for (const auto& row : each.rows | std::views::values)
      out = {out.rows + 1, out.bytes + payload_bytes(row.entry)};
  return out;
}

bool row_feeds::is_current(store::table of) const {
  return std::ranges::all_of(feeds_, [&](const auto& each) { return each.first.of != of || each.second.is_live; });
}

} // namespace glocal::actors
