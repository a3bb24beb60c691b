#pragma once
// One of several replicas of one slot as a pure step function: events in, actions out. No clock, thread, disk, socket
// or random source in it; of the disk it only reads rows that it gave away itself (slot_table::trim). Primary-backup
// with the configuration in an external register, in the shape of PacificA (Lin et al., MSR-TR-2008-25) and of Kafka's
// in-sync replicas; the rules that keep it safe are those of rules.hpp.
//
// Invariants:
// - A write is acknowledged when every member of the view has it durable, and of both views while a change of view is
//   under way or its outcome unknown.
// - Only committed operations are applied, published or read; every replica applies the same ones in the same order, so
//   revisions survive a change of primary.
// - Time comes from ticks alone, and each lets at most max_tick pass; it decides when to act, never what is true.
// - A bug (a committed entry would be lost) throws std::logic_error; a row that was left to the engine and can't be
//   read there throws rows_lost. Whoever drives it takes it out then, as with disk_failed_event.
//
// Files: replica.cpp (step, time, register), replica_primary.cpp, replica_catch_up.cpp, replica_backup.cpp,
// replica_clients.cpp.

#include "store/core/due_heap.hpp"
#include "store/core/few.hpp"
#include "store/replication/catch_up_turns.hpp"
#include "store/replication/confirm_rounds.hpp"
#include "store/replication/replica_events.hpp"
#include "store/replication/replica_log.hpp"
#include "store/table/incoming_snapshot.hpp"
#include "store/table/slot_table.hpp"

#include <map>
#include <memory>

namespace glocal::store {

enum class replica_role : std::uint8_t {
  waiting,  ///< has not read the register since it started, or since that was replaced: says nothing to anybody
  follower, ///< backup or learner
  primary,
  failed, ///< its disk refused a write; only a restart helps
};

class replica {
public:
  /// @param epochs, turns of the node, which all its replicas share.
  replica(slot_id slot, member self, const replica_options& options, recovered_slot recovered,
          std::shared_ptr<epoch_count> epochs, std::shared_ptr<catch_up_turns> turns);

  /// Takes an event; what follows from it and others comes with the next settle(), as one message to each replica and
  /// one write to the disk.
  void take(replica_event& event);
  void take(replica_message& message);
  /// Lets time pass, as a tick_event does. False when it gave the replica nothing to do, and there is nothing to
  /// settle: so a quiet one costs a few nanoseconds a tick.
  bool tick(timestamp now);
  /// The connection with a node broke, so its process is probably gone: what it is primary or member of need not wait
  /// as long as for one that is merely silent. A wrong guess costs a change of view, never more (rule 9).
  void suspect(const node_name& node);
  /// Something came from the store of that node, of whatever slot: it is there. So slots that are at rest need no
  /// heartbeats of their own but one each options.refresh, without which this counts no longer: a node may be well and
  /// lead this slot no more. REQUIRES: a node whose replicas are out says nothing.
  /// @param portion bytes of a message that the way there takes without a wait; by such its learners catch up.
  void hear(const node_name& node, std::size_t portion = ~std::size_t{0});
  /// What a node answered to the question that a confirm_action with this `confirm` made.
  void vouch(const node_name& node, std::uint64_t epochs, std::uint64_t confirm);
  /// Appends to `out` what is to be done now.
  void settle(std::vector<replica_action>& out);
  /// Both for one event.
  [[nodiscard]] std::vector<replica_action> step(replica_event event);

  [[nodiscard]] replica_role role() const noexcept { return role_; }
  /// Primary, and its no-op has committed.
  [[nodiscard]] bool serving() const noexcept;
  /// What it has applied is, but for a moment, what is committed: good enough to watch.
  [[nodiscard]] bool is_current() const noexcept;
  [[nodiscard]] std::size_t subscription_count() const noexcept { return watches_.subscription_count(); }
  [[nodiscard]] const member& self() const noexcept { return self_; }
  [[nodiscard]] epoch_number epoch() const noexcept { return epoch_; }
  [[nodiscard]] const std::optional<register_value>& known_view() const noexcept { return view_; }
  [[nodiscard]] log_index commit_index() const noexcept { return commit_; }
  [[nodiscard]] log_index durable_index() const noexcept { return durable_; }
  [[nodiscard]] const replica_log& log() const noexcept { return log_; }
  [[nodiscard]] const slot_table& table() const noexcept { return table_; }
  [[nodiscard]] log_position applied() const noexcept { return applied_; }
  /// A primary's view of who has its log: members, and who is about to become one.
  struct follower_progress {
    member who;
    /// Of the log, not yet known to be on its disk.
    log_index missing = 0;
  };
  [[nodiscard]] std::vector<follower_progress> followers() const;
  /// For the engine, behind the changes of all apply_actions so far. REQUIRES: nothing was taken since settle().
  void add_tallies(std::vector<mutation>& out) { table_.add_tallies(out); }
  /// Lets go of rows that the engine has, towards `keep` bytes in memory; for each tick (slot_table::trim).
  void trim(std::size_t keep);
  // See slot_table. They change where rows are, and nothing that the replica answers.
  [[nodiscard]] bool fetch_cached(glocal::store::table in, std::string_view key) {
    return table_.fetch_cached(in, key);
  }
  void take_back(const cold_source& from, glocal::store::table in, std::string_view key, shared_entry found) {
    table_.take_back(from, in, key, std::move(found));
  }
  /// For each tick. Cold rows that have lapsed are erased only as what is read of it comes back.
  [[nodiscard]] std::optional<link_order> links_wanted() const { return table_.links_wanted(options_.swept_rows); }
  void take_back(link_page page) { table_.take_back(std::move(page)); }
  /// Of rows, with those of a snapshot that is coming in.
  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return table_.memory_bytes() + (incoming_ ? incoming_->state.memory_bytes() : 0);
  }
  /// The committed state. Cost: O(rows in memory).
  [[nodiscard]] checkpoint committed() const;

private:
  using actions = std::vector<replica_action>;
  using duration = std::chrono::milliseconds;

