#pragma once
// Tells an edge's followers (node/sets/set_followers.hpp) the heads of the sets. Tells the store how much memory the
// edge has left for them. State: none that a restart loses.

#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "node/sets/set_followers.hpp"
#include "runtime/actor/observed.hpp"

namespace glocal::node {

class set_watcher : public runtime::observed_actor {
public:
  [[nodiscard]] static std::string name_at(const std::string& node) { return "edge/" + node + "/sets"; }

  set_watcher(caf::actor_config& config, std::string node, store::lease_id lease,
              std::weak_ptr<set_followers> followers, caf::actor store_client, caf::actor cache);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void follow(const store::watch_event& event);
  void publish_room();

  const std::string node_;
  const store::lease_id lease_;
  const std::weak_ptr<set_followers> followers_;
  actors::actor_store store_;
  actors::state_client state_;
  std::set<std::string> names_;
  /// What the store has, and since when; nothing when that is not known.
  std::optional<std::uint64_t> room_;
  std::chrono::steady_clock::time_point published_at_;
};

} // namespace glocal::node
