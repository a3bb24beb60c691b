#pragma once
// The settings of a service module, and what all its parts need from the actor that they live in.
//
// The context holds no state of flows, paths or candidates. The module owns it, and it outlives the parts.
// Threading: used only from within the module's actor.

#include "actors/edge/service/chain_classes.hpp"
#include "actors/edge/shared/decision_log.hpp"
#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/flow_memory.hpp"
#include "actors/edge/shared/left_rows.hpp"
#include "actors/edge/shared/trace_book.hpp"
#include "actors/model/model.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace glocal::actors {

struct service_module_settings {
  /// Of one that was removed, only name and tenant: the module looks after the flows that are left.
  model::service service;
  /// Never null.
  std::shared_ptr<chain_classes> classes;
  /// Name of the edge, published as the flow's initiator.
  std::string edge;
  std::uint64_t cookie = 0;
  /// The edge's lease: its flows end with it.
  store::lease_id lease = 0;
  std::chrono::nanoseconds idle_timeout{0};
  /// When the store has not answered by then, `on_store_loss` speaks. Shorter than the switch's hold_timeout.
  std::chrono::milliseconds decision_deadline{2000};
  /// Flows that the switch holds at once.
  std::size_t flow_capacity = 0;
  /// It was started for a flow, so the edge is ready without it.
  bool is_on_demand = false;
  /// Of the random choices.
  std::uint64_t seed = 0;
  /// To the active MANO, for `decide: central`. Without one, no MANO answers.
  runtime::transport transport;

  // The node's, which outlive the actor. None is null.
  std::shared_ptr<trace_book> traces = std::make_shared<trace_book>();
  std::shared_ptr<const edge_sets> sets = std::make_shared<edge_sets>();
  std::shared_ptr<actors::left_rows> left_rows = std::make_shared<actors::left_rows>();
  std::shared_ptr<flow_reserve> reserve = std::make_shared<flow_reserve>(0);
  std::shared_ptr<decision_log> decisions = std::make_shared<decision_log>();
};

struct service_context {
  /// For the clock, timers and sending.
  caf::event_based_actor& self;
  const service_module_settings& settings;
  actor_store& store;
  state_client& state;
  const runtime::directory& directory;
  /// Records a failure as the actor's last error.
  std::function<void(std::string)> note_error;

  [[nodiscard]] std::chrono::steady_clock::time_point now() const { return self.clock().now(); }
};

} // namespace glocal::actors
