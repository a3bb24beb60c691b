#pragma once
// What a node says of itself: its status, its switch's counters, its share of the store, its events and its log level.

#include "actors/edge/shared/edge_states.hpp"
#include "actors/store/shared/store_states.hpp"
#include "node/answers/route.hpp"

#include <array>

namespace glocal::api {

enum class up_or_down : std::uint8_t { down, up };
constexpr std::array<std::string_view, 2> words_of(up_or_down) {
  return {"down", "up"};
}

struct peer_status {
  std::string node{};
  up_or_down state = up_or_down::down;
  /// Why its connection last ended.
  std::string reason{};
  /// Phi accrual, as runtime/transport/suspicion.hpp counts it.
  double suspicion = 0;
  /// Empty: none.
  std::string encryption{};
  std::uint64_t queued_bytes = 0, under_way_bytes = 0;

  [[nodiscard]] bool is_up() const { return state == up_or_down::up; }
  /// Whether the node misses its heartbeats. Nodes say so to those who subscribe from the same level on.
  [[nodiscard]] bool is_suspected() const { return suspicion >= 8; }
};

struct port_status {
  std::string name{}, kind{};
  std::uint64_t rx_packets = 0, rx_bytes = 0, tx_packets = 0, tx_bytes = 0;
  /// Nothing for a port that is on no card or switch.
  std::optional<up_or_down> link{};
};

struct openflow_switch_status {
  std::string session{};
  bool connected = false, overlay = false;
  /// In hexadecimal.
  std::string datapath_id{};
  std::uint64_t waiting = 0, sessions = 0, changes = 0;
};

struct offload_status {
  bool on = false, whole_frames = false;
  std::uint64_t entries = 0, packets = 0;
  /// Why it is off, or does less than it could.
  std::string problem{};
  /// Nothing: the offload is the kernel's.
  std::optional<openflow_switch_status> switch_{};
  static constexpr fields::key json_keys[]{{"problem", fields::shown::if_set}};
};

struct switch_counters {
  std::uint64_t flows = 0, flows_dormant = 0, flows_installed = 0, flows_restored = 0, flows_forgotten = 0,
                packet_ins = 0, icmp_errors_sent = 0, exact_hits = 0, exact_misses = 0, classifier_lookups = 0;
  offload_status offload{};
  std::uint64_t held = 0, held_peak = 0;
  /// By reason; only those that have occurred.
  std::map<std::string, std::uint64_t> drops{};
  std::vector<port_status> ports{};
  double setup_p50_us = 0, setup_p99_us = 0, first_packet_p50_us = 0, first_packet_p99_us = 0;
};
struct node_counters {
  /// Nothing on a node that is no edge.
  std::optional<switch_counters> of_switch{};
  static constexpr fields::key json_keys[]{{"of_switch", fields::shown::inlined}};
};

struct cache_status {
  bool on_demand = false;
  /// The store node that it pulls from; else empty.
  std::string resolver{};
  std::uint64_t entries = 0, bytes = 0, hits = 0, misses = 0, evictions = 0;
};

struct hosted_instance_status {
  std::string name{}, class_{};
  bool healthy = false;
  std::string problem{};
  std::uint64_t flows = 0, packets = 0, paths_without_tag = 0;
  actors::conntrack_use conntrack{};
  static constexpr fields::key json_keys[]{{"conntrack", fields::shown::inlined}};
};

struct edge_role_status {
  bool ready = false;
  switch_counters counters{};
  std::uint64_t flow_capacity = 0, missing_ports = 0, paths_resolved = 0, flows_looked_up = 0;
  std::vector<std::string> services{}, lost_services{}, services_refusing{}, services_without_instances{};
  std::optional<cache_status> cache{};
  actors::set_problems sets{};
  actors::locator_standing standing{};
  actors::nat_group_counts nats{};
  actors::way_problems ways{};
  /// Flows, summed over the services.
  std::uint64_t decided = 0, adopted = 0, cached = 0, refused = 0;
  std::vector<hosted_instance_status> instances{};
  /// The reasons for which it keeps dropping traffic that it should serve.
  std::vector<std::string> lasting_drops{};
  /// Other edges that have announced a reload, and may not be back.
  std::vector<std::string> reloading_edges{};
  static constexpr fields::key json_keys[]{
      {"lasting_drops", fields::shown::if_set}, {"reloading_edges", fields::shown::if_set},
      {"counters", fields::shown::inlined},     {"sets", fields::shown::inlined},
      {"standing", fields::shown::inlined},     {"nats", fields::shown::inlined},
      {"ways", fields::shown::inlined}};
};

/// Where fail-overs of the store are decided.
struct register_place {
  /// In one store node, whose loss stops them.
  bool is_embedded = false;
  /// That node; else words for people.
  std::string where{};
};

} // namespace glocal::api