  struct transfer {
    std::uint64_t number = 0;
    std::shared_ptr<const checkpoint> state;
    /// The most bytes of each part so far: a part must be the same whenever it is read.
    std::vector<std::size_t> portions{};
    /// The part that is under way, or is waited for; and the last one that was ordered to be read ahead.
    std::uint32_t part = 0, ordered = 0;
    checkpoint_part::place begin{};
    /// That part and the one after it, as far as they are read.
    std::optional<checkpoint_part> current{}, next{};
    /// When that part was sent first, if it was, and last; and how long after that it is taken for lost.
    std::optional<duration> began{};
    duration sent{}, patience{};
  };
  /// Of a learner that lacks more than a few entries.
  struct lag {
    /// Null while it waits for one.
    catch_up_turns::turn turn;
    std::optional<transfer> snapshot;
    /// What it has when its round is over.
    log_index goal = 0;
    /// Entries that it lacked when the round began; not known of the first.
    log_index lacked = ~log_index{0};
    duration round_began{};
    /// Grows with each round that gains little on the writes: it has to win in the end, and they wait for the link.
    std::size_t least_portion = 0;
  };
  struct peer {
    log_index next = 0, match = 0;
    std::uint64_t confirmed = 0;
    /// Its node's, when it last answered; 0: it has not yet.
    std::uint64_t epochs = 0;
    duration heard{}, sent{}, progressed{};
    /// When this very slot last heard of it; its node may have been heard since.
    duration answered{};
    /// The commit index it was last told.
    log_index told = 0;
    /// One message at a time, until it is known where its log meets ours.
    bool probing = true;
    /// What it has watchers of: they hear of a change when it hears that it has committed.
    table_set watched = 0;
    /// What has changed by commits that it was not told of.
    table_set untold = 0;
    /// Its node says it is another incarnation now.
    bool replaced = false;
    /// A learner that nearly has all: until the next tick nothing commits without it.
    bool is_awaited = false;
    std::unique_ptr<lag> behind;
    /// See hear(); small until that is called.
    std::size_t portion = std::size_t{16} << 10;
  };
  struct change {
    std::uint64_t expected = 0;
    slot_view wanted;
  };
  struct pending_write {
    log_index index = 0;
    request_id request = 0;
  };
  /// Of a watcher that has seen more than this primary has.
  struct rewinding {
    subscription_id subscription = 0;
  };
  using read = std::variant<batch_event, scan_event, rewinding>;
  struct waiting_read {
    /// The first round that begins after it came.
    std::uint64_t confirm = 0;
    read what;
  };
  struct lease_time {
    duration deadline{};
    bool ending = false;
  };
  struct reception {
    std::uint64_t transfer = 0;
    incoming_snapshot state;
    /// The engine has the parts before it; this one is on its way there unless `stage` is 0.
    std::uint32_t next = 0;
    std::uint64_t stage = 0;
    duration heard{};
  };

  // replica.cpp
  void on(tick_event& event) { tick(event.now); }
  void on(written_event& event);
  void on(flushed_event& event);
  void on(disk_failed_event& event);
  void on(register_read_event& event);
  void on(register_set_event& event);
  void on(register_changed_event& event);
  void on(register_replaced_event&);
  void on(placement_event& event);
  void on(slow_disks_event& event) { slow_disks_ = std::move(event.nodes); }
  void on(replica_message& message);
  [[nodiscard]] duration next_due() const;
  void see(const register_value& value);
  [[nodiscard]] bool is_own_change(const register_value& value) const;
  void learn(const register_value& value);
  void enter_epoch(epoch_number epoch, const member& leader);
  void step_down();
  void read_register();
  void propose_view(slot_view wanted);
  void persist(entry_ref entry);
  void flush_writes();
  template <class Body>
  void send_to(const member& to, Body&& body) {
    out_.emplace_back(send_action{{slot_, self_, to, epoch_, std::forward<Body>(body)}});
  }

