#pragma once
// Keeps an edge's rows in the locator sets of table `mappings` equal to what it offers (own_locators.hpp), and carries
// out `glocal edge drain`.
//
// It writes nothing before the edge is ready and knows whether it is drained, so a restart neither attracts traffic
// too early nor undoes a drain. The rows outlive the process: whether an edge is alive is for the others' probes.
// State: rebuilt from subscriptions after a restart.

#include "actors/edge/shared/own_locators.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "dataplane/southbound/counters.hpp"
#include "runtime/actor/observed.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

[[nodiscard]] inline std::string locator_keeper_name(const std::string& node) {
  return "edge/" + node + "/locators";
}

struct locator_keeper_settings {
  std::string node;
  ip_address rloc;
  /// Granted and renewed by the edge's controller.
  store::lease_id lease = 0;
  std::vector<attachment_view> attachments;
  std::shared_ptr<edge_offers> offers;
};

class locator_keeper : public runtime::observed_actor {
public:
  /// @param counters outlives the actor.
  locator_keeper(caf::actor_config& config, locator_keeper_settings settings, const dataplane::counters& counters,
                 caf::actor store_client, caf::actor cache);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void follow_row(const store::watch_event& event);
  void follow_order(const store::watch_event& event);
  void follow_offers();
  /// One batch at a time, so that no row overtakes a later one.
  void tell_of_attachments();
  void write_some();
  void report_drain();
  void look_later();
  [[nodiscard]] bool is_published() const noexcept { return is_begun_ && outdated_.empty() && !is_writing_; }

  const locator_keeper_settings settings_;
  const dataplane::counters& counters_;
  actor_store store_;
  state_client state_;
  /// Encoded, by key; and the keys whose rows may be otherwise.
  std::map<std::string, std::string> wanted_;
  std::set<std::string> outdated_;
  /// By attachment, as the timeline was last told.
  std::map<std::string, bool> was_usable_;
  bool knows_order_ = false, is_begun_ = false, is_writing_ = false, is_look_due_ = false;
  /// Version of the order to drain; 0: there is none. What the store was last told of it.
  store::revision order_ = 0;
  std::string reported_;
  /// Packets that the switch had forwarded at the last look, and the looks since that has changed.
  std::uint64_t packets_ = 0;
  unsigned quiet_looks_ = 0;
};

} // namespace glocal::actors
