#pragma once
// What a node says about itself: the answers to GET /api/v1/status, /actors, /counters and /deadletters.
//
// Everything comes from what the actors and the lcore already count (runtime/actor/observatory.hpp,
// dataplane/southbound/counters.hpp): nothing is computed twice, and asking costs the packet path nothing.
// Threading: any thread.

#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/path_accounts.hpp"
#include "actors/edge/shared/talkers.hpp"
#include "actors/state/store_cache_state.hpp"
#include "actors/store/server/slot_meters.hpp"
#include "dataplane/southbound/counters.hpp"
#include "node/answers/actors.hpp"
#include "node/answers/status.hpp"
#include "node/config/config.hpp"
#include "runtime/actor/declared_state.hpp"
#include "runtime/transport/transport.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::node {

class lasting_drops;
class refusals;

/// Actors count times in nanoseconds; the API gives microseconds.
inline constexpr double ns_per_us = 1e3;

/// A port of the edge, for naming its counters.
struct named_port {
  dataplane::port_id id = dataplane::no_port;
  std::string name, kind;
  /// Whether its card has a link; nothing for a port that is on none. Any thread.
  std::function<std::optional<bool>()> has_link = [] { return std::optional<bool>{}; };
};

/// Of an edge's OpenFlow switch; see dataplane::openflow::switch_status.
struct switch_state {
  /// Where it goes.
  std::string session;
  bool is_connected = false, offloads_overlay = false;
  std::uint64_t datapath_id = 0, entries = 0, waiting = 0, sessions = 0, changes = 0;
};

/// Of an edge's offload.
struct offload_state {
  bool is_on = false, carries_whole_frames = false;
  /// Why it is off, or does less than it could, for the operator; empty if there is nothing to say.
  std::string problem;
  /// Nothing: it is the kernel's.
  std::optional<switch_state> of_switch{};
};

struct status_sources {
  const node_config& self;
  const runtime::observatory& actors;
  std::chrono::steady_clock::time_point started;
  /// Null on nodes that are no edge.
  const dataplane::counters* counters = nullptr;
  std::vector<named_port> ports;
  /// Of the exact-match table.
  std::size_t flow_capacity = 0;
  /// What counters->paths are called; null where counters is.
  std::shared_ptr<const actors::path_accounts> paths{};
  std::shared_ptr<const actors::talkers> talkers{};
  std::shared_ptr<const actors::edge_sets> sets{};
  /// Null on nodes that are no store.
  std::shared_ptr<const actors::slot_meters> slots{};
  /// The etcd that has the store's register, for people; empty where that is embedded.
  std::string store_register{};
  /// That is where the whole store is.
  bool store_is_etcd = false;
  /// Nothing where nodes speak without TLS.
  std::optional<std::chrono::system_clock::time_point> certified_until{};
  std::shared_ptr<const refusals> refused{};
  /// Any thread.
  std::function<offload_state()> offload = [] { return offload_state{}; };
  /// Null where counters is.
  std::shared_ptr<const lasting_drops> drops{};
};

/// Living actors, their state summaries renewed. Waits at most `patience` for actors that are busy.
[[nodiscard]] std::vector<runtime::actor_record> fresh_records(const runtime::observatory& actors,
                                                               std::chrono::milliseconds patience);

/// Whether a state entry's key says that its value is not for others: no actor should have one, and none is shown.
[[nodiscard]] bool names_a_secret(std::string_view key);

/// What an edge's cache holds and how often it had what was needed, with the host mappings that the switch agent keeps.
/// Nothing on a node that is no edge.
[[nodiscard]] std::optional<actors::store_cache_state> edge_cache_of(const std::vector<runtime::actor_record>& records);

/// @param peers of the router; shown by name.
[[nodiscard]] api::node_status status_of_node(const status_sources& sources,
                                              const std::vector<runtime::actor_record>& records,
                                              const runtime::transport_stats& peers);

struct actors_wanted {
  /// Only those; all when there is none.
  std::optional<std::string> name{};
  /// The whole of their summaries, not only what `state_brief` says; and what is zero or empty too.
  bool with_state = true;
};
/// An api::actor_list as JSON, written actor by actor: a node may have 10,000.
[[nodiscard]] std::string actors_text(const std::vector<runtime::actor_record>& records,
                                      const actors_wanted& which = {});
[[nodiscard]] api::dead_letter_list dead_letters_of(const runtime::letter_counts& letters);
[[nodiscard]] api::node_counters counters_of(const status_sources& sources);

} // namespace glocal::node
