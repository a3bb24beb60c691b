// What clients ask of a replica, and the state machine that committed entries drive.

#include "store/core/rules.hpp"
#include "store/replication/register_generation.hpp"
#include "store/replication/replica.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <utility>

namespace glocal::store {
namespace {

bool reads_only(const operation_list& operations) noexcept {
  return std::ranges::all_of(operations, [](const auto& op) { return op.what == operation_view::kind::get; });
}

/// Only the placement can get a slot that is below min ISR another member, so its own slot must take it even then. It
/// is no more at risk than the rest of that slot, which can't go on without this member anyway.
constexpr bool steers_only(table_set changed) noexcept {
  return changed == set_of(table::placement);
}

table_set tables_of(const operation_list& operations) noexcept {
  table_set out = 0;
  for (const auto& op : operations)
    out |= set_of(op.table);
  return out;
}

} // namespace

bool replica::serving() const noexcept {
  return role_ == replica_role::primary && (commit_ >= noop_ || !holds(rule::noop_first));
}

bool replica::is_current() const noexcept {
  if (role_ != replica_role::follower)
    return serving();
  return has_committed_state() && leader_ && since(heard_) < options_.stale_after;
}

/// A member's log has all that is committed. But after a restart its rows are the engine's, which may be minutes
/// behind, until a primary has said how much of that log counts: all of it, or an entry of a later epoch in its place.
bool replica::has_committed_state() const noexcept {
  return is_member() && (applied_ >= member_from_ || !holds(rule::replays_first));
}

bool replica::may_write(request_id request, bool steers) {
  if (!serving()) {
    std::optional<node_name> primary;
    if (leader_ && *leader_ != self_)
      primary = leader_->node;
    out_.emplace_back(redirect_action{request, std::move(primary)});
    return false;
  }
  if (below_min_isr() && !steers && holds(rule::min_isr)) {
    refuse(request, store_error::unavailable);
    return false;
  }
  if (succession_) {
    out_.emplace_back(redirect_action{request, succession_->to.node});
    return false;
  }
  if (log_.last().index - commit_ >= options_.max_uncommitted_entries) {
    refuse(request, store_error::overloaded);
    return false;
  }
  return true;
}

void replica::on(batch_event& event) {
  if (reads_only(event.operations)) {
    const auto request = event.request;
    if (!answer_write_once(event))
      queue_read(std::move(event), request);
    return;
  }
  if (!may_write(event.request, serving() && below_min_isr() && steers_only(tables_of(event.operations))))
    return;
  batch_command command{std::move(event.operations), {}};
  for (const auto& grant : event.leases)
    command.leases.push_back({grant.id, grant.ttl});
  wait_for(propose(std::move(command)), event.request);
}

void replica::on(renew_leases_event& event) {
  if (may_write(event.request))
    wait_for(propose(renew_command{std::move(event.leases)}), event.request);
}

void replica::on(revoke_lease_event& event) {
  if (may_write(event.request))
    wait_for(propose(end_lease_command{event.lease, 0, options_.swept_rows}), event.request);
}

void replica::on(scan_event& event) {
  const auto request = event.request;
  queue_read(std::move(event), request);
}

void replica::on(subscribe_event& event) {
  // From what this replica has applied. A watcher that has seen more elsewhere keeps what it has and waits for the
  // rest.
  out_.emplace_back(watches_.subscribe(event, table_));
  // Nobody has seen more than the primary, unless the store was rolled back. Its first writes may have hidden that by
  // the time that the nodes are back, so those get a snapshot if in doubt.
  constexpr std::chrono::seconds nodes_are_back{15};
  const bool is_in_doubt = begins_alone_ && began_at_ > 0 && since(keeps_since_) < nodes_are_back &&
                           event.of != table::user && !event.wants_progress;
  if (serving() && !is_volatile(event.of) && event.from > (is_in_doubt ? began_at_ : table_.index()))
    await_confirmation(rewinding{event.subscription});
}

void replica::rewind(subscription_id id) {
  if (auto snapshot = watches_.rewind(id, table_))
    out_.emplace_back(std::move(*snapshot));
}

void replica::on(unsubscribe_event& event) {
  watches_.unsubscribe(event.subscription);
}

// --- reads ---

/// Any member may say that a write-once key is there; that it is not, only the primary knows (rule 6).
bool replica::answer_write_once(const batch_event& event) {
  std::vector<row_result> results;
  for (const auto& op : event.operations) {
    if (!is_write_once(op.table) || !has_committed_state())
      return false;
    results.push_back(table_.read(op.table, op.key));
    if (!results.back().ok() && (role_ == replica_role::primary || holds(rule::absent_by_primary)))
      return false;
  }
  out_.emplace_back(reply_action{event.request, std::move(results)});
  return true;
}

void replica::queue_read(read waiting, request_id request) {
  if (!serving()) {
    std::optional<node_name> primary;
    if (leader_ && *leader_ != self_)
      primary = leader_->node;
    out_.emplace_back(redirect_action{request, std::move(primary)});
    return;
  }
  if (!holds(rule::confirmed_read))
    return answer(waiting);
  if (reads_.size() >= options_.max_waiting_reads)
    return refuse(request, store_error::overloaded);
  await_confirmation(std::move(waiting));
}

void replica::await_confirmation(read waiting) {
  if (reads_.empty())
    confirms_since_ = time_;
  reads_.push_back({confirm_ + 1, std::move(waiting)});
}

/// Asks every member whether this is still its primary; all reads that have come until then are answered by one round.
/// No member of a later view can confirm ours, and no later view leaves out all members of this one, so nothing was
/// acknowledged elsewhere that these reads would miss.
void replica::start_confirmation() {
  ++confirm_;
  if (view_->view.members.size() > 1) // their nodes are asked, for all slots at once
    out_.emplace_back(confirm_action{confirm_});
  check_confirmation();
}

void replica::vouch(const node_name& node, std::uint64_t epochs, std::uint64_t confirm) {
  if (role_ != replica_role::primary || reads_.empty())
    return;
  for (auto& [who, to] : peers_) {
    if (who.node != node || to.confirmed >= confirm)
      continue;
    if (to.epochs == epochs || !holds(rule::vouches_for_its_epoch))
      to.confirmed = confirm;
    else // some replica there has entered one: this one says itself whether it did
      replicate(who, to, true);
  }
  check_confirmation();
}

/// An answer was lost, or the node that was asked is not the member's any more.
void replica::repeat_confirmation() {
  if (reads_.empty() || since(confirms_since_) < options_.heartbeat)
    return;
  confirms_since_ = time_;
  for (auto& [who, to] : peers_)
    if (to.confirmed < confirm_)
      replicate(who, to, true);
}

void replica::check_confirmation() {
  if (reads_.empty())
    return;
  const auto confirmed = least_of_voters(&peer::confirmed, confirm_);
  for (; !reads_.empty() && reads_.front().confirm <= confirmed; reads_.pop_front()) {
    answer(reads_.front().what);
    confirms_since_ = time_;
  }
}

void replica::answer(const read& confirmed) {
  if (const auto* watcher = std::get_if<rewinding>(&confirmed))
    return rewind(watcher->subscription);
  if (const auto* scan = std::get_if<scan_event>(&confirmed)) {
    out_.emplace_back(table_.scan(*scan));
    return;
  }
  const auto& asked = std::get<batch_event>(confirmed);
  out_.emplace_back(reply_action{asked.request, table_.read(asked.operations)});
}

// --- the state machine ---

void replica::apply_committed() {
  if (commit_ > log_.last().index)
    throw std::logic_error{"an entry has committed that is not in the log"};
  table_set changed = 0;
  slot_table::changes work;
  for (auto sent_for = applied_.index; applied_.index < commit_;) {
    if (sent_for == applied_.index)
      sent_for = send_for_rows();
    const auto& entry = **log_.find(applied_.index + 1);
    if (const auto next = generation_of(entry.at.epoch); next != generation_of(applied_.epoch)) {
      table_.skip_to(revision_floor(next));
      std::ranges::move(watches_.reset(table_), std::back_inserter(out_));
    }
    applied_ = entry.at;
    work.records.clear();
    work.leases.clear();
    const bool is_awaited = !pending_.empty() && pending_.front().index == applied_.index;
    auto results = apply(entry, work, is_awaited);
    if (applied_.index == noop_)
      began_at_ = table_.index();
    keep_lease_times(work);
    out_.emplace_back(apply_action{{slot_, table_.index(), std::exchange(work.mutations, {})}, applied_});
    for (const auto& change : work.records)
      changed |= set_of(change.row.table());
    for (auto& action : watches_.publish(work.records))
      out_.emplace_back(std::move(action));
    if (!is_awaited)
      continue;
    // Committed by fewer than min_isr members: it holds, but one disk more and it would not. Unknown is the honest
    // word.
    if (below_min_isr() && !steers_only(entry.what.tables()) && holds(rule::min_isr))
      refuse(pending_.front().request, store_error::timeout);
    else
      out_.emplace_back(reply_action{pending_.front().request, std::move(results)});
    pending_.pop_front();
  }
  for (auto& [who, to] : peers_)
    to.untold |= changed;
  retain_log();
}

/// For the next entries that are to be applied. @return the last of them.
log_index replica::send_for_rows() const noexcept {
  constexpr std::size_t entries_ahead = 16, operations_ahead = 32; // a processor waits for no more lines at once
  auto index = applied_.index;
  const auto last = std::min(index + entries_ahead, commit_);
  log_.send_for(index, last);
  lines_ahead lines;
  for (std::size_t count = 0; index < last && count < operations_ahead;)
    if (const auto& command = (*log_.find(++index))->what; command.is_batch())
      command.for_each_operation([&](const operation_view& op) {
        if (count == 0)
          watches_.expect(op.table, lines);
        table_.look_ahead(op, count++ == 0, lines);
      });
  lines.send_for_all();
  return index;
}

std::vector<row_result> replica::apply(const log_entry& entry, slot_table::changes& work, bool is_told) {
  std::vector<row_result> results;
  const auto stamp = entry.at.index;
  if (entry.what.is_batch()) {
    const auto leases = entry.what.leases();
    std::size_t count = 0;
    entry.what.for_each_operation([&](const operation_view&) { ++count; });
    work.mutations.reserve(count);
    work.records.reserve(count);
    results.reserve(is_told ? count : 0);
    entry.what.for_each_operation([&](const operation_view& op) {
      auto result = table_.apply(op, leases, stamp, work, is_told);
      if (is_told)
        results.push_back(std::move(result));
    });
    for (const auto& lease : leases)
      if (const auto* held = table_.find_lease(lease.id); held != nullptr && held->version != stamp)
        (void)table_.renew(lease, stamp, work);
    return results;
  }
  const auto what = entry.what.unpack();
  if (const auto* renewed = std::get_if<renew_command>(&what)) {
    for (const auto& lease : renewed->leases)
      results.push_back({table_.renew(lease, stamp, work) ? op_code::ok : op_code::no_such_lease});
  } else if (const auto* end = std::get_if<end_lease_command>(&what)) {
    // Renewed after the expiry was decided: then it is none (rule 8).
    const auto* held = table_.find_lease(end->lease);
    const bool due =
        held != nullptr && (end->version == 0 || held->version == end->version || !holds(rule::expiry_names_version));
    if (due && end->version != 0)
      table_.count_expiry();
    results.push_back({due && table_.end_lease(end->lease, work, end->at_once) ? op_code::ok : op_code::no_such_lease});
  }
  return results;
}

/// The primary measures leases; what was granted or renewed by this entry starts again. It arrived within the tick that
/// is not over yet, so that tick is added.
void replica::keep_lease_times(const slot_table::changes& work) {
  if (role_ != replica_role::primary)
    return;
  for (const auto& change : work.leases) {
    if (!change.attached) {
      lease_times_.erase(change.id);
      out_.emplace_back(lease_detached_action{change.id});
    } else if (const auto* held = table_.find_lease(change.id)) {
      out_.emplace_back(lease_attached_action{{change.id, held->ttl, last_now_ + held->ttl}});
    }
  }
  for (const auto& mutation : work.mutations)
    if (const auto* put = std::get_if<put_lease>(&mutation);
        put != nullptr && table_.find_lease(put->lease.id) != nullptr)
      time_lease(put->lease.id, time_ + options_.max_tick + put->lease.ttl);
}

void replica::time_lease(lease_id id, duration deadline) {
  auto& known = lease_times_.try_emplace(id, lease_time{duration::max(), false}).first->second;
  if (known.ending || deadline < known.deadline)
    lease_dues_.add(id, deadline);
  known = {deadline, false};
}

} // namespace glocal::store
