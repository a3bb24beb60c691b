#include "store/replication/replica.hpp"

#include "store/core/rules.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <string>
#include <utility>

namespace glocal::store {
namespace {

// A process whose connection broke has so much of its time left to connect again and be heard: 200 ms of 600 as a
// member, of 900 as a primary, to which each backup adds its own.
constexpr std::chrono::milliseconds silence_of_lost_member{400}, silence_of_lost_primary{700};
constexpr std::chrono::seconds progress_period{1};

/// These change nothing that a tick would have to look at.
bool is_heartbeat(const replica_message& message) noexcept {
  if (const auto* append = std::get_if<append_message>(&message.body))
    return append->entries.empty();
  const auto* reply = std::get_if<append_reply>(&message.body);
  return reply != nullptr && !reply->rejected;
}

} // namespace

replica::replica(slot_id slot, member self, const replica_options& options, recovered_slot recovered,
                 std::shared_ptr<epoch_count> epochs, std::shared_ptr<catch_up_turns> turns)
    : slot_{slot}, self_{self}, turns_{std::move(turns)}, durable_{recovered.state.at.index}, commit_{durable_},
      checked_{durable_}, applied_{recovered.state.at}, log_{recovered.state.at}, options_{options},
      epochs_{std::move(epochs)}, table_{std::move(recovered.state.image)}, flushed_{table_.index()},
      watches_{slot, options.watches, table_.index()} {
  for (auto& entry : recovered.log) {
    if (entry->at.index != log_.last().index + 1)
      throw std::logic_error{"the recovered log has a gap after " + std::to_string(log_.last().index)};
    log_.append(std::move(entry));
  }
  durable_ = log_.last().index;
}

void replica::take(replica_event& event) {
  if (auto* message = std::get_if<replica_message>(&event))
    return take(*message);
  if (!std::holds_alternative<tick_event>(event))
    due_ = {};
  std::visit([&](auto& concrete) { on(concrete); }, event);
}

void replica::take(replica_message& message) {
  if (!is_heartbeat(message))
    due_ = {};
  on(message);
}

void replica::settle(actions& out) {
  // What follows is written to the caller's list, which is in the cache.
  std::ranges::move(out_, std::back_inserter(out));
  out_.clear();
  out.swap(out_);
  if (std::exchange(owes_answer_, false) && role_ == replica_role::follower && leader_)
    acknowledge(false, 0);
  if (std::exchange(acknowledged_, false))
    advance_commit();
  if (!reads_.empty() && reads_.back().confirm > confirm_)
    start_confirmation();
  if (role_ == replica_role::primary)
    for (auto& [who, to] : peers_)
      replicate(who, to, is_told_at_once(to));
  hand_over();
  flush_writes();
  out.swap(out_);
}

std::vector<replica_action> replica::step(replica_event event) {
  take(event);
  actions out;
  settle(out);
  return out;
}

// --- time ---

bool replica::tick(timestamp now) {
  const auto passed = std::chrono::duration_cast<duration>(now - last_now_);
  constexpr std::chrono::seconds longest_lag{5}, time_of_start{120};
  const auto period = time_ / progress_period, lags = time_ / longest_lag;
  if (std::exchange(ticked_, true))
    time_ += std::clamp(passed, duration{0}, options_.max_tick);
  last_now_ = now;
  if (time_ / progress_period != period)
    if (auto news = watches_.progress(table_.index())) {
      out_.emplace_back(std::move(*news));
      due_ = {};
    }
  // A backup lags by a moment. One that has just started, and stays behind a watcher, was rolled back with its primary.
  if (time_ < time_of_start && time_ / longest_lag != lags && role_ == replica_role::follower && is_current())
    for (const auto id : watches_.still_ahead_of(table_.index())) {
      rewind(id);
      due_ = {};
    }
  if (time_ < due_)
    return false;
  switch (role_) {
  case replica_role::waiting: read_register(); break;
  case replica_role::follower: tick_follower(); break;
  case replica_role::primary: tick_primary(); break;
  case replica_role::failed: break;
  }
  due_ = next_due();
  return true;
}

void replica::hear(const node_name& node, std::size_t portion) {
  if (role_ == replica_role::follower && leader_ && leader_->node == node && since(led_) < trust())
    heard_ = time_;
  if (role_ != replica_role::primary)
    return;
  for (auto& [who, known] : peers_) {
    if (who.node != node)
      continue;
    known.portion = portion;
    if (since(known.answered) < trust() && view_->view.has(who)) {
      known.heard = time_;
      if (known.match >= log_.last().index)
        known.progressed = time_;
    }
  }
}

/// When time alone gives it something to do, at the earliest.
replica::duration replica::next_due() const {
  if (role_ == replica_role::failed)
    return duration::max();
  if (!view_ || setting_ || change_)
    return {};
  if (role_ == replica_role::primary)
    return primary_due();
  const bool follows = role_ == replica_role::follower && is_member_ && leader_ && *leader_ != self_ &&
                       view_->view.primary != self_ && !is_asked_to_take_over();
  return follows ? heard_ + options_.take_over_after : duration{};
}

void replica::suspect(const node_name& node) {
  due_ = {};
  if (role_ == replica_role::follower && leader_ && leader_->node == node)
    heard_ = std::min(heard_, time_ - silence_of_lost_primary);
  for (auto& [who, known] : peers_)
    if (who.node == node)
      known.heard = std::min(known.heard, time_ - silence_of_lost_member);
}

// --- the disk ---

void replica::persist(entry_ref entry) {
  log_.append(entry);
  unwritten_.push_back(std::move(entry));
}

void replica::flush_writes() {
  if (unwritten_.empty() && !truncate_)
    return;
  if (writes_.empty())
    wrote_ = time_;
  const auto write = [this](log_index last, entry_list entries) {
    writes_.push_back({next_write_, last});
    out_.emplace_back(write_action{next_write_++, std::exchange(truncate_, {}), std::move(entries)});
  };
  // Each is one record, which must fit a segment of the log: after a stall a turn may have any number of messages.
  entry_list part;
  std::size_t size = 0;
  for (auto& entry : std::exchange(unwritten_, {})) {
    size += entry->payload();
    if (!part.empty() && (size > options_.message_bytes || part.size() == options_.message_entries)) {
      write(entry->at.index - 1, std::exchange(part, {}));
      size = entry->payload();
    }
    part.push_back(std::move(entry));
  }
  write(log_.last().index, std::move(part));
}

void replica::on(written_event& event) {
  const auto before = durable_;
  wrote_ = time_;
  for (; !writes_.empty() && writes_.front().write <= event.write; writes_.pop_front())
    durable_ = std::max(durable_, writes_.front().last);
  acknowledged_ = true;
  owes_answer_ |= role_ == replica_role::follower && durable_ != before;
}

void replica::on(flushed_event& event) {
  const auto index = std::min(event.index, applied_.index);
  out_.emplace_back(release_action{index});
  flushed_ = std::max(flushed_, event.at);
}

void replica::trim(std::size_t keep) {
  // Those of a snapshot first: nobody reads them yet.
  if (incoming_)
    incoming_->state.trim(keep - std::min(keep, table_.memory_bytes()));
  table_.trim(holds(rule::trims_what_is_flushed) ? flushed_ : table_.index(), keep);
}

checkpoint replica::committed() const {
  auto out = table_.make_checkpoint();
  out.at = applied_;
  return out;
}

void replica::on(disk_failed_event&) {
  step_down();
  role_ = replica_role::failed;
  is_member_ = false; // it hears of no further view, and its rows only get older
  incoming_.reset();
  writes_.clear();
  unwritten_ = {};
  truncate_.reset();
}

// --- the register ---

void replica::read_register() {
  if (reading_ || (read_at_ != duration{} && since(read_at_) < options_.retry))
    return;
  reading_ = true;
  read_at_ = time_;
  out_.emplace_back(read_register_action{});
}

void replica::propose_view(slot_view wanted) {
  change_ = change{view_ ? view_->version : 0, std::move(wanted)};
  setting_ = true;
  set_at_ = time_;
  out_.emplace_back(set_register_action{change_->expected, change_->wanted});
}

void replica::see(const register_value& value) {
  view_ = value;
  if (!is_member_)
    member_from_ = log_.last();
  is_member_ = value.view.has(self_);
}

/// Told by a hint or a read before the register's answer, which is on its way and says more: that it was done.
bool replica::is_own_change(const register_value& value) const {
  return setting_ && change_ && value.view == change_->wanted && value.version > change_->expected;
}

void replica::on(register_read_event& event) {
  reading_ = false;
  if (event.value && is_own_change(*event.value))
    return;
  if (event.value)
    learn(*event.value);
  else if (role_ == replica_role::primary && !holds(rule::register_outage_serves))
    step_down();
}

void replica::on(register_changed_event& event) {
  if (role_ != replica_role::waiting &&
      !is_own_change(event.value)) // a hint may be old; the first view must be a linearizable read
    learn(event.value);
}

void replica::on(register_replaced_event&) {
  if (role_ == replica_role::failed)
    return;
  step_down();
  role_ = replica_role::waiting;
  view_.reset();
  is_member_ = false;
  leader_.reset();
  change_.reset();
  incoming_.reset();
  asked_to_take_over_.reset();
}

void replica::on(register_set_event& event) {
  setting_ = false;
  auto& outcome = event.outcome;
  switch (outcome.what) {
  case set_outcome::kind::done: {
    const bool ours = change_ && change_->wanted == outcome.now.view;
    const bool newer = !view_ || outcome.now.version > view_->version;
    if (ours && newer && role_ == replica_role::follower && outcome.now.view.primary == self_ &&
        outcome.now.view.epoch >= epoch_) {
      change_.reset();
      see(outcome.now);
      return become_primary();
    }
    return learn(outcome.now);
  }
  case set_outcome::kind::conflict:
    // What we wanted can't happen any more: the version it named is over.
    if (change_ && (outcome.now.version > change_->expected))
      change_.reset();
    return learn(outcome.now);
  case set_outcome::kind::unknown:
    // It may have happened, and may happen yet: until an answer is definite, the members of both views count (rule 5).
    // A candidate may forget it: whatever the register says, it is no primary before it has a definite answer.
    if (role_ != replica_role::primary || !holds(rule::unknown_is_union))
      change_.reset();
    return;
  }
}

void replica::learn(const register_value& value) {
  if (role_ == replica_role::failed)
    return;
  const bool first = role_ == replica_role::waiting;
  if (first) {
    role_ = replica_role::follower;
    hear_of_leader();
  }
  if (!leader_ && value.version != 0 && value.view.epoch == epoch_)
    leader_ = value.view.primary; // a later epoch was heard of before whose it is
  if (view_ ? value.version <= view_->version : value.version == 0)
    return;
  see(value);
  if (change_ && value.version > change_->expected)
    change_.reset();
  if (value.view.epoch > epoch_)
    enter_epoch(value.view.epoch, value.view.primary);
  if (role_ == replica_role::primary) {
    refresh_peers();
    advance_commit();
  }
  if (first && !holds(rule::restart_is_new_epoch) && value.view.primary == self_)
    become_primary();
}

void replica::enter_epoch(epoch_number epoch, const member& leader) {
  due_ = {};
  step_down();
  epoch_ = epoch;
  epochs_->add();
  leader_ = leader;
  hear_of_leader();
  confirm_echo_ = 0;
  incoming_.reset();
  asked_to_take_over_.reset();
  // What is committed is in every later primary's log; the rest must be checked against it again.
  checked_ = commit_;
}

void replica::step_down() {
  if (role_ != replica_role::primary)
    return;
  role_ = replica_role::follower;
  change_.reset();
  peers_.clear();
  succession_.reset();
  hear_of_leader();
  for (const auto& [id, held] : table_.leases())
    out_.emplace_back(lease_detached_action{id});
  lease_times_.clear();
  lease_dues_.clear();
  // They may be in a log that survives: nobody knows yet (rule 7).
  for (const auto& waiting : std::exchange(pending_, {}))
    refuse(waiting.request, store_error::timeout);
  for (const auto& waiting : std::exchange(reads_, {}))
    if (const auto* batch = std::get_if<batch_event>(&waiting.what))
      refuse(batch->request, store_error::unavailable);
    else if (const auto* scan = std::get_if<scan_event>(&waiting.what))
      refuse(scan->request, store_error::unavailable);
}

void replica::on(placement_event& event) {
  placement_ = std::move(event);
}

// --- messages ---

void replica::on(replica_message& message) {
  // Before the register was read nobody knows what this replica promised in its life before.
  if (message.to != self_ || role_ == replica_role::waiting || role_ == replica_role::failed)
    return;
  const bool from_primary =
      std::holds_alternative<append_message>(message.body) || std::holds_alternative<snapshot_message>(message.body);
  if (message.epoch > epoch_) {
    // Its sender has seen a later epoch: ours is over, and only its primary or the register says whose that one is.
    enter_epoch(message.epoch, message.from);
    if (!from_primary) {
      leader_.reset();
      read_register();
    }
  }
  if (message.epoch < epoch_) {
    if (from_primary || std::holds_alternative<join_message>(message.body))
      send_to(message.from, stale_reply{});
    return;
  }
  std::visit([&](auto& body) { handle(message.from, body); }, message.body);
}

} // namespace glocal::store
