#pragma once
// What actors of one node say to each other about the store: callers to store_client, and store_node to its shards,
// their disks and their register. Values; never sent between nodes (that is store/protocol/codec.hpp).

#include "store/api/types.hpp"
#include "store/engine/engine.hpp"
#include "store/protocol/codec.hpp"
#include "store/replication/placement.hpp"
#include "store/replication/register_generation.hpp"
#include "store/replication/replica_events.hpp"
#include "store/table/checkpoint.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace glocal::actors::store_messages {

// Caller to store_client: requests, each answered before its time is over.

struct execute {
  store::batch operations;
  std::chrono::milliseconds within{};
  /// No write is sent again that may have happened: it ends with timeout. So they are linearizable whoever else writes
  /// or erases the key; and have no order with their caller's other calls.
  bool at_most_once = false;
  /// Rows may hang on leases that this client has never heard of (lease::is_shared).
  bool shares_leases = false;
}; // → executed
struct executed {
  store::batch_reply reply;
};
/// All that an actor wants in one turn. The request is answered at once; that it was taken is all this says.
struct execute_all {
  struct call {
    std::uint64_t id = 0;
    store::batch operations;
    /// Each operation is answered when its store node has answered, instead of all of them together.
    bool in_parts = false;
  };
  caf::actor caller;
  std::vector<call> calls;
  std::chrono::milliseconds within{};
}; // → executed_all to the caller, in any parts and order
struct executed_all {
  struct answer {
    std::uint64_t call = 0;
    store::batch_reply reply;
    /// The operations that have it; none: all that had no answer before.
    std::vector<std::uint32_t> places{};
  };
  std::vector<answer> replies;
};
struct scan {
  store::table from{};
  std::string prefix, continuation;
  std::size_t limit = 0;
  std::chrono::milliseconds within{};
}; // → scanned
struct scanned {
  expected<store::scan_page, store::store_error> reply;
};
struct lease {
  store::lease_id id = 0;
  std::chrono::milliseconds ttl{};
  store::lease_action action = store::lease_action::grant;
  std::chrono::milliseconds within{};
  /// It is granted and renewed through any node's client, always with this set. A grant then takes two round trips and
  /// a renewal three, instead of one.
  bool is_shared = false;
}; // → leased
struct leased {
  store::lease_reply reply;
};

// An actor_store's to its own actor: what was asked for in this turn may go; calls may be overdue.

struct send_calls {};
struct check_calls {};

// Watches: opened and closed by the watcher, who is sent deliveries until then.

struct watch_open {
  store::watch_id id = 0;
  store::table of{};
  std::string prefix;
  /// What the watcher has seen before; empty: nothing. A slot that no longer has what followed tells it `compacted`.
  std::vector<store::slot_revision> from{};
  /// The only slot that can have such keys.
  std::optional<store::slot_id> only{};
  /// The prefix is a whole key, so its slot is that one.
  bool is_key = false;
  /// For a watcher who may go on elsewhere: events `progress`, a second apart for each slot that changes.
  bool wants_progress = false;
};
struct watch_close {
  caf::actor_id watcher = 0;
  store::watch_id id = 0;
};
/// The watcher wants a pause: after what is on its way nothing comes for store::watch_hold_time.
struct watch_hold {
  caf::actor_id watcher = 0;
  store::watch_id id = 0;
};
struct watch_delivery {
  store::watch_id id = 0;
  std::vector<store::watch_event> events;
};

// Store_node to its shards and back: of all slots at once.

/// The shard drives a replica of this slot from now on.
struct hold_slot {
  store::slot_id slot = 0;
  store::replica_options options;
  store::recovered_slot recovered;
  store::placement_event placed;
  /// Of this disk, and of the replica within it.
  std::uint64_t incarnation = 0;
};
struct slot_event {
  store::slot_id slot = 0;
  store::replica_event event;
};
/// What slots are to take, in this order.
struct shard_input {
  std::vector<slot_event> events;
};
/// What the replicas of one other node say to those of the shard; at least one message.
struct replica_input {
  std::vector<store::replica_message> messages;
};
/// What another node said to a question of this shard (store/replication/confirm_rounds.hpp).
struct confirm_answer {
  store::node_name from;
  std::uint64_t number = 0, epochs = 0;
};
/// Time passes for all of them.
struct shard_tick {
  store::timestamp now{};
}; // → caf::ok_atom
/// What clients and watchers are told.
using slot_answer =
    std::variant<store::reply_action, store::scan_reply_action, store::refuse_action, store::redirect_action,
                 store::publish_action, store::lease_attached_action, store::lease_detached_action>;
