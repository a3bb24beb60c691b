#pragma once
// An edge's global state as one of its actors sees it: subscriptions at the edge's state_cache.
//
// An actor owns one as a member, and adds its handler to its behavior. The events of all its subscriptions come in the
// order of the changes, and those of one change in one turn. Subscriptions end with the actor.
// Threading: all calls from within the actor; all callbacks run inside it.

#include "actors/state/state_row.hpp"

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/message_handler.hpp>

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace glocal::actors {

/// Never 0.
using subscription_id = std::uint64_t;

struct cache_mode {
  /// The edge holds all mappings, paths and instances, or is reading them.
  bool is_whole = true;
  /// Their changes arrive now. While they do not, nothing is to be dropped.
  bool is_current = false;

  bool operator==(const cache_mode&) const = default;
};

namespace state_messages {

struct subscribe {
  subscription_id id = 0;
  topic wanted;
  /// Else it hears only `live`.
  bool wants_rows = true;
};
struct unsubscribe {
  subscription_id id = 0;
};
struct delivery {
  /// After these events.
  cache_mode mode;
  std::vector<std::pair<subscription_id, state_event>> events{};
};

} // namespace state_messages

class state_client {
public:
  using callback = std::function<void(const state_event&)>;

  /// @param self the actor that owns this.
  state_client(caf::event_based_actor& self, caf::actor cache) : self_{self}, cache_{std::move(cache)} {}
  state_client(const state_client&) = delete;
  state_client& operator=(const state_client&) = delete;

  subscription_id subscribe(topic wanted, callback on_event) {
    return open(std::move(wanted), std::move(on_event), true);
  }
  /// Has the edge hold the topic's rows, for those who subscribe to `held`. @param on_live gets only `live`.
  subscription_id hold(topic wanted, callback on_live = {}) {
    return open(std::move(wanted), std::move(on_live), false);
  }
  /// No callback of `id` runs after this. Nothing happens for 0.
  void unsubscribe(subscription_id id);

  /// `changed` is called for each whole catalogue, as that of a catalogue_follower is. Call it once.
  void follow_catalogue(std::function<void(const catalogue_view& before)> changed);
  [[nodiscard]] bool knows_catalogue() const noexcept { return catalogue_ != nullptr; }
  /// Empty until it is known.
  [[nodiscard]] const catalogue_view& catalogue() const noexcept;

  [[nodiscard]] const cache_mode& mode() const noexcept { return mode_; }
  /// Called before the events that come with another mode.
  void on_mode(std::function<void()> changed) { on_mode_ = std::move(changed); }

  /// Valid as long as this object.
  [[nodiscard]] caf::message_handler handler();

private:
  subscription_id open(topic wanted, callback on_event, bool wants_rows);

  caf::event_based_actor& self_;
  const caf::actor cache_;
  subscription_id last_id_ = 0;
  /// Shared with a running callback, which may end its own subscription.
  std::map<subscription_id, std::shared_ptr<callback>> callbacks_;
  std::shared_ptr<const catalogue_view> catalogue_;
  cache_mode mode_;
  std::function<void()> on_mode_ = [] {};
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::state_messages::subscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::state_messages::unsubscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::state_messages::delivery)
