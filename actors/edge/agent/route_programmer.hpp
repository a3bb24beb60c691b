#pragma once
// Keeps the switch's EID routes equal to the mappings that the edge holds, and its known RLOCs to the list of edges. It
// has packets wait for mappings that are pulled on demand, reports hosts that roam here, and asks the xTR for EIDs that
// only another mapping system knows. Threading: used only from within the switch agent.

#include "actors/edge/agent/command_queue.hpp"
#include "actors/edge/agent/eid_view.hpp"
#include "actors/edge/agent/host_cache.hpp"
#include "actors/edge/agent/row_corrector.hpp"
#include "actors/edge/shared/messages.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace glocal::actors {

/// EIDs that are being found, and held flows to one of them. Beyond them holds time out in the switch.
inline constexpr std::size_t max_wanted_eids = 4096, max_waiting_per_eid = 256;

class route_programmer {
public:
  route_programmer(const agent_context& context, command_queue& commands, row_corrector& corrector);

  /// Subscribes. Call it once.
  void start();
  /// Takes up what the edge offers now, and which edges are silent (edge_offers.hpp).
  void follow_offers();
  /// Sends the switch the tables that have changed, unless its command queue is full.
  void refresh();

  /// Has the mappings of both ends pulled, and calls `done` when the switch has been sent them; with false when they
  /// have not come in time.
  void look_up(model::tenant_id tenant, const five_tuple& ends, std::function<void(bool)> done);
  /// Gives up lookups that take too long, and drops idle mappings. Call it about once a second.
  void tick();
  void follow_mode() { hosts_.follow_mode(); }

  /// Tells the edge's controller, which makes it known to all edges. This switch knows as soon as the store says so.
  void welcome(const dataplane::host_appeared& host);
  /// Erases the rows of the oldest visitors beyond `most_visitors`.
  void limit_visitors();

  /// Answers an eid_miss when the xTR has found out where the EID is: all edges hear of it by table `mappings`.
  void find(const dataplane::packet_in& packet);
  /// Drops what is held for these EIDs.
  void give_up(const eid_absent& eids);

  /// By the locator that the switch chooses for it; null when there is none.
  [[nodiscard]] const dataplane::eid_route* route_of(const dataplane::packet_in& packet) const;
  /// The edge of the packet's destination; empty when there is none.
  [[nodiscard]] std::string egress_of(const dataplane::packet_in& packet) const;
  [[nodiscard]] const eid_view& eids() const noexcept { return eids_; }
  [[nodiscard]] const host_cache& hosts() const noexcept { return hosts_; }
  /// It has had all that it needs from the start.
  [[nodiscard]] bool is_live() const noexcept { return unanswered_ == 0 && hosts_.is_live(); }
  /// Drops the lookups, whose callers may keep the agent alive.
  void stop() { lookups_.clear(); }

private:
  struct lookup {
    model::tenant_id tenant = 0;
    five_tuple ends;
    std::chrono::steady_clock::time_point due;
    std::function<void(bool)> done;
  };

  void follow_mapping(const state_event& event);
  void follow_edge(const state_event& event);
  /// Whether the switch has both ends; what it lacks is asked for.
  [[nodiscard]] bool has_ends(const lookup& wanted);
  /// Lets go what waits for EIDs that have a place by now.
  void release_found();

  const agent_context& context_;
  command_queue& commands_;
  row_corrector& corrector_;
  eid_view eids_;
  host_cache hosts_{context_};
  /// Of the subscriptions of start(): the edges, what is held, and the edge's own mappings.
  unsigned unanswered_ = 3;
  /// At most one for each hold of the switch.
  std::vector<lookup> lookups_;
  /// Rows of visitors are being erased.
  bool is_sending_off_ = false;
  /// What the switch was told last, and what it holds for EIDs that the xTR is finding.
  std::shared_ptr<const dataplane::eid_table> routes_;
  std::map<std::pair<model::tenant_id, ip_address>, std::vector<dataplane::hold_id>> wanted_eids_;
};

} // namespace glocal::actors
