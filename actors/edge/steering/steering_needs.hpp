#pragma once
// What a path keeper subscribes to, so that it costs an edge what the edge uses.
//
// For the edge's own instances: the paths across them, the paths that bypass a class, and the digests of their classes.
// For the services whose paths the switch has: the digests of their chains, which have to be there before a failure.
// Any other digest is read when a repair asks for it. Threading: used only from within the path keeper.

#include "actors/state/state_client.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>

namespace glocal::actors {

class steering_needs {
public:
  /// Is given the events of a class's digest; and an erase when it is needed no more.
  using listener = std::function<void(const std::string& vnf_class, const state_event&)>;

  /// @param state outlives this.
  steering_needs(state_client& state, listener tell) : state_{state}, tell_{std::move(tell)} {}
  steering_needs(const steering_needs&) = delete;
  steering_needs& operator=(const steering_needs&) = delete;

  /// @param own null unless the instance is at this edge now.
  void follow_instance(const std::string& name, const model::vnf_instance* own);
  /// Takes the services in use, and ends what has not been needed for a while. Call it about once a second.
  void use(const std::set<std::string>& services);
  /// Whether all that a repair needs to know of the class is there. If not, it is asked for.
  [[nodiscard]] bool knows(const std::string& vnf_class);

private:
  struct followed_class {
    subscription_id digest = 0, instances = 0;
    bool has_digest = false, has_instances = false;
    /// Calls of use() since it was needed.
    unsigned idle = 0;
  };
  struct own_instance {
    std::string vnf_class;
    subscription_id paths = 0;
  };

  followed_class& follow(const std::string& vnf_class);
  [[nodiscard]] bool is_own(const std::string& vnf_class) const;

  state_client& state_;
  const listener tell_;
  std::map<std::string, own_instance> own_;
  subscription_id bypassing_ = 0;
  std::map<std::string, followed_class> classes_;
};

} // namespace glocal::actors
