#pragma once
// Passes the store's orders to end flows (actors/model/flow_ending.hpp) to an edge's switch and to its session keeper.
// It also writes one when flows have moved to another service here: an edge that sees only their replies would not
// notice.
//
// State: after a restart the watch brings the orders again. To carry one out twice does no harm.

#include "actors/edge/shared/ending_names.hpp"
#include "actors/model/flow_ending.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "dataplane/wire/flow_projection.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <deque>
#include <set>

namespace glocal::node {

/// An order for this edge alone, which is not in the store.
struct local_ending {
  model::flow_ending order;
};

class ending_watcher : public runtime::observed_actor {
public:
  ending_watcher(caf::actor_config& config, std::string node, dataplane::flow_projection flow_key,
                 caf::actor store_client, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void follow(const store::watch_event& event);
  void take(model::flow_ending order);
  void pass_on();
  void publish_moves();

  const std::string node_;
  const dataplane::flow_projection flow_key_;
  const std::shared_ptr<runtime::directory> directory_;
  actors::actor_store store_;
  actors::state_client state_;
  /// Path and tuple of flows that have left it, and are not published yet.
  std::set<std::pair<model::path_id, five_tuple>> moved_;
  /// Those that the switch may not have gone through yet, with when they came.
  std::deque<std::pair<std::chrono::steady_clock::time_point, model::flow_ending>> recent_;
  /// So many at its end are new.
  std::size_t untold_ = 0;
  std::chrono::steady_clock::time_point next_telling_;
  std::uint64_t orders_ = 0;
};

} // namespace glocal::node

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::node::local_ending)
