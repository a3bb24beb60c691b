#include "node/drivers/session_tracker.hpp"

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <utility>

namespace glocal::node {

using namespace std::chrono_literals;
using model::tcp_state;

void session_tracker::see(const conntrack_entry& entry, bool is_listed) {
  const bool is_tcp = entry.original.protocol == ip_protocol::tcp;
  if (!is_traffic_(entry))
    return;
  const model::zoned_tuple name{entry.original, entry.original_zone};
  auto known = entries_.find(name);
  if (known != entries_.end() && known->second.id.value_or(entry.id) != entry.id) {
    end(known);
    known = entries_.end();
  }
  const bool is_new = known == entries_.end(), is_closed = entry.state && model::is_closed(*entry.state);
  if (is_new && is_closed)
    return;
  if (is_new)
    known = entries_
                .emplace(name, tracked{.began = entry.began(now_),
                                       .timeout_if_active = is_listed ? 0s : entry.timeout - 1s,
                                       .responder = entry.reply.source})
                .first;
  auto& its = known->second;
  const bool was_expected = !is_new && !its.id;
  const bool has_other_state = std::exchange(its.state, entry.state.value_or(its.state)) != its.state;
  its.id = entry.id;
  its.seen_in = dumps_;
  if (is_closed)
    return close(known, {.original = name, .reply = {entry.reply, entry.reply_zone}, .state = its.state});
  if (was_expected || (is_listed && !is_new && !has_other_state))
    return;
  if (is_leaving_ || is_listed || !its.is_young)
    schedule(*known, now_);
  else if (is_new)
    schedule(*known, now_ + (is_tcp ? tcp_age : udp_age));
}

/// An instance that leaves says that it has closed: its rows also go when it lets go of a path.
void session_tracker::close(by_original::iterator entry, model::connection closed) {
  if (is_leaving_ && entry->second.is_reported)
    changed_.insert_or_assign(entry->first, std::move(closed));
  else
    end(entry);
}

void session_tracker::ended(const conntrack_entry& entry) {
  if (const auto known = entries_.find({entry.original, entry.original_zone});
      known != entries_.end() && known->second.id == entry.id)
    end(known);
}

session_tracker::by_original::iterator session_tracker::end(by_original::iterator entry) {
  if (entry->second.is_reported) {
    changed_.erase(entry->first);
    ended_.push_back(entry->first);
  }
  return entries_.erase(entry);
}

void session_tracker::dump_ended() {
  for (auto at = entries_.begin(); at != entries_.end();)
    at = at->second.seen_in == dumps_ ? std::next(at) : end(at);
}

void session_tracker::schedule(by_original::value_type& entry, clock::time_point when) {
  if (const auto protocol = entry.first.tuple.protocol; protocol != ip_protocol::tcp && protocol != ip_protocol::udp)
    return;
  if (std::exchange(entry.second.due_at, when) != when)
    appointments_.emplace(when, entry.first);
  // Those of entries that have ended would else stay for minutes.
  if (appointments_.size() <= 2 * entries_.size() + 1024)
    return;
  appointments_ = {};
  for (const auto& [name, its] : entries_)
    if (its.due_at != clock::time_point{})
      appointments_.emplace(its.due_at, name);
}

void session_tracker::report_all(bool is_leaving) {
  is_leaving_ = is_leaving;
  sweep_ = sweep{now_};
}

bool session_tracker::walk(this auto& self, place& at, std::size_t buckets, const auto& visit) {
  auto& entries = self.entries_;
  if (at.buckets != entries.bucket_count())
    at = {0, entries.bucket_count()};
  for (const auto last = std::min(at.buckets, at.bucket + buckets); at.bucket < last; ++at.bucket)
    std::for_each(entries.begin(at.bucket), entries.end(at.bucket), visit);
  return at.bucket < at.buckets;
}

bool session_tracker::visit_some(place& at, std::size_t buckets,
                                 const std::function<void(const open_entry&)>& visit) const {
  return walk(at, buckets, [&](const by_original::value_type& each) {
    visit({each.first, each.second.responder, each.second.began});
  });
}

void session_tracker::sweep_some(std::size_t most) {
  const auto make_due = [this](by_original::value_type& each) {
    if (is_leaving_ || each.second.is_reported)
      schedule(each, sweep_->asked);
  };
  if (sweep_ && !walk(sweep_->at, 4 * most, make_due))
    sweep_.reset();
}

void session_tracker::expect(const model::connection& entry) {
  changed_.erase(entry.original);
  auto& made = *entries_
                    .insert_or_assign(entry.original, tracked{.seen_in = dumps_,
                                                              .began = now_,
                                                              .state = entry.state,
                                                              .is_young = false,
                                                              .is_reported = true,
                                                              .responder = entry.reply.tuple.source})
                    .first;
  schedule(made, now_ + std::min<clock::duration>(entry.timeout + 1s, longest_rest));
}

void session_tracker::note_active(const model::zoned_tuple& original) {
  const auto known = entries_.find(original);
  if (known == entries_.end() || known->second.is_reported)
    return;
  known->second.timeout_if_active = 0s;
  if (!known->second.is_young)
    schedule(*known, now_);
}

void session_tracker::forget(const model::zoned_tuple& original) {
  if (const auto known = entries_.find(original); known != entries_.end())
    end(known);
}

std::vector<model::zoned_tuple> session_tracker::due(std::size_t most) {
  sweep_some(most);
  std::vector<model::zoned_tuple> out;
  for (; out.size() < most && !appointments_.empty() && appointments_.top().first <= now_; appointments_.pop()) {
    const auto& [when, name] = appointments_.top();
    if (const auto known = entries_.find(name); known != entries_.end() && known->second.due_at == when) {
      known->second.due_at = {};
      out.push_back(name);
    }
  }
  return out;
}

void session_tracker::take(const model::zoned_tuple& original, expected<model::connection, int> found) {
  const auto known = entries_.find(original);
  if (known == entries_.end())
    return;
  if (!found && found.error() != ENOENT)
    return schedule(*known, now_ + 1s);
  if (!found || found->original != original) {
    end(known);
    return;
  }
  if (model::is_closed(found->state))
    return close(known, std::move(*found));
  auto& its = known->second;
  const bool is_worth = original.tuple.protocol == ip_protocol::tcp
                            ? found->state >= tcp_state::established && found->state <= tcp_state::last_ack
                            : found->timeout >= std::exchange(its.timeout_if_active, 0s);
  its.is_young = false;
  its.is_reported |= is_worth || is_leaving_;
  schedule(*known, now_ + std::min<clock::duration>(found->timeout + 1s, longest_rest));
  if (its.is_reported)
    changed_.insert_or_assign(original, std::move(*found));
}

std::optional<session_tracker::clock::time_point> session_tracker::next_due() const {
  if (sweep_)
    return sweep_->asked;
  return appointments_.empty() ? std::nullopt : std::optional{appointments_.top().first};
}

actors::session_news session_tracker::take_news() {
  actors::session_news out{.ended = std::exchange(ended_, {})};
  out.changed.assign_range(std::exchange(changed_, {}) | std::views::values | std::views::as_rvalue);
  return out;
}

} // namespace glocal::node