struct slot_status {
  store::slot_id slot = 0;
  /// serving: primary, and ready; current: good enough to watch; whole: primary, and all that should hold it do.
  bool serving = false, current = false, whole = false;
  /// Tables of which it has more than `few_rows`.
  store::table_set large = 0;
  static constexpr std::size_t few_rows = 1024;
  std::size_t keys = 0;

  bool operator==(const slot_status&) const = default;
};
/// What a turn of the shard led to; everything but what goes straight to the disks, the register and other nodes.
struct shard_output {
  std::vector<std::pair<store::slot_id, slot_answer>> answers;
  /// Of slots for which it is another one now.
  std::vector<slot_status> statuses;
  /// What the register says, where that is news.
  std::vector<std::pair<store::slot_id, store::register_value>> views;
  /// The cluster has these elsewhere. The shard drives them no more, and what the disk has of them may go.
  std::vector<store::slot_id> left;
  /// Why the shard's replicas are out; empty while they are not.
  std::string failure;
};

/// To a node, of a slot it is primary of: all of it at one moment, with everything acknowledged before it was asked.
/// To a shard: what it has. → slot_snapshot
struct snapshot_slot {
  store::slot_id slot = 0;
};
struct slot_snapshot {
  /// Null: the node is not the slot's primary, or can't prove it.
  std::shared_ptr<const store::checkpoint> state;
};

// Placement: placement_actor and its store_node.

/// What the cluster has decided; null: nothing yet, so that the ring holds.
struct placed {
  std::shared_ptr<const store::placement> where;
};
struct views_request {
  /// These are read again; of the others what was heard last will do.
  std::vector<store::slot_id> fresh;
}; // → views_known
/// By slot; none: not heard of since the node started. Version 0: nobody has it yet.
struct views_known {
  std::vector<std::optional<store::register_value>> views;
};

// To placement_actor, from whoever steers the cluster. Both are answered when it is decided, not when it is done.

struct drain_request {
  store::node_name node;
  bool undo = false;
  /// An embedded register leaves it, and its slots stay.
  bool register_only = false;
}; // → steered
struct rebalance_request {
  /// Says what would move, and decides nothing.
  bool dry_run = false;
}; // → steered
struct steered {
  enum class kind : std::uint8_t { done, unknown_node, too_few_nodes, unavailable };
  kind what = kind::done;
  /// For people, unless it is done.
  std::string why;
  /// Slots that have to move now.
  std::vector<store::planned_move> moves;
};

// Disks: the log and the engine behind it. Both tell a shard `disk_failed` when they can't go on.

