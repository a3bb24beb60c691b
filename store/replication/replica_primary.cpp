// A replica as primary: orders operations, brings them to the members, commits, and changes the view.

#include "store/core/rules.hpp"
#include "store/replication/replica.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace glocal::store {

void replica::become_primary() {
  begins_alone_ = !std::exchange(has_been_checked_, true);
  role_ = replica_role::primary;
  epoch_ = view_->view.epoch;
  epochs_->add();
  leader_ = self_;
  peers_.clear();
  change_.reset();
  lease_times_.clear();
  lease_dues_.clear();
  asked_to_take_over_.reset();
  succession_.reset();
  keeps_since_ = time_;
  incoming_.reset();
  for (const auto& [id, held] : table_.leases()) {
    const auto left = holds(rule::full_time_after_takeover) ? options_.max_tick + held.ttl : duration{0};
    time_lease(id, time_ + left);
    out_.emplace_back(lease_attached_action{{id, held.ttl, last_now_ + held.ttl}});
  }
  // Everything in this log, committed or not, becomes committed with the no-op: whatever an earlier primary
  // acknowledged is in it, because this is one of the members that had to have it (rules 1 and 3).
  sweep_ = noop_ = propose(noop_command{});
  refresh_peers();
  for (auto& [who, to] : peers_)
    replicate(who, to, true);
  advance_commit();
}

void replica::refresh_peers() {
  for (const auto& who : view_->view.members)
    if (who != self_ && !peers_.contains(who)) {
      auto& added = peers_[who];
      added.next = std::max(log_.last().index, log_.base().index + 1);
      hear_of(added);
      added.progressed = time_;
    }
  // Members that were dropped come back as learners, when they ask.
  erase_if(peers_, [&](const auto& known) {
    const bool counts = is_voter(known.first);
    const auto& to = known.second;
    if (!to.behind || !to.behind->turn)
      return !counts && since(to.heard) >= options_.drop_after;
    return !counts && (since(to.heard) >= options_.abandon_after || since(to.progressed) >= options_.stuck_after);
  });
}

log_index replica::propose(const command& what) {
  const log_position at{epoch_, log_.last().index + 1};
  persist(make_log_entry(at, what));
  return at.index;
}

/// The members, and while a change of view is under way or its outcome unknown, those of both views (rule 5).
std::uint64_t replica::least_of_voters(std::uint64_t peer::* of, std::uint64_t own) const {
  auto least = ~std::uint64_t{0}, second = least;
  const auto count = [&](std::uint64_t its) {
    second = std::min(second, std::max(least, its));
    least = std::min(least, its);
  };
  const auto add = [&](const member& who) {
    if (who == self_)
      return count(own);
    const auto known = peers_.find(who);
    if (known == peers_.end())
      return count(0);
    if (holds(rule::detector_decides_nothing) || since(known->second.heard) < options_.drop_after)
      count(known->second.*of);
  };
  for (const auto& who : view_->view.members)
    add(who);
  if (change_ && (holds(rule::joiner_counts_first) || !setting_))
    for (const auto& who : change_->wanted.members)
      if (!view_->view.has(who))
        add(who);
  return holds(rule::every_member_commits) || of != &peer::match || view_->view.members.size() < 3 ? least : second;
}

std::vector<replica::follower_progress> replica::followers() const {
  std::vector<follower_progress> out;
  if (role_ == replica_role::primary)
    for (const auto& [who, to] : peers_)
      out.push_back({who, log_.last().index - std::min(to.match, log_.last().index)});
  return out;
}

void replica::advance_commit() {
  if (role_ != replica_role::primary)
    return;
  auto everywhere = least_of_voters(&peer::match, durable_);
  for (const auto& [who, to] : peers_)
    if (to.is_awaited)
      everywhere = std::min(everywhere, to.match);
  if (everywhere <= commit_)
    return;
  commit_ = everywhere;
  apply_committed();
}

// --- time ---

void replica::tick_primary() {
  if (since(read_at_) >= options_.refresh)
    read_register();
  tick_leases();
  refresh_peers();
  consider_change();
  for (auto& [who, to] : peers_)
    replicate(who, to, since(to.sent) >= pause_of(to));
  // A voter may have left since the round began.
  advance_commit();
  check_confirmation();
  repeat_confirmation();
}

