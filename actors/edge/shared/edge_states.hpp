#pragma once
// What an edge's actors report to status and metrics (runtime/actor/declared_state.hpp). The inlined parts are in
// GET /api/v1/status as they are.

#include "actors/edge/shared/conntrack_use.hpp"
#include "actors/edge/shared/unusable_cause.hpp"

namespace glocal::actors {

/// The edges that bypass has no direct way to: it loses packets of any size, or only large ones.
struct way_problems {
  std::vector<std::string> broken_ways{}, narrow_ways{};
};
struct switch_agent_state {
  static constexpr const char* kind = "switch agent";
  bool ready = false;
  std::uint64_t missing_ports = 0, packet_ins = 0, path_misses = 0, paths_resolved = 0, paths_programmed = 0,
                paths_forgotten = 0, flows_looked_up = 0, flows_found = 0, inbound_flows = 0, shortcuts = 0,
                unclaimed = 0, commands = 0, commands_dropped = 0, commands_waiting = 0, services = 0, mappings = 0,
                mapping_hits = 0, mapping_misses = 0, mappings_pulled = 0, mappings_evicted = 0, instances_here = 0;
  /// By instance: how many paths have waited for a tag there for seconds.
  std::map<std::string, std::uint64_t> paths_without_tag{};
  way_problems ways{};
  static constexpr fields::key json_keys[]{{"ways", fields::shown::inlined}};
};

struct secret_keeper_state {
  static constexpr const char* kind = "secret keeper";
  bool ready = false;
  std::uint64_t step = 0;
};

struct edge_controller_state {
  static constexpr const char* kind = "edge controller";
  bool ready = false, lease_held = false;
  std::uint64_t leases_lost = 0, catalogue = 0;
  std::vector<std::string> services{};
  std::uint64_t modules = 0;
  bool modules_on_demand = false;
  std::vector<std::string> lost_services{};
  std::uint64_t services_presumed = 0, mappings = 0;
};

struct locator_standing {
  bool draining = false, cut_off = false;
  std::vector<unusable_cause> unusable{};
  std::vector<std::string> silent_edges{};
  /// The switch lacks its rules or routes.
  bool starting = false;
  static constexpr fields::key json_keys[]{{"starting", fields::shown::if_set}};
};
struct locator_keeper_state {
  static constexpr const char* kind = "locator keeper";
  bool ready = false;
  std::uint64_t locators = 0;
  locator_standing standing{};
  static constexpr fields::key json_keys[]{{"standing", fields::shown::inlined}};
};

struct path_keeper_state {
  static constexpr const char* kind = "path keeper";
  std::uint64_t paths = 0, changing = 0, repaired = 0, balanced = 0, adopted = 0, failures = 0, given_up = 0,
                malformed_digests = 0;
  std::vector<std::string> reloading_edges{};
  static constexpr fields::key json_keys[]{{"reloading_edges", fields::shown::if_set}};
};

struct service_module_state {
  static constexpr const char* kind = "service module";
  std::string service{};
  bool removed = false, ready = false, has_instances = false, refuses = false;
  std::uint64_t packet_ins = 0, cached = 0, decided = 0, adopted = 0, ended = 0, no_candidate = 0,
                malformed_digests = 0, store_failures = 0, no_mano = 0, script_failures = 0, provisional = 0,
                yielded = 0, unpublished = 0, unerased = 0, paths_made = 0, paths_known = 0, flows_remembered = 0,
                publish_p50_ns = 0, publish_p99_ns = 0;
};

struct vnf_monitor_state {
  static constexpr const char* kind = "vnf monitor";
  std::string instance{}, class_{};
  bool healthy = false, resting = false;
  std::uint64_t flows = 0, packets = 0, bytes = 0;
  double rate_pps = 0, cpu = 0;
  std::uint64_t memory_bytes = 0, checks_sent = 0, checks_answered = 0, round_trip_us = 0;
  bool published = false;
  /// While it is down.
  std::optional<std::string> problem{};
  conntrack_use conntrack{};
  static constexpr fields::key json_keys[]{{"conntrack", fields::shown::inlined}};
};

struct translation_keeper_state {
  static constexpr const char* kind = "translation keeper";
  std::uint64_t translations = 0, unwritten = 0, lost_conntrack_events = 0;
};

/// By class: the groups of its pool, and those that instances at this edge serve.
struct nat_group_counts {
  std::map<std::string, std::uint64_t> nat_groups{}, nat_groups_served{};
};
struct session_keeper_state {
  static constexpr const char* kind = "session keeper";
  std::uint64_t instances = 0, sessions = 0, waiting = 0, reserved = 0, bypass_grants = 0;
  nat_group_counts nats{};
  std::uint64_t restored = 0, lost = 0, store_failures = 0;
  static constexpr fields::key json_keys[]{{"nats", fields::shown::inlined}};
};

struct flow_exporter_state {
  static constexpr const char* kind = "flow exporter";
  /// Records, by collector.
  std::map<std::string, std::uint64_t> sent{}, lost{};
};

struct set_problems {
  /// Sets that the store has lost, and those that services name and that do not exist.
  std::vector<std::string> lost_sets{}, missing_sets{};
  /// This edge, if it has more subscribers than meters.
  std::vector<std::string> out_of_meters{};
  /// The sets whose latest changes this edge can't take, and why.
  std::map<std::string, std::string> failing_sets{};
  static constexpr fields::key json_keys[]{{"failing_sets", fields::shown::if_set}};
};
struct set_watcher_state {
  static constexpr const char* kind = "set watcher";
  std::uint64_t sets = 0, room_bytes = 0;
  set_problems problems{};
  static constexpr fields::key json_keys[]{{"problems", fields::shown::inlined}};
};

struct subscriber_tracker_state {
  static constexpr const char* kind = "subscriber tracker";
  /// By set, the prefixes that its names hold.
  std::map<std::string, std::uint64_t> prefixes_of_names{};
  std::uint64_t subscribers = 0;
  /// Some have got no meter.
  bool has_too_many = false;
  /// For people, by set: why its names are not in force.
  std::map<std::string, std::string> failing_sets{};
  static constexpr fields::key json_keys[]{{"failing_sets", fields::shown::if_set}};
};

} // namespace glocal::actors