  // replica_primary.cpp
  void become_primary();
  void refresh_peers();
  log_index propose(const command& what);
  void tick_primary();
  void tick_leases();
  void consider_change();
  /// Its own disk has made no progress for as long as a member is given.
  [[nodiscard]] bool is_stalled() const noexcept { return !writes_.empty() && since(wrote_) >= options_.drop_after; }
  [[nodiscard]] std::vector<member> members_ahead() const;
  void resign(const std::vector<member>& able);
  [[nodiscard]] bool has_slow_disk(const member& who) const;
  [[nodiscard]] std::vector<member> stand_ins() const;
  void excuse_members();
  void drop_members(slot_view& wanted) const;
  [[nodiscard]] bool should_hold(const node_name& node) const;
  [[nodiscard]] bool is_in_place() const;
  /// How long it may go without a message: long when it has everything, and knows it; what has committed since the last
  /// one is told soon. Not with the very next tick: that may come a moment after a message, and a moment before the
  /// next.
  [[nodiscard]] duration pause_of(const peer& to) const noexcept {
    if (to.told != commit_)
      return options_.heartbeat / 2;
    return to.match == log_.last().index && !to.probing ? options_.refresh : options_.heartbeat;
  }
  [[nodiscard]] duration trust() const noexcept { return options_.refresh + options_.take_over_after; }
  void hear_of(peer& known) noexcept { known.heard = known.answered = time_; }
  void hear_of_leader() noexcept { heard_ = led_ = time_; }
  [[nodiscard]] duration primary_due() const;
  void leave_placement(slot_view& wanted);
  void consider_hand_over();
  void hand_over();
  void replicate(const member& who, peer& to, bool force);
  /// Else what has committed is told with the next entry, or by a tick: up to 100 ms later.
  [[nodiscard]] bool is_told_at_once(const peer& to) const noexcept {
    return (to.watched & to.untold) != 0 && !to.probing && !to.behind;
  }
  void send_entries(const member& who, peer& to, entry_list entries);
  void go_back(const member& who, peer& to, log_index next);
  void handle(const member& from, append_reply& reply);
  void advance_commit();
  /// The least `of` all who must have an entry before it commits, and confirm a read. @param own this one's.
  [[nodiscard]] std::uint64_t least_of_voters(std::uint64_t peer::* of, std::uint64_t own) const;
  [[nodiscard]] bool is_voter(const member& who) const noexcept {
    return view_->view.has(who) || (change_ && change_->wanted.has(who));
  }

  // replica_catch_up.cpp
  void handle(const member& from, join_message&);
  void retain_log();
  void catch_up(const member& who, peer& to, bool force);
  void note_progress(peer& of);
  [[nodiscard]] part_order order_of(peer& to, std::uint32_t part, const checkpoint_part::place& from) const;
  [[nodiscard]] std::size_t portion_of(const peer& to) const noexcept {
    return std::min(std::max(to.portion, to.behind ? to.behind->least_portion : 0), options_.message_bytes);
  }
  /// Whether one portion of so many entries at most, from `next` on, has all that is committed.
  [[nodiscard]] bool is_near(const peer& of, log_index next, std::size_t entries) const;
  void repeat_snapshot(const member& who, peer& to);
  void send_snapshot(const member& who, peer& to);
  void on(part_read_event& event);
  void handle(const member& from, snapshot_reply& reply);
  bool add_learner(slot_view& wanted, bool spares_slow_disks);

  // replica_backup.cpp
  void tick_follower();
  void take_over();
  [[nodiscard]] bool is_ahead_of_primary(const append_message& message) const;
  void handle(const member& from, append_message& message);
  void handle(const member& from, snapshot_message& message);
  void handle(const member& from, take_over_message&);
  [[nodiscard]] bool is_asked_to_take_over() const noexcept {
    return asked_to_take_over_ && since(*asked_to_take_over_) < options_.take_over_after;
  }
  void handle(const member&, stale_reply&) {}
  void acknowledge(bool rejected, log_index hint);
  void on(staged_event& event);
  bool has_snapshot_already(log_position at);
  void install(slot_image state);

