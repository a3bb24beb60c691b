#pragma once
// Measures the ways from this edge to those that chains need, and says which of them answer (table `links`).
//
// The switch pings other edges from data plane to data plane: link_targets.hpp says which, and ping_schedule.hpp how
// often. Those that traffic needs are pinged several times a second: the edges that the switch's paths lead through,
// locators, and those with a choice of ways.
//
// One that misses `failures` pings in a row does not answer: the edge's path keeper and service modules hear of it at
// once, long before its lease ends, and again every second. Delay and loss are smoothed as TCP smooths its round trip
// (RFC 6298), published when they changed by what a policy would notice, under the edge's lease; the latency policies
// feed on them.
//
// Edges may have several ways to each other: each of our underlay ports leads to each of their RLOCs. All are pinged;
// the switch sends by the first one that answers, and back by a better one when that has answered for `settle`. An edge
// does not answer when none of its ways does.
//
// An edge of a shared prefix loses its traffic sooner, after `locator_failures` pings: to move a flow to another border
// costs nothing, and to move it to another firewall may end it. The routers behind shared attachments are pinged alike.
//
// When nobody answers, it is this edge that is cut off, and no news about the others; nor is it for `failures` pings
// afterwards, as they don't come back all at once. With only one other edge, the underlay's routers are asked as well.
// Bounds: `max_links` ways, the most important ones; rows for landmarks, beacons and `policy::nearest_links` more;
// `most_changes` of them a period, the greatest ones.
// State: rebuilt from the list of edges after a restart.

#include "actors/edge/shared/edge_offers.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/steering/link_targets.hpp"
#include "actors/edge/steering/needed_edges.hpp"
#include "actors/edge/steering/ping_schedule.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/shared/names.hpp"
#include "dataplane/southbound/counters.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace glocal::actors {

/// Slots above those of the functions, whose numbers are ports.
inline constexpr std::size_t first_link_slot = dataplane::max_ports;
inline constexpr std::size_t max_links = dataplane::max_checks - first_link_slot;

/// An attachment whose traffic other edges can take.
struct watched_uplink {
  needing_attachment attachment;
  dataplane::port_id port = dataplane::no_port;
  /// To ping: at most one for each IP version.
  std::vector<ip_address> routers;
  /// Whether its device has a link, as far as that is known. Called from the prober's actor.
  std::function<bool()> has_carrier = [] { return true; };
};

struct link_prober_settings {
  std::string node;
  store::lease_id lease = 0;
  std::chrono::milliseconds period{200};
  /// A way may be longer than a period: what is under way is not lost.
  std::uint32_t failures = 3, locator_failures = 3;
  /// A locator gets traffic again when it has answered for so long.
  std::chrono::milliseconds locator_settle{1000};
  std::chrono::milliseconds publish_period{1000};
  /// Each goes to every edge that weighs links: so fewer, the more edges have instances beyond those it has rows for.
  std::size_t most_changes = 4;
  std::chrono::milliseconds settle{3000};
  /// This edge's ports into the underlay, the preferred one first; `no_port`: whichever leads there.
  std::vector<dataplane::port_id> underlays{dataplane::no_port};
  /// The next routers, by port. None that is an edge itself: it can't tell which of the two is gone.
  std::map<dataplane::port_id, ip_address> gateways{};
  std::vector<watched_uplink> uplinks{};
  /// Is told of silent locators, of lost uplinks, and of what this edge can't reach. Null: nobody is.
  std::shared_ptr<edge_offers> offers{};
};

