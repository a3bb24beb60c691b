#include "node/daemon/ending_watcher.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/session_messages.hpp"
#include "actors/store/shared/names.hpp"
#include "base/cluster_clock.hpp"
#include "dataplane/southbound/flow_selection.hpp"
#include "runtime/actor/atoms.hpp"

#include <ranges>

namespace glocal::node {
namespace {

/// Each telling has all flows and sessions looked at.
constexpr std::chrono::milliseconds between_endings{200};
/// A switch goes through ten million flows in so long.
constexpr std::chrono::seconds ending_round{10};
/// By then the resets have crossed the functions, and the flows' rows are gone.
constexpr std::chrono::seconds before_functions_forget{2};

} // namespace

ending_watcher::ending_watcher(caf::actor_config& config, std::string node, dataplane::flow_projection flow_key,
                               caf::actor store_client, std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "ending watcher", actors::edge_names::ending_watcher(node)},
      node_{std::move(node)}, flow_key_{flow_key}, directory_{std::move(directory)},
      store_{*this, std::move(store_client)}, state_{*this, directory_->find(actors::store_cache_name)} {}

caf::behavior ending_watcher::make_behavior() {
  state_.subscribe(actors::topic::prefix(store::table::sets, std::string{model::flow_ending::all}),
                   [this](const store::watch_event& event) { follow(event); });
  return caf::message_handler{[this](runtime::tick_atom) { pass_on(); },
                              [this](runtime::sweep_atom) { publish_moves(); },
                              [this](local_ending& own) { take(std::move(own.order)); },
                              [this](const actors::flows_taken& news) {
                                if (moved_.empty()) // by then their rows name the new path
                                  delayed_send(this, between_endings, runtime::sweep_atom_v);
                                for (const auto& each : news.moved)
                                  moved_.emplace(each.flow.path, each.flow.forward);
                              }}
      .or_else(store_.handler())
      .or_else(state_.handler());
}

/// What fails is made good by the next reply on the former path.
void ending_watcher::publish_moves() {
  using model::flow_ending;
  const auto now = std::chrono::ceil<std::chrono::milliseconds>(cluster_clock::now());
  while (!moved_.empty()) {
    flow_ending order{.issued = now};
    while (!moved_.empty() && order.moved.size() < flow_ending::most_items)
      order.moved.emplace(moved_.extract(moved_.begin()).value(), now);
    store_.put(store::table::sets, flow_ending::new_key(), order.row(), 0, [](const auto&) {});
  }
}

void ending_watcher::follow(const store::watch_event& event) {
  if (event.what != store::watch_event::kind::put)
    return;
  auto order = model::flow_ending::of(event.entry.value);
  if (!order)
    return note_error("table sets: ignoring the malformed row " + event.entry.key);
  take(std::move(*order));
}

void ending_watcher::take(model::flow_ending order) {
  ++orders_;
  recent_.emplace_back(clock().now(), std::move(order));
  if (++untold_ == 1)
    delayed_send(this, std::max<std::chrono::nanoseconds>(next_telling_ - clock().now(), {}), runtime::tick_atom_v);
}

void ending_watcher::pass_on() {
  const auto now = clock().now();
  next_telling_ = now + between_endings;
  while (recent_.size() > untold_ && now - recent_.front().first > ending_round)
    recent_.pop_front();
  // No later than the order came, whatever the clock of its writer says.
  const auto monotonic = [now, wall_time = cluster_clock::now()](auto came, model::flow_ending::time_point when) {
    return std::min(came, now + (when - wall_time));
  };
  const auto selection_of = [&](const auto& orders) {
    const auto monotonic_ns = [&](auto came, model::flow_ending::time_point when) {
      const std::chrono::nanoseconds since_boot = monotonic(came, when).time_since_epoch();
      return static_cast<std::uint64_t>(std::max<std::int64_t>(since_boot.count(), 0));
    };
    auto out = std::make_shared<dataplane::flow_selection>();
    for (const auto& [came, order] : orders) {
      for (const auto& [prefix, before] : order.prefixes)
        out->add(order.tenant, prefix, monotonic_ns(came, before));
      for (const auto& [tuple, before] : order.tuples)
        out->add(order.tenant, project(flow_key_, tuple), monotonic_ns(came, before));
      for (const auto& [flow, before] : order.moved)
        out->add_moved(flow.first, flow.second, monotonic_ns(came, before));
    }
    return dataplane::end_flows{std::move(out)};
  };
  if (const auto agent = directory_->find(actors::edge_names::switch_agent(node_)))
    send(agent, selection_of(std::views::all(recent_)));
  if (const auto keeper = directory_->find(actors::edge_names::session_keeper(node_))) {
    const auto untold = std::ranges::subrange{recent_.end() - static_cast<std::ptrdiff_t>(untold_), recent_.end()};
    delayed_send(keeper, before_functions_forget, selection_of(untold));
    actors::addresses_ended ended;
    for (const auto& [came, order] : untold)
      for (const auto& [prefix, before] : order.prefixes)
        ended.by_tenant[order.tenant].add(prefix, monotonic(came, before));
    if (!ended.by_tenant.empty()) {
      send(keeper, ended);
      ended.includes_tcp = true;
      delayed_send(keeper, before_functions_forget, std::move(ended));
    }
  }
  untold_ = 0;
}

runtime::state_entries ending_watcher::state_summary() const {
  return {{"orders", orders_}};
}

} // namespace glocal::node