  // replica_clients.cpp
  void on(batch_event& event);
  void on(scan_event& event);
  void on(subscribe_event& event);
  void on(unsubscribe_event& event);
  void on(renew_leases_event& event);
  void on(revoke_lease_event& event);
  [[nodiscard]] bool has_committed_state() const noexcept;
  bool may_write(request_id request, bool steers = false);
  void wait_for(log_index index, request_id request) { pending_.push_back({index, request}); }
  bool answer_write_once(const batch_event& event);
  void queue_read(read waiting, request_id request);
  void await_confirmation(read waiting);
  void rewind(subscription_id id);
  void start_confirmation();
  void check_confirmation();
  void repeat_confirmation();
  void answer(const read& confirmed);
  void refuse(request_id request, store_error why) { out_.emplace_back(refuse_action{request, why}); }
  void apply_committed();
  [[nodiscard]] log_index send_for_rows() const noexcept;
  std::vector<row_result> apply(const log_entry& entry, slot_table::changes& work, bool is_told);
  void keep_lease_times(const slot_table::changes& work);
  void time_lease(lease_id id, duration deadline);

  [[nodiscard]] duration since(duration then) const noexcept { return time_ - then; }
  [[nodiscard]] bool is_member() const noexcept { return is_member_; }
  [[nodiscard]] std::size_t min_isr() const noexcept { return placement_.is_single ? 1 : options_.min_isr; }
  [[nodiscard]] bool below_min_isr() const noexcept { return view_->view.members.size() < min_isr(); }

  const slot_id slot_;
  const member self_;
  /// Outlives peers_, who have some of them.
  const std::shared_ptr<catch_up_turns> turns_;

  // What ticks and messages look at comes first, and together: of a node with hundreds of slots most have left the
  // cache when their turn comes.

  replica_role role_ = replica_role::waiting;
  bool ticked_ = false, reading_ = false, setting_ = false;
  /// The view has this one as a member.
  bool is_member_ = false;
  /// Somebody has more of the log than when it was last looked at what has committed.
  bool acknowledged_ = false;
  /// More is durable than the primary was told.
  bool owes_answer_ = false;
  /// Our own time: the sum of what ticks let pass.
  duration time_{};
  /// Until then no tick has anything to do, unless something happens first.
  duration due_{};
  timestamp last_now_{};
  /// As follower: of its primary's node, and of the primary itself.
  duration heard_{}, led_{};
  epoch_number epoch_ = 0;
  // `checked_`: equal to the log of the primary of epoch_ up to here.
  log_index durable_, commit_, checked_;
  log_index noop_ = 0;
  log_position applied_;
  /// Where its log ended when it found that it is a member: all that was committed then is before.
  log_position member_from_;
  few_map<member, peer> peers_;
  replica_log log_;
  std::uint64_t next_write_ = 1;
  struct write_under_way {
    std::uint64_t write = 0;
    log_index last = 0;
  };
  few_queue<write_under_way> writes_;
  /// When the disk last finished one of them, or had none to do.
  duration wrote_{};
  entry_list unwritten_;
  std::optional<log_index> truncate_;
  few_queue<pending_write> pending_;
  actions out_;
  std::uint64_t confirm_echo_ = 0;
  few_queue<waiting_read> reads_;
  /// Grows as long as this lives, whatever the epoch: a late answer confirms no later read.
  std::uint64_t confirm_ = 0;
  /// To whom its place goes. Until that has happened, or was in vain, it takes no writes: none is then under way when
  /// the epoch ends, and no client is left to wonder.
  struct succession {
    member to;
    duration since{};
    std::optional<duration> asked;
  };
  std::optional<succession> succession_;

  // What the register says, as far as we know; the epoch may be ahead of it.
  std::optional<register_value> view_;
  std::optional<member> leader_;
  std::optional<change> change_;
  placement_event placement_{{}, false, false};
  std::vector<node_name> slow_disks_;

  const replica_options options_;
  const std::shared_ptr<epoch_count> epochs_;
  slot_table table_;
  /// The engine has all changes up to here.
  revision flushed_;
  watch_hub watches_;
  duration read_at_{}, set_at_{};

  // As follower.
  duration joined_{};
  /// When the primary last asked it to take its place.
  std::optional<duration> asked_to_take_over_;
  /// Since the start, it has been primary or agreed with one.
  bool has_been_checked_ = false;
  /// It is primary since its start, with nobody to compare with; and the revision from which it has gone on so.
  bool begins_alone_ = false;
  revision began_at_ = 0;
  /// The epoch whose primary lacks what we have; 0: none.
  epoch_number contested_ = 0;
  std::unique_ptr<reception> incoming_;
  std::uint64_t stages_ = 0;

  // As primary.
  /// When its round began.
  duration confirms_since_{};
  std::map<lease_id, lease_time> lease_times_;
  due_heap<lease_id, duration> lease_dues_;
  std::uint64_t transfers_ = 0;
  /// The last entry that erases lapsed rows.
  log_index sweep_ = 0;
  /// When it became primary, or passing its place on was last in vain: for a while it keeps it, so that nodes that have
  /// not all heard of a placement yet do not play it to and fro.
  duration keeps_since_{};
};

} // namespace glocal::store