class link_prober : public runtime::observed_actor {
public:
  /// @param counters outlives the actor.
  link_prober(caf::actor_config& config, link_prober_settings settings, const dataplane::counters& counters,
              caf::actor store_client, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct way {
    ip_address to;
    dataplane::port_id through = dataplane::no_port;
    std::uint16_t slot = 0;
    /// Sequence numbers: of the latest check before this link, and the next one's.
    std::uint64_t before = 0;
    std::uint32_t next = 1;
    /// The latest that counts as sent: one more at each look at most. A switch that was behind sends many at once,
    /// whose answers are all under way.
    std::uint64_t counted = 0;
    /// The latest that had come back at the last look.
    std::uint64_t heard = 0;
    /// As of the last measurement, and the publishing periods since.
    std::uint64_t sent = 0, answers = 0, age = 0;
    std::optional<model::link_state> measured{};
    /// When it last missed too many pings.
    std::optional<std::chrono::steady_clock::time_point> silent_at{};
  };
  struct link {
    /// The edge is known by.
    ip_address rloc;
    /// The preferred one first.
    std::vector<way> ways;
    std::size_t used = 0;
    link_targets::published when = link_targets::published::never;
    bool is_locator = false;
    /// When all its ways last missed too many pings.
    std::optional<std::chrono::steady_clock::time_point> lost_at{};
    /// Of those that are published if so.
    bool is_near = false;
    /// None also when it has to be written again.
    std::optional<model::link_state> published{};
    link_pace pace{};

    [[nodiscard]] bool is_published() const noexcept { return when == link_targets::published::always || is_near; }
  };

  void follow_edge(const state_event& event);
  void refresh_links();
  /// As far as there are slots for them.
  [[nodiscard]] std::map<std::string, link> wanted_links();
  void look();
  [[nodiscard]] std::vector<way> ways_to(const link_targets::target& edge) const;
  void give_slot(way& to, std::size_t slot) const;
  [[nodiscard]] bool is_needed(const link& to) const;
  void look_at_links();
  void forgive_unsteady_links();
  void begin_pings();
  void ping_some();
  /// @return how many.
  std::size_t ping(const std::string& node);
  void ping(std::vector<way>& ways);
  /// @return whether an answer has come since the last time.
  bool count_pings(std::vector<way>& ways) const;
  /// Pings in a row without an answer, up to the latest.
  [[nodiscard]] std::uint64_t missed(const way& way) const;
  [[nodiscard]] bool have_missed(const std::vector<way>& ways, std::uint32_t pings) const;
  [[nodiscard]] bool has_answered(const way& way) const;
  /// Whether nobody has answered so many pings.
  [[nodiscard]] bool is_cut_off(std::uint32_t pings) const;
  void look_at_locators();
  void look_at_uplinks();
  /// Chooses the way to use. False when none answers.
  [[nodiscard]] bool choose(const std::string& node, link& to);
  void tell_detours();
  void measure_links();
  void measure(const std::string& node, way& to);
  void publish();
  void choose_nearest();
  void publish(const std::string& node, link& to);
  [[nodiscard]] std::vector<std::string> keys_of(const std::string& node) const;
  void erase_outdated_rows();
  void note_silent(std::set<std::string> silent);
  void tell_silent();
  /// Before so many a way that is down is not seen to be.
  [[nodiscard]] std::uint64_t looks_to_know() const noexcept { return settings_.failures + 1; }

  const link_prober_settings settings_;
  const dataplane::counters& counters_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  state_client state_{*this, directory_->find(store_cache_name)};
  link_targets targets_{settings_.node};
  /// Empty without uplinks.
  needed_edges needed_{settings_.node};
  bool are_links_stale_ = false, has_instances_ = false, are_detours_new_ = false;
  std::map<std::string, link> links_;
  /// Of `links_`.
  std::vector<link_pace*> paces_;
  /// As the switch agent has said.
  std::set<ip_address> crossed_;
  /// Those of this period that are still to come, those that chains need first.
  std::deque<std::string> unpinged_;
  /// Keys that it may have written; and operations that the store has not answered.
  std::set<std::string> rows_;
  std::size_t writing_ = 0;
  /// Changes that it may publish now.
  double allowance_ = 0;
  std::vector<way> gateways_;
  /// To the routers of `settings_.uplinks`.
  std::vector<way> routers_;
  std::set<std::string> silent_;
  /// Those with links to look at, and the first that counts since this edge was cut off.
  std::uint64_t looks_ = 0, believed_from_ = 0;
  std::chrono::steady_clock::time_point measured_;
};

} // namespace glocal::actors
