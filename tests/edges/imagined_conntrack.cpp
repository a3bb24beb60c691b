#include "tests/edges/imagined_conntrack.hpp"

#include "actors/model/bypass.hpp"
#include "dataplane/wire/headers.hpp"

#include <utility>

namespace glocal::edges {

using namespace std::chrono_literals;

const model::connection* imagined_conntrack::see(const model::zoned_tuple& packet, std::uint8_t tcp_flags) {
  namespace flag = dataplane::tcp_flag;
  const auto as_reply = by_reply_.find(packet);
  const auto known = entries_.find(as_reply != by_reply_.end() ? as_reply->second : packet);
  if (known == entries_.end())
    return nullptr;
  auto& its = known->second;
  if (is_closed(its.said.state) && (tcp_flags & (flag::syn | flag::ack)) == flag::syn) {
    forget(its.said.original);
    return nullptr;
  }
  its.used = now_;
  its.said.status |= as_reply != by_reply_.end() ? 2U : 0U; // IPS_SEEN_REPLY
  its.has_fin.at(as_reply != by_reply_.end() ? 1 : 0) |= (tcp_flags & flag::fin) != 0;
  if (its.has_fin[0] && its.has_fin[1])
    its.is_due |= std::exchange(its.said.state, model::tcp_state::time_wait) != model::tcp_state::time_wait;
  return &its.said;
}

const model::connection& imagined_conntrack::add(const model::zoned_tuple& original, const model::zoned_tuple& reply,
                                                 std::uint32_t mark) {
  forget(original);
  const model::connection made{.original = original,
                               .reply = reply,
                               .timeout = timeout_,
                               .mark = mark,
                               .state = reply.tuple.protocol == ip_protocol::tcp ? model::tcp_state::established
                                                                                 : model::tcp_state::none};
  by_reply_[made.reply] = original;
  return entries_.emplace(original, entry{made, now_, now_}).first->second.said;
}

bool imagined_conntrack::is_taken(const model::zoned_tuple& reply) const {
  return by_reply_.contains(reply) || reserved_.contains(reply) || formerly_reserved_.contains(reply);
}

std::optional<five_tuple> imagined_conntrack::original_of(const five_tuple& translated) const {
  const auto known = by_reply_.find({translated.reversed()});
  return known != by_reply_.end() ? std::optional{known->second.tuple} : std::nullopt;
}

void imagined_conntrack::forget(const model::zoned_tuple& original) {
  const auto gone = entries_.extract(original);
  if (!gone)
    return;
  by_reply_.erase(gone.mapped().said.reply);
  if (gone.mapped().is_reported)
    ended_.push_back(gone.key());
  std::erase_if(watched_, [&](const auto& each) {
    const bool is_its = each.second && each.second->original == gone.key();
    if (is_its)
      watched_ends_.push_back({each.first});
    return is_its;
  });
}

const model::connection* imagined_conntrack::entry_of(const five_tuple& tuple) const {
  for (const auto& its : entries_ | std::views::values)
    if (its.said.original.tuple == tuple || its.said.reply.tuple == tuple)
      return &its.said;
  return nullptr;
}

void imagined_conntrack::mark(const five_tuple& tuple, bool grants) {
  if (const auto* found = entry_of(tuple)) {
    auto& its = entries_.at(found->original);
    its.said.mark = grants ? model::bypass_mark : 0;
    its.is_due = true;
  }
}

bool imagined_conntrack::run(std::chrono::milliseconds now) {
  now_ = now;
  const bool has_jobs = !jobs_.empty() && now >= busy_until_;
  if (has_jobs)
    for (const auto& job : std::exchange(jobs_, {}))
      job();
  if (now - looked_at_ < 20ms)
    return has_jobs;
  looked_at_ = now;
  std::vector<model::zoned_tuple> over;
  for (const auto& [original, its] : entries_)
    if (now - its.used >= (is_closed(its.said.state) ? 10s : timeout_))
      over.push_back(original);
  for (const auto& each : over)
    forget(each);
  return tell(false) || has_jobs;
}

bool imagined_conntrack::tell(bool is_complete) {
  if (!listener_)
    return false;
  actors::session_news news{.ended = std::exchange(ended_, {}), .is_complete = is_complete};
  for (auto& [original, its] : entries_) {
    if (!its.is_due || (!is_leaving_ && !its.is_reported && now_ - its.began < 1s))
      continue;
    its.is_due = false;
    if (!is_closed(its.said.state) || (is_leaving_ && its.is_reported)) {
      its.is_reported = true;
      news.changed.push_back(its.said);
    } else if (std::exchange(its.is_reported, false)) {
      news.ended.push_back(original);
    }
  }
  news.watched = std::exchange(watched_ends_, {});
  std::erase_if(watched_, [&](auto& each) {
    const auto* now = entry_of(each.first.tuple);
    if (now == nullptr || each.second != *now)
      news.watched.push_back({each.first, each.second = now != nullptr ? std::optional{*now} : std::nullopt});
    return now == nullptr;
  });
  const bool has_news = is_complete || !news.watched.empty() || !news.ended.empty() || !news.changed.empty();
  if (has_news)
    listener_(std::move(news));
  return has_news;
}

void imagined_conntrack::detach() {
  jobs_.clear();
  listener_ = nullptr;
  is_leaving_ = false;
}

void imagined_conntrack::close() {
  is_closed_ = true;
  if (listener_)
    listener_({.has_closed = true});
  detach();
}

void imagined_conntrack::listen(std::function<void(actors::session_news)> listener) {
  if (is_closed_)
    return listener({.has_closed = true});
  listener_ = std::move(listener);
  formerly_reserved_.merge(reserved_);
  watched_.clear();
}

void imagined_conntrack::report_all(bool is_leaving) {
  jobs_.emplace_back([this, is_leaving] {
    is_leaving_ = is_leaving;
    for (auto& [original, its] : entries_)
      its.is_due = true;
    tell(true);
  });
}

void imagined_conntrack::edit(actors::session_edits edits, std::function<void(std::vector<bool>)> done) {
  jobs_.emplace_back([this, edits = std::move(edits), done = std::move(done)] {
    auto taken = carry_out(edits);
    busy_until_ = std::max(busy_until_, now_) + std::ssize(taken) * time_to_restore;
    tell(false);
    done(std::move(taken));
  });
}

std::vector<bool> imagined_conntrack::carry_out(const actors::session_edits& edits) {
  reserved_.insert_range(edits.reserved);
  for (const auto& each : edits.released)
    reserved_.erase(each);
  if (edits.releases_former)
    formerly_reserved_.clear();
  for (const auto& each : edits.erased)
    forget(each);
  for (const auto& each : edits.skipped)
    if (const auto known = entries_.find(each); known != entries_.end())
      known->second.is_lenient = true;
  for (const auto& each : edits.unwatched)
    watched_.erase(each);
  for (const auto& each : edits.watched)
    watched_[each].reset();
  std::vector<bool> out;
  for (const auto& each : edits.restored) {
    const auto user = by_reply_.find(each.reply);
    out.push_back(entries_.size() < capacity && (user == by_reply_.end() || user->second == each.original));
    if (!out.back())
      continue;
    if (const auto former = entries_.extract(each.original))
      by_reply_.erase(former.mapped().said.reply);
    by_reply_[each.reply] = each.original;
    entries_.emplace(each.original, entry{.said = each, .used = now_, .is_reported = true, .is_due = false});
  }
  return out;
}

} // namespace glocal::edges