/// Of a primary with which all is as it should be; any other looks at every tick.
replica::duration replica::primary_due() const {
  const auto last = log_.last().index;
  if (!serving() || commit_ != last || succession_ || !reads_.empty() || !is_in_place() || table_.has_lapsed_rows())
    return {};
  auto due = read_at_ + options_.refresh;
  for (const auto& [who, to] : peers_) {
    if (!view_->view.has(who) || to.match != last || to.probing || to.behind || to.replaced)
      return {};
    due = std::min({due, to.sent + pause_of(to), std::min(to.heard, to.progressed) + options_.drop_after});
  }
  return std::min(due, lease_dues_.earliest().value_or(due));
}

void replica::tick_leases() {
  if (!serving() || below_min_isr() || succession_)
    return;
  const auto over = lease_dues_.take(time_, [&](lease_id id) -> std::optional<duration> {
    const auto lease = lease_times_.find(id);
    return lease == lease_times_.end() || lease->second.ending ? std::nullopt : std::optional{lease->second.deadline};
  });
  for (const auto id : over) {
    lease_times_.at(id).ending = true;
    propose(end_lease_command{id, table_.find_lease(id)->version, options_.swept_rows});
  }
  if (!table_.has_lapsed_rows() || commit_ < sweep_)
    return;
  // One that is cold costs twice as much.
  const auto most = table_.cold_count() > 0 ? (options_.swept_rows + 1) / 2 : options_.swept_rows;
  if (auto erases = table_.sweep(most); !erases.empty())
    sweep_ = propose(batch_command{std::move(erases), {}});
}

// --- the view ---

void replica::consider_change() {
  for (auto& [who, to] : peers_)
    to.is_awaited = false;
  if (setting_)
    return;
  if (change_) { // unknown so far: the same again, until the answer is definite
    if (since(set_at_) >= options_.retry)
      propose_view(change_->wanted);
    return;
  }
  if (is_stalled()) {
    if (const auto able = members_ahead(); !able.empty() && able.size() >= min_isr())
      return resign(able);
    excuse_members();
  }
  const auto others = stand_ins();
  const bool spares_slow_disks = !others.empty();
  if (spares_slow_disks && has_slow_disk(self_))
    return resign(others);
  auto wanted = view_->view;
  drop_members(wanted);
  if (spares_slow_disks)
    std::erase_if(wanted.members, [&](const member& who) { return has_slow_disk(who); });
  if (wanted == view_->view && !add_learner(wanted, spares_slow_disks))
    leave_placement(wanted);
  if (wanted != view_->view)
    propose_view(std::move(wanted));
}

/// Those whose disks get further than ours. Only to enough of them does a stalled primary resign: to a disk that all
/// share, or with one member left, it would gain nothing.
std::vector<member> replica::members_ahead() const {
  std::vector<member> out;
  std::ranges::copy_if(view_->view.members, std::back_inserter(out), [&](const member& who) {
    if (who == self_)
      return false;
    const auto& known = peers_.at(who);
    // Half: a disk that stopped together with ours may have got a moment further.
    return known.match > durable_ && !known.replaced && since(known.progressed) < options_.drop_after / 2;
  });
  return out;
}

/// Nothing commits without the primary's disk, and nobody takes over from one that is heard. So it registers the view
/// that a member would who took over (rule 3); that one finds itself named there, and takes an epoch of its own (rule
/// 4). REQUIRES: `able` are other members, one at least.
void replica::resign(const std::vector<member>& able) {
  // By the ring's order, so that the slots of one node go to all others.
  const auto& desired = placement_.desired;
  const auto rank = [&](const member& who) { return std::find(desired.begin(), desired.end(), who.node); };
  auto wanted = view_->view;
  ++wanted.epoch;
  wanted.primary = std::ranges::min(able, {}, rank);
  std::erase(wanted.members, self_);
  propose_view(std::move(wanted));
}