template <>
struct glocal::fields::spelling<glocal::api::register_place> {
  static constexpr std::string_view embedded = "embedded at ";

  static std::string write(const api::register_place& place) {
    return std::string{place.is_embedded ? embedded : ""} + place.where;
  }
  static std::optional<api::register_place> read(std::string_view text) {
    const bool is_embedded = text.starts_with(embedded);
    return api::register_place{is_embedded, std::string{text.substr(is_embedded ? embedded.size() : 0)}};
  }
};

namespace glocal::api {

struct register_status {
  register_place what{};
  bool answers = false;
  /// Of a managed etcd: its nodes, and whether the member at this node serves.
  std::vector<std::string> members{};
  std::optional<bool> member_serves{};
  /// Of an etcd that has the whole store.
  std::optional<bool> full{};
  static constexpr fields::key json_keys[]{{"members", fields::shown::if_set}};
};

struct store_share {
  /// Of which this node is the primary, and their keys.
  std::uint64_t slots = 0, copies = 0, keys = 0, watchers = 0;
  actors::store_operation_counts operations{};
};

struct store_role_status {
  bool ready = false;
  /// "etcd" where the whole store is there; the node has no share then.
  std::optional<std::string> backend{};
  std::optional<store_share> share{};
  register_status register_{};
  static constexpr fields::key json_keys[]{{"share", fields::shown::inlined}};
};

enum class mano_duty : std::uint8_t { standby, active, at_work };
constexpr std::array<std::string_view, 3> words_of(mano_duty) {
  return {"standby", "active", "active, at work"};
}

struct mano_role_status {
  bool ready = false;
  mano_duty state = mano_duty::standby;
  /// The node whose MANO is active.
  std::string active{};
  std::uint64_t services = 0;
  /// "3 of 4" that run.
  std::string instances{};
  /// By instance: its phase, and what holds it up.
  std::map<std::string, std::string> problems{};
  std::vector<std::string> starting{}, outdated{};
  /// Why the cluster secret is not replaced, although that is due.
  std::string rotation_problem{};
  static constexpr fields::key json_keys[]{{"rotation_problem", fields::shown::if_set}};

