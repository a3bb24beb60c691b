#include "store/etcd/etcd_watches.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {
namespace {

constexpr std::uint64_t ticks_to_live = 2;

} // namespace

struct etcd_watches::open_watch {
  enum class phase {
    /// A snapshot is under way, or is to be tried again.
    snapshot,
    snapshot_due,
    /// It is in the stream.
    joined,
    /// It was told that it can't go on.
    ended
  };

  watch_id id = 0;
  table of{};
  std::string prefix;
  events_callback on_events;
  phase state = phase::snapshot_due;
  /// What the stream is to begin with.
  revision from = 0;
  /// It began at a given revision: what it knows is not known here.
  bool given = false;
  bool wants_progress = false;
  /// Watched key → its version, as told.
  std::map<std::string, revision> known;
  /// As it was told.
  bool live = false;
  /// It became suspect on the connection that there still is.
  bool awaits_heartbeat = false;
  /// Of joined ones that are not live: they are when the stream has come so far, some ticks after this one.
  std::optional<revision> live_at;
  std::uint64_t begun_at_tick = 0;
  /// Each new connection begins that wait again; this is when the first one did.
  std::uint64_t first_begun_at_tick = 0;

  void await(revision at, std::uint64_t tick) noexcept {
    if (!live_at)
      first_begun_at_tick = tick;
    live_at = at;
    begun_at_tick = tick;
  }
  [[nodiscard]] bool is_starved() const noexcept {
    return live_at && begun_at_tick >= first_begun_at_tick + ticks_to_live;
  }
};

/// What of a snapshot is there.
struct etcd_watches::snapshot {
  etcd::range_of_rows next;
  /// Keys that were named.
  std::map<std::string, revision> named;
};

etcd_watches::etcd_watches(etcd_session& session, etcd_ranges& ranges, etcd_identity& identity,
                           etcd_store_counters& counters, std::chrono::milliseconds deadline,
                           std::chrono::milliseconds silence_limit)
    : ranges_{ranges}, identity_{identity}, counters_{counters}, deadline_{deadline},
      stream_{session,
              silence_limit,
              {[this](const etcd::heard_changes& heard) { hear_heartbeat(heard); },
               [this](etcd_watch_stream::update heard) { hear(std::move(heard)); }}} {}

watch_id etcd_watches::add(table of, std::string prefix, revision from, events_callback on_events,
                           bool wants_progress) {
  const auto id = next_watch_++;
  auto added = std::make_shared<open_watch>();
  added->id = id;
  added->of = of;
  added->prefix = std::move(prefix);
  added->on_events = std::move(on_events);
  added->wants_progress = wants_progress;
  watches_.emplace(id, added);
  if (from == 0) {
    take_snapshot(id);
  } else {
    added->given = true;
    added->from = from;
    join(*added);
  }
  return id;
}

void etcd_watches::remove(watch_id id) {
  watches_.erase(id);
  stream_.remove(id);
}

std::size_t etcd_watches::not_live() const {
  return static_cast<std::size_t>(std::ranges::count_if(watches_, [](const auto& each) { return !each.second->live; }));
}

void etcd_watches::take_snapshot(watch_id id) {
  const auto& watch = *watches_.at(id);
  auto taken = std::make_shared<snapshot>();
  taken->next = {watch.of, watch.prefix, {}, etcd_ranges::first_limit, 0};
  ask_for_page(id, taken);
}

void etcd_watches::ask_for_page(watch_id id, const std::shared_ptr<snapshot>& taken) {
  watches_.at(id)->state = open_watch::phase::snapshot;
  ranges_.ask(taken->next, deadline_,
              [this, id, taken](etcd_ranges::outcome got) { on_page(id, taken, std::move(got)); });
}

void etcd_watches::on_page(watch_id id, const std::shared_ptr<snapshot>& taken, etcd_ranges::outcome got) {
  const auto at = watches_.find(id);
  if (at == watches_.end())
    return;
  auto& watch = *at->second;
  ranges_.note(got);
  if (got.is_too_large && taken->next.limit > 1) {
    taken->next.limit = std::max<std::size_t>(taken->next.limit / 4, 1);
    return ask_for_page(id, taken);
  }
  if (!got.found) { // also when its revision was compacted before it was whole: from the beginning
    watch.state = open_watch::phase::snapshot_due;
    return;
  }
  taken->next.at = taken->next.at == 0 ? got.found->at : taken->next.at;
  std::vector<watch_event> events;
  std::size_t bytes = 0;
  for (auto& row : got.found->rows) {
    bytes += payload_bytes(row);
    taken->next.after = row.key;
    taken->named.emplace(row.key, row.version);
    auto& told = watch.known[row.key];
    if (std::exchange(told, row.version) == row.version)
      continue;
    const auto version = row.version;
    events.push_back({watch_event::kind::put, std::move(row), 0, version});
  }
  deliver(watch, std::move(events));
  if (!watches_.contains(id)) // it ended itself
    return;
  if (got.found->more) {
    taken->next.limit = ranges_.next_limit(got.found->rows.size(), bytes);
    return ask_for_page(id, taken);
  }
  // Of an earlier snapshot, or told since.
  std::vector<watch_event> gone;
  for (auto known = watch.known.begin(); known != watch.known.end();) {
    if (taken->named.contains(known->first)) {
      ++known;
      continue;
    }
    gone.push_back({watch_event::kind::erase, {watch.of, known->first, {}, taken->next.at, 0}, 0, taken->next.at});
    known = watch.known.erase(known);
  }
  deliver(watch, std::move(gone));
  if (!watches_.contains(id))
    return;
  watch.from = taken->next.at + 1;
  join(watch);
}