bool replica::has_slow_disk(const member& who) const {
  return std::find(slow_disks_.begin(), slow_disks_.end(), who.node) != slow_disks_.end();
}

/// The members that carry the slot while those with slow disks are left out: two at least, each known to be at work.
/// None where no disk is slow, or the slow ones are needed.
std::vector<member> replica::stand_ins() const {
  std::vector<member> out;
  if (slow_disks_.empty())
    return out;
  std::ranges::copy_if(view_->view.members, std::back_inserter(out), [&](const member& who) {
    if (has_slow_disk(who))
      return false;
    if (who == self_)
      return !is_stalled();
    const auto& known = peers_.at(who);
    const bool has_answered = known.epochs != 0;
    return has_answered && !known.replaced && since(std::min(known.heard, known.progressed)) < options_.drop_after;
  });
  if (out.size() < std::max<std::size_t>(options_.min_isr, 2))
    out.clear();
  return out;
}

/// While nothing could commit anyway, those whose disks stand still with ours are slow, but not given up: ours may be
/// the one that never comes back, and then only members can take over.
void replica::excuse_members() {
  for (auto& [who, known] : peers_)
    if (view_->view.has(who))
      known.progressed = std::max(known.progressed, time_ - options_.drop_after);
}

void replica::drop_members(slot_view& wanted) const {
  std::vector<member> slow, lost;
  for (const auto& who : view_->view.members) {
    if (who == self_)
      continue;
    const auto& known = peers_.at(who);
    const auto idle = std::max(since(known.heard), since(known.progressed));
    if (known.replaced || idle >= options_.abandon_after)
      lost.push_back(who);
    else if (idle >= options_.drop_after)
      slow.push_back(who);
  }
  const auto drop = [&](const std::vector<member>& some) {
    std::erase_if(wanted.members,
                  [&](const auto& who) { return std::find(some.begin(), some.end(), who) != some.end(); });
  };
  drop(lost);
  if (wanted.members.size() >= slow.size() + min_isr())
    drop(slow);
}

/// Placement wants it here, or has not said yet what it wants.
bool replica::should_hold(const node_name& node) const {
  const auto& desired = placement_.desired;
  return !placement_.firm || desired.empty() || std::find(desired.begin(), desired.end(), node) != desired.end();
}

/// It should hold the slot, and nobody else should lead.
bool replica::is_in_place() const {
  const auto& desired = placement_.desired;
  return should_hold(self_.node) && (!placement_.lead || desired.empty() || desired.front() == self_.node);
}

/// Members that should not hold the slot any more go when all that should are in (rule 11).
void replica::leave_placement(slot_view& wanted) {
  const auto& desired = placement_.desired;
  const auto in_view = [&](const node_name& node) {
    return std::any_of(wanted.members.begin(), wanted.members.end(), [&](const auto& who) { return who.node == node; });
  };
  const bool all_in = std::all_of(desired.begin(), desired.end(), in_view);
  if (!placement_.firm || desired.empty() || (!all_in && holds(rule::leaves_last)))
    return;
  std::erase_if(wanted.members, [&](const auto& who) { return who != self_ && !should_hold(who.node); });
  if (wanted == view_->view)
    consider_hand_over();
}

/// To the one that should lead, if it could at once; a primary that has to go takes any other member, too.
void replica::consider_hand_over() {
  const bool leaves = !should_hold(self_.node);
  const auto& first = placement_.desired.front();
  if (succession_ || (!leaves && (!placement_.lead || first == self_.node)) || !serving() ||
      since(keeps_since_) < options_.take_over_after)
    return;
  const member* chosen = nullptr;
  for (const auto& who : view_->view.members) {
    if (who == self_)
      continue;
    const auto& known = peers_.at(who);
    const bool ready = known.match >= commit_ && !known.probing && since(known.heard) < 3 * options_.heartbeat;
    if (ready && (who.node == first || (leaves && chosen == nullptr)))
      chosen = &who;
  }
  if (chosen != nullptr)
    succession_ = succession{*chosen, time_, std::nullopt};
}

