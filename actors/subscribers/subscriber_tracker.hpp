#pragma once
// Keeps an edge's tables of names (name_tables.hpp) and its meters in step with the sets, the records and the plans.
//
// Names and meters are reviewed side by side, so that a suspension does not wait for the plans of a million.
// State: none that a restart loses; the tables and meters stay in force until it has reviewed them anew.

#include "actors/edge/shared/edge_states.hpp"
#include "actors/sets/set_plans.hpp"
#include "actors/sets/store_work.hpp"
#include "actors/state/state_client.hpp"
#include "actors/subscribers/edge_meters.hpp"
#include "actors/subscribers/name_tables.hpp"

namespace glocal::actors {

class subscriber_tracker : public runtime::observed_actor {
public:
  [[nodiscard]] static std::string name_at(const std::string& node) { return "edge/" + node + "/subscribers"; }

  /// @param meters null at an edge without subscribers.
  /// @param tell is given the meters after each change, and each second, as an agent that restarts may lose an order.
  subscriber_tracker(caf::actor_config& config, const std::string& node, std::shared_ptr<edge_sets> sets,
                     std::shared_ptr<edge_meters> meters, caf::actor cache,
                     std::function<void(dataplane::set_meters)> tell);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  using sets_by_tenant = std::map<model::tenant_id, subscriber_sets>;

  void follow_plan(const store::watch_event& event);
  void review_names();
  void review_meters();
  /// Nothing while it is too early for a review.
  [[nodiscard]] std::optional<sets_by_tenant> sets_to_review(bool awaits_all) const;

  const std::shared_ptr<edge_sets> sets_;
  const std::shared_ptr<edge_meters> meters_;
  const std::function<void(dataplane::set_meters)> tell_;
  state_client cache_;
  store_work names_work_{*this}, meters_work_{*this};
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  /// Only the steps of `names_work_` use them.
  const std::shared_ptr<std::map<model::tenant_id, name_tables>> tables_ =
      std::make_shared<std::map<model::tenant_id, name_tables>>();
  changed_members for_names_{.is_all = true}, for_meters_{.is_all = true};
  set_plans plans_;
  bool has_all_plans_ = false, are_meters_resting_ = false;
  std::chrono::steady_clock::time_point all_meters_reviewed_ = began_;
  /// The last one, once there has been a subscriber.
  std::optional<dataplane::set_meters> order_;
  subscriber_tracker_state state_;
};

} // namespace glocal::actors