struct load_slots {
  /// That should be here; what else the disk has is loaded too.
  std::vector<store::slot_id> slots;
}; // → loaded_slots, or an error whose text is for the operator
struct loaded_slots {
  std::map<store::slot_id, store::recovered_slot> slots;
  std::uint64_t incarnation = 0;
  /// By slot, where it is not 0: what engine::lives() says.
  std::map<store::slot_id, std::uint64_t> lives;
  std::optional<store::entered_generation> generation;
};
// A slot leaves a disk in this order, so that a loss of power between two steps leaves a replica that is whole, or one
// that nobody takes for it.
/// To the engine: who has the slot here next is another one. → std::uint64_t, what engine::end_life() says
struct end_life {
  store::slot_id slot = 0;
};
/// To the log, then to the engine: nothing of the slot is needed. → slot_erased
struct erase_slot {
  store::slot_id slot = 0;
};
struct slot_erased {};
struct log_append {
  struct record {
    store::slot_id slot = 0;
    std::uint64_t write = 0;
    store::log_index last = 0;
    /// Where it ends in `payloads`; it begins where the one before ends.
    std::size_t end = 0;
  };
  std::vector<record> records;
  bytes payloads;
}; // → log_written, when they and what the shard sent before survive a loss of power
struct log_written {
  /// And all before it, of each slot.
  std::vector<std::pair<store::slot_id, std::uint64_t>> writes;
};
/// The log up to `index` is needed no more.
struct log_release {
  store::slot_id slot = 0;
  store::log_index index = 0;
};
struct engine_apply {
  std::vector<store::slot_write> writes;
  std::size_t size_bytes = 0;
};
struct engine_stage {
  store::stage_action part;
}; // → engine_staged
struct engine_staged {
  store::slot_id slot = 0;
  store::staged_event done;
};
/// What is staged takes the place of the slot's state.
struct engine_install {
  store::slot_id slot = 0;
  std::uint64_t write = 0;
  store::log_position at;
}; // → engine_installed, when it survives a loss of power
struct engine_installed {
  store::slot_id slot = 0;
  std::uint64_t write = 0;
  store::log_position at;
};
/// To the shard, of each slot that had something applied: up to here it survives without the log.
struct engine_flushed {
  store::slot_id slot = 0;
  store::log_index index = 0;
  store::revision at = 0;
};
struct disk_failed {
  std::string why;
};

// Register.

struct register_read {
  store::slot_id slot = 0;
}; // → register_answer
struct register_answer {
  store::slot_id slot = 0;
  std::optional<store::register_value> value;
};
struct register_set {
  store::slot_id slot = 0;
  std::uint64_t expected = 0;
  store::slot_view wanted;
}; // → register_outcome
struct register_outcome {
  store::slot_id slot = 0;
  store::set_outcome what;
};
/// To the node: somebody changed it.
struct register_changed {
  store::slot_id slot = 0;
  store::register_value value;
};

// Its generations (store/replication/register_generation.hpp).

/// Node to its register, once: what the disk has.
struct generation_loaded {
  std::optional<store::entered_generation> entered;
};
/// Register to its node, and that to its engine and then its shards. An error where the disk has failed.
struct enter_generation {
  store::entered_generation entered;
  /// The disk has it already.
  bool is_saved = false;
}; // → fenced; of the engine caf::ok_atom
/// All replicas wait for a view of the generation, and this is what their disk has.
struct fenced {
  std::vector<store::slot_copy> copies;
};
/// The node to its register, when it changes: whether its disk has failed or stands still.
struct disk_health {
  bool is_faulty = false;
};
/// To the node, for its register: if that is embedded at `node`, it goes to another one that is not drained.
struct vacate_register {
  store::node_name node;
  store::copy_list drained;
  /// Of some slot, whatever the cluster file wants: the other copies may still be under way.
  bool has_only_copy = false;
}; // → vacated
struct vacated {
  bool has_moved = false;
  /// For people: why it is still there.
  std::string refusal{};
};

/// An actor's message to itself: do this later.
struct run {
  std::function<void()> what;
};

} // namespace glocal::actors::store_messages

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::execute)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::executed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::execute_all)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::executed_all)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::send_calls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::check_calls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::scan)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::scanned)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::lease)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::leased)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::watch_open)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::watch_close)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::watch_hold)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::watch_delivery)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::hold_slot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::shard_input)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::replica_input)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::confirm_answer)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::shard_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::shard_output)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::snapshot_slot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::slot_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::placed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::views_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::views_known)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::drain_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::rebalance_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::steered)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::load_slots)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::loaded_slots)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::log_append)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::log_written)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::log_release)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_apply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_stage)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_staged)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_install)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_installed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::end_life)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::erase_slot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::slot_erased)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::engine_flushed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::disk_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::register_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::register_answer)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::register_set)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::register_outcome)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::register_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::generation_loaded)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::enter_generation)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::fenced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::vacate_register)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::vacated)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::disk_health)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_messages::run)