/// When the successor has all of the log and all of it is committed, it is told, and told again until the register
/// tells us.
void replica::hand_over() {
  if (!succession_ || role_ != replica_role::primary)
    return;
  if (since(succession_->since) >= options_.take_over_after) {
    keeps_since_ = time_;
    succession_.reset();
    return;
  }
  const auto last = log_.last().index;
  const auto known = peers_.find(succession_->to);
  const bool quiet = commit_ == last && known != peers_.end() && known->second.match >= last && !change_;
  const bool asked = succession_->asked && since(*succession_->asked) < options_.retry;
  if (!quiet || asked)
    return;
  succession_->asked = time_;
  send_to(succession_->to, take_over_message{});
}

// --- replication ---

void replica::replicate(const member& who, peer& to, bool force) {
  if (!force && to.next > log_.last().index)
    return;
  if (!to.behind && to.next <= log_.base().index)
    to.behind = std::make_unique<lag>();
  if (to.behind)
    return catch_up(who, to, force);
  if (to.probing) {
    // It is repeated until it is answered: with more than the no-op, the copies kept a thin link full for good.
    if (force)
      send_entries(who, to, log_.slice(to.next, to.next == noop_ ? 1 : 0, options_.message_bytes));
    return;
  }
  // A learner whose disk stands still would keep all it is sent in memory: no commit waits for it, so no client does.
  // So would a slow one that falls ever further behind: it gets no more than this log keeps.
  const bool is_stuck =
      to.next > to.match + 1 &&
      (since(to.progressed) >= options_.drop_after || (to.match < log_.base().index && has_slow_disk(who))) &&
      !is_voter(who);
  const auto window_end = is_stuck ? to.next : to.match + options_.window_entries;
  do {
    const auto window = window_end - std::min(to.next, window_end);
    auto entries = log_.slice(to.next, std::min<std::size_t>(options_.message_entries, window), options_.message_bytes);
    if (entries.empty() && !force)
      return;
    const auto count = entries.size();
    send_entries(who, to, std::move(entries));
    force = false;
    if (count == 0)
      return;
  } while (to.next <= log_.last().index);
}

/// Those from `to.next` on, or none.
void replica::send_entries(const member& who, peer& to, entry_list entries) {
  const auto prev = std::max(to.next - 1, log_.base().index);
  if (!to.probing)
    to.next += entries.size();
  send_to(who, append_message{{*log_.epoch_at(prev), prev}, std::move(entries), commit_, confirm_});
  to.sent = time_;
  to.told = commit_;
  to.untold = 0;
}

/// It has refused entries and wants those from `next` on. It says so for each message that was on its way, and one
/// answer will do.
void replica::go_back(const member& who, peer& to, log_index next) {
  if (to.behind && to.behind->snapshot) {
    if (next <= log_.base().index)
      return;
    to.behind->snapshot.reset();
  } else if (to.probing && to.next == next) {
    return;
  }
  to.probing = true;
  to.next = next;
  const auto few = options_.message_entries / 8;
  // A slot that can't go on without it does not wait for a turn for a few entries, however large.
  if (!to.behind && !is_voter(who) && (below_min_isr() ? next + few <= commit_ : !is_near(to, next, few)))
    to.behind = std::make_unique<lag>();
  replicate(who, to, true);
}

void replica::handle(const member& from, append_reply& reply) {
  const auto known = peers_.find(from);
  if (role_ != replica_role::primary || known == peers_.end())
    return;
  auto& to = known->second;
  hear_of(to);
  to.confirmed = std::max(to.confirmed, reply.confirm);
  to.epochs = reply.epochs;
  to.watched = reply.watched;
  const auto next_after = [&](log_index checked) {
    return std::min(std::max(checked, to.match), log_.last().index) + 1;
  };
  if (reply.rejected) {
    go_back(from, to, next_after(reply.checked));
  } else {
    if (reply.match > to.match || reply.match >= log_.last().index)
      to.progressed = time_;
    to.match = std::max(to.match, reply.match);
    if (to.probing && !(to.behind && to.behind->snapshot)) {
      to.probing = false;
      to.next = next_after(reply.checked);
    }
    if (to.behind)
      note_progress(to);
    acknowledged_ = true;
  }
  check_confirmation();
}

} // namespace glocal::store
