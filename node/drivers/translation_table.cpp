#include "node/drivers/translation_table.hpp"

#include <set>

namespace glocal::node {
namespace {

/// A connection that came in by a NAT's public port is asked for by the tuple that its replies leave with.
std::optional<conntrack_entry> as_begun_inside(conntrack_entry entry) {
  const auto entered = entry.reply.reversed();
  if (entered.source != entry.original.source || entered.source_port != entry.original.source_port)
    return std::nullopt;
  std::swap(entry.original, entry.reply);
  std::swap(entry.original_zone, entry.reply_zone);
  return entry;
}

void for_each_way(const conntrack_entry& entry, const auto& take) {
  take(entry);
  if (const auto other = as_begun_inside(entry))
    take(*other);
}

} // namespace

void translation_table::set_time(clock::time_point now) {
  now_ = now;
  for (; !expiries_.empty() && expiries_.front().first <= now; expiries_.pop_front())
    ended_.erase(expiries_.front().second);
}

void translation_table::began(const conntrack_entry& entry) {
  for_each_way(entry, [this](const conntrack_entry& way) { add(way, now_ + question_timeout); });
}

/// The first dump has entries of any age. What is new in a later one began when the events were lost.
void translation_table::listed(const conntrack_entry& entry) {
  for_each_way(entry, [this](const conntrack_entry& way) {
    const auto known = present_.find({way.reply.reversed(), way.reply_zone});
    if (known != present_.end() && known->second.id == way.id)
      known->second.seen_in = dumps_;
    else
      add(way, dumps_ > 1 ? now_ + question_timeout : clock::time_point{});
  });
}

void translation_table::add(const conntrack_entry& entry, clock::time_point awaited_until) {
  const present_key key{entry.reply.reversed(), entry.reply_zone};
  if (const auto former = present_.extract(key); former && former.mapped().id != entry.id)
    keep_if_awaited(key, former.mapped());
  if (key.first != entry.original)
    present_.emplace(key, present_user{entry.original, entry.id, dumps_, awaited_until});
}

void translation_table::ended(const conntrack_entry& entry) {
  for_each_way(entry, [this](const conntrack_entry& way) {
    const auto known = present_.find({way.reply.reversed(), way.reply_zone});
    if (known == present_.end() || known->second.id != way.id)
      return;
    keep_if_awaited(known->first, known->second);
    present_.erase(known);
  });
}

void translation_table::dump_ended() {
  for (auto at = present_.begin(); at != present_.end();)
    if (at->second.seen_in == dumps_)
      ++at;
    else {
      keep_if_awaited(at->first, at->second);
      at = present_.erase(at);
    }
}

void translation_table::keep_if_awaited(const present_key& key, const present_user& user) {
  if (user.awaited_until <= now_)
    return;
  if (expiries_.size() == most_ended) {
    lost_ += ended_.erase(expiries_.front().second);
    expiries_.pop_front();
  }
  const ended_key place{key.first, ++ends_};
  ended_.emplace(place, ended_user{user.original, key.second});
  expiries_.emplace_back(now_ + question_timeout, place);
}

std::vector<actors::translation_report::pair> translation_table::answer(const std::vector<five_tuple>& translated) {
  std::vector<actors::translation_report::pair> out;
  for (const auto& tuple : translated)
    answer_one(tuple, out);
  return out;
}

void translation_table::answer_one(const five_tuple& translated, std::vector<actors::translation_report::pair>& out) {
  const auto before = out.size();
  std::set<std::uint16_t> zones;
  for (auto at = ended_.lower_bound({translated, 0}); at != ended_.end() && at->first.first == translated;
       at = ended_.erase(at)) {
    zones.insert(at->second.zone);
    out.push_back({at->second.original, translated});
  }
  for (auto at = present_.lower_bound({translated, 0}); at != present_.end() && at->first.first == translated; ++at) {
    zones.insert(at->first.second);
    out.push_back({at->second.original, translated});
    at->second.awaited_until = {};
  }
  if (zones.size() > 1)
    out.resize(before);
}

} // namespace glocal::node