void etcd_watches::join(open_watch& watch) {
  watch.state = open_watch::phase::joined;
  stream_.add({watch.id, watch.of, watch.prefix, watch.from});
  stream_.is_open() ? reopen_stream() : stream_.open();
}

void etcd_watches::reopen_stream() {
  is_to_reopen_ = std::ranges::any_of(watches_, [](const auto& each) { return each.second->is_starved(); });
  if (!is_to_reopen_)
    stream_.reopen();
}

void etcd_watches::hear(etcd_watch_stream::update heard) {
  if (!heard.events.empty())
    hear_events(heard.id, std::move(heard.events));
  switch (heard.what) {
  case etcd_watch_stream::update::kind::changes: return;
  case etcd_watch_stream::update::kind::created: return hear_created(heard.id, heard.at);
  case etcd_watch_stream::update::kind::progress: return hear_progress(heard.id, heard.at);
  case etcd_watch_stream::update::kind::canceled: return hear_canceled(heard.id);
  }
}

void etcd_watches::hear_events(watch_id id, std::vector<watch_event> events) {
  const auto at = watches_.find(id);
  if (at == watches_.end())
    return;
  auto& watch = *at->second;
  const auto last = events.back().at;
  watch.from = std::max(watch.from, last + 1);
  identity_.hear_events(events);
  if (!watch.given)
    for (const auto& event : events) {
      if (event.what == watch_event::kind::put)
        watch.known[event.entry.key] = event.at;
      else
        watch.known.erase(event.entry.key);
    }
  counters_.watch_events += events.size();
  const auto held = at->second; // it may end itself
  held->on_events(std::move(events));
  if (watches_.contains(id) && held->live_at && last >= *held->live_at)
    become_live(*held);
}

void etcd_watches::hear_created(watch_id id, revision now_at) {
  const auto at = watches_.find(id);
  if (at == watches_.end() || at->second->state != open_watch::phase::joined)
    return;
  auto& watch = *at->second;
  if (watch.live)
    return;
  if (now_at < watch.from)
    return become_live(watch);
  watch.await(now_at, ticks_);
}

void etcd_watches::hear_heartbeat(const etcd::heard_changes& heard) {
  const auto at = heard.at;
  identity_.hear_heartbeats(heard);
  for (const auto& [id, watch] : watches_)
    if (std::exchange(watch->awaits_heartbeat, false) && !watch->live && watch->state == open_watch::phase::joined)
      watch->await(at, ticks_);
  // One that began with a backlog is told of it by another part of etcd, within some tenths of a second: whole ticks.
  std::vector<watch_id> ready;
  for (const auto& [id, watch] : watches_)
    if (watch->live_at && at >= *watch->live_at && ticks_ >= watch->begun_at_tick + ticks_to_live)
      ready.push_back(id);
  for (const auto id : ready)
    if (const auto watch = watches_.find(id); watch != watches_.end())
      become_live(*watch->second);
}

void etcd_watches::hear_progress(watch_id id, revision at) {
  const auto found = watches_.find(id);
  if (found == watches_.end() || found->second->state != open_watch::phase::joined || at < found->second->from)
    return;
  const auto held = found->second; // it may end itself
  held->from = at + 1;
  if (held->wants_progress)
    held->on_events({{.what = watch_event::kind::progress, .at = at}});
}

/// Etcd no longer has what followed.
void etcd_watches::hear_canceled(watch_id id) {
  const auto at = watches_.find(id);
  if (at == watches_.end())
    return;
  auto& watch = *at->second;
  watch.live_at.reset();
  watch.live = false;
  const auto held = at->second; // it may end itself
  if (watch.given) {
    watch.state = open_watch::phase::ended;
    return held->on_events({{.what = watch_event::kind::compacted, .at = watch.from}});
  }
  watch.state = open_watch::phase::snapshot_due;
  ++counters_.resyncs;
  held->on_events({{.what = watch_event::kind::resync}});
  if (watches_.contains(id))
    take_snapshot(id);
}

void etcd_watches::become_live(open_watch& watch) {
  watch.live = true;
  watch.live_at.reset();
  const auto held = watches_.at(watch.id);
  held->on_events({{.what = watch_event::kind::live, .positions = {{0, watch.from - 1}}}});
}

void etcd_watches::deliver(const open_watch& watch, std::vector<watch_event> events) {
  if (events.empty())
    return;
  counters_.watch_events += events.size();
  const auto held = watches_.at(watch.id);
  held->on_events(std::move(events));
}

void etcd_watches::tick(timestamp now) {
  ++ticks_;
  stream_.tick(now);
  std::vector<watch_id> due, doubtful;
  const bool is_silent = stream_.is_silent();
  for (const auto& [id, watch] : watches_) {
    if (watch->state == open_watch::phase::snapshot_due)
      due.push_back(id);
    if (is_silent && watch->live)
      doubtful.push_back(id);
  }
  if (is_silent) {
    const bool stays = !stream_.leave_if_silent();
    is_to_reopen_ &= stays;
    for (const auto& [id, watch] : watches_)
      watch->awaits_heartbeat = stays && (watch->live || watch->awaits_heartbeat);
  }
  if (is_to_reopen_)
    reopen_stream();
  for (const auto id : due)
    take_snapshot(id);
  for (const auto id : doubtful)
    if (const auto at = watches_.find(id); at != watches_.end()) {
      const auto held = at->second;
      held->live = false;
      ++counters_.suspects;
      held->on_events({{.what = watch_event::kind::suspect}});
    }
}

} // namespace glocal::store