  [[nodiscard]] bool is_active() const { return state != mano_duty::standby; }
};

struct lisp_role_status {
  bool ready = false;
  std::uint64_t mappings = 0, subscriptions = 0, map_requests = 0, map_registers = 0;
};

struct stalled_actor {
  std::string name{};
  std::int64_t for_s = 0;
};

/// Open RADIUS sessions whose rate is not understood, or out of range.
struct radius_rate_problems {
  std::uint64_t sessions = 0;
  /// A few of them, for people.
  std::vector<std::string> examples{};
};

/// RADIUS requests that the store has not taken.
struct radius_backlog {
  /// Those that wait on the node's disk, and the age of the oldest.
  std::uint64_t requests = 0, age_s = 0;
  /// For people; empty if that has not failed. While both do, gateways get no answer.
  std::string store_problem{}, disk_problem{};
  /// They do not know which addresses have a new holder.
  std::vector<std::string> untold_edges{};
};

struct node_status {
  std::string node{};
  bool ready = false;
  std::vector<std::string> roles{};
  std::int64_t pid = 0;
  double uptime_s = 0;
  std::string version{};
  std::vector<peer_status> peers{};
  std::vector<stalled_actor> stalled{};
  /// Threads that are no actors, and make no progress. Nothing if there is none.
  std::optional<std::vector<stalled_actor>> stuck_threads{};
  /// By the peers whose clocks differ by over a minute: how far this node's is ahead. Nothing if there is none.
  std::optional<std::map<std::string, std::int64_t>> clock_ahead_s{};
  /// Where they are kept, until the operator removes them. Nothing if there is none.
  std::optional<std::vector<std::string>> damaged_files{};
  /// At a MANO node: what the version of a node keeps from working. Nothing if there is none.
  std::optional<std::vector<std::string>> version_problems{};
  std::optional<radius_rate_problems> unusable_rates{};
  /// Nothing while none waits, and the disk has not failed.
  std::optional<radius_backlog> accounting_backlog{};
  std::optional<edge_role_status> edge{};
  std::optional<store_role_status> store{};
  std::optional<mano_role_status> mano{};
  std::optional<lisp_role_status> lisp{};
};

/// What an actor tells is missing while that does not run.
struct store_node_report {
  std::string node{}, failure_domain{};
  std::uint64_t slot_count = 0;
  /// Where the whole store is, if that is on etcd; whether that answers, and whether its quota is used up.
  std::optional<std::string> etcd{};
  std::optional<bool> answers{}, full{};
  std::optional<std::uint64_t> copies{}, watchers{}, leases{};
  /// "ok", "slow", or how it has failed.
  std::optional<std::string> disk{};
  /// What keeps the register from saying who holds slots, and whether a new etcd is being started for it.
  std::optional<std::string> register_fault{};
  std::optional<bool> register_moves{};
  std::optional<std::uint64_t> log_bytes{}, log_segments{}, log_sync_p99_us{}, engine_waiting_bytes{},
      engine_unflushed_bytes{};
  std::optional<actors::placement_report> placement{};
  std::vector<actors::replica_report> slots{};
};

/// How the text of each change of the catalogue begins: such an event has no kind or subject of its own.
inline constexpr std::string_view catalogue_event_prefix = "catalogue change";

/// As node_event of base/events.hpp.
struct told_event {
  std::int64_t time_us = 0;
  std::string kind{};
  bool problem = false;
  std::string text{}, subject{};
};
struct told_event_list {
  std::vector<told_event> events{};
};

/// What several nodes say alike, or an incident, as `glocal events` and the console show it.
struct timeline_entry {
  std::int64_t time_us = 0;
  std::string kind{};
  bool problem = false;
  std::string text{};
  std::vector<std::string> nodes{};
  std::size_t count = 0;
  /// Only of an incident: the time of its last event, what has not come back, and its own entries.
  std::optional<std::int64_t> until_us{};
  std::optional<std::vector<std::string>> away{};
  std::vector<timeline_entry> events{};
  static constexpr fields::key json_keys[]{{"events", fields::shown::if_set}};
};
struct timeline_entry_list {
  std::vector<timeline_entry> events{};
};

struct log_request {
  std::string level{};
};
struct log_setting {
  std::string level{};
  std::vector<std::string> levels{};
  /// After a change.
  std::optional<std::string> former{};
};

inline constexpr struct {
  route<node_status> status{{method::get, "status", "", "The node's roles, readiness, peers and each role's state."}};
  route<node_counters> counters{{method::get, "counters", "", "At an edge: the switch's counters."}};
  route<store_node_report> store{
      {method::get, "store/status", "", "At a store node: its slots, log, engine and `placement`."}};
  route<told_event_list> events{
      {method::get, "events", "", "This node's [events](console.md#events). `subject` is what has gone or is back."}};
  route<told_event> watch_events{
      {method::get, "events/watch", "", "This node's events and all later ones, as server-sent events."}};
  route<log_setting> log{{method::get, "log", "", "The log level."}};
  route<log_setting> change_log{{method::post, "log", "`level`", "Changes the log level."}};
} status_routes;

} // namespace glocal::api
