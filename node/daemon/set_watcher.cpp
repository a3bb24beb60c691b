#include "node/daemon/set_watcher.hpp"

#include "actors/edge/shared/edge_states.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "node/config/config_names.hpp"
#include "node/sets/set_bounds.hpp"
#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"

namespace glocal::node {

set_watcher::set_watcher(caf::actor_config& config, std::string node, store::lease_id lease,
                         std::weak_ptr<set_followers> followers, caf::actor store_client, caf::actor cache)
    : runtime::observed_actor{config, actors::set_watcher_state::kind, name_at(node)}, node_{std::move(node)},
      lease_{lease}, followers_{std::move(followers)}, store_{*this, std::move(store_client)},
      state_{*this, std::move(cache)} {}

caf::behavior set_watcher::make_behavior() {
  state_.subscribe(actors::topic::prefix(store::table::sets, std::string{actors::set_keys::all_heads}),
                   [this](const store::watch_event& event) { follow(event); });
  publish_room();
  return caf::message_handler{[this](runtime::tick_atom) { publish_room(); }}
      .or_else(store_.handler())
      .or_else(state_.handler());
}

void set_watcher::follow(const store::watch_event& event) {
  using enum store::watch_event::kind;
  const auto followers = followers_.lock();
  if (followers && event.what == live)
    followers->list(names_);
  if (!followers || (event.what != put && event.what != erase))
    return;
  const auto name = event.entry.key.substr(actors::set_keys::all_heads.size());
  // The name becomes that of a file, and any row can be written through the store's own API.
  if (!is_name(name.substr(model::own_sets::is_one(name) ? 1 : 0)) ||
      (!names_.contains(name) && names_.size() >= 2 * actors::max_sets))
    return note_error("table sets: ignoring key " + event.entry.key);
  if (event.what == put)
    names_.insert(name);
  else
    names_.erase(name);
  followers->offer(name, event.what == put ? std::optional{event.entry.value} : std::nullopt);
}

void set_watcher::publish_room() {
  constexpr std::chrono::seconds period{1};
  /// The row goes with the edge's lease, and nobody tells of that.
  constexpr std::chrono::seconds refresh_period{30};
  const auto followers = followers_.lock();
  const auto room = followers ? followers->room() : 0;
  if (room_ && std::max(room, *room_) - std::min(room, *room_) <= *room_ / 16 &&
      clock().now() - published_at_ < refresh_period)
    return delayed_send(this, period, runtime::tick_atom_v);
  store_.put(store::table::sets, model::keys::set_room(node_), std::to_string(room), lease_,
             [this, room, period](const auto& done) {
               room_ = done && done->ok() ? std::optional{room} : std::nullopt;
               published_at_ = clock().now();
               delayed_send(this, room_ ? period : std::chrono::milliseconds{200}, runtime::tick_atom_v);
             });
}

runtime::state_entries set_watcher::state_summary() const {
  runtime::state_list lost, missing;
  std::map<std::string, std::string> failing;
  if (const auto followers = followers_.lock()) {
    for (const auto& [name, state] : followers->states())
      if (state.is_lost)
        lost.push_back(name);
      else if (!state.problem.empty())
        failing.emplace(name, state.problem);
    for (const auto& name : followers->missing())
      if (!names_.contains(name))
        missing.push_back(name);
  }
  return runtime::entries_of(
      actors::set_watcher_state{.sets = names_.size(),
                                .room_bytes = room_.value_or(0),
                                .problems = {.lost_sets = lost, .missing_sets = missing, .failing_sets = failing}});
}

} // namespace glocal::node
