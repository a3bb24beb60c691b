#pragma once
// The other edges and the instances that the paths in an edge's switch lead through. Those are watched closely, so the
// link prober and the instances' monitors are told when they change.
//
// Threading: used only from within the switch agent. Cost: O(hops * log places) for a path, O(edges) for a change.

#include "actors/edge/agent/agent_context.hpp"
#include "actors/edge/shared/instance_crossing.hpp"
#include "actors/edge/shared/messages.hpp"

#include <map>
#include <string>
#include <unordered_map>
#include <vector>

namespace glocal::actors {

class crossed_places {
public:
  explicit crossed_places(const agent_context& context) : context_{context} {}

  /// The switch has this path, anew or in place of one with its id.
  void put(const dataplane::path_program& path, const std::vector<std::string>& instances);
  void erase(model::path_id id);

  [[nodiscard]] edges_crossed edges() const;
  [[nodiscard]] instance_crossing of(const std::string& instance) const { return {hops_of_.contains(instance)}; }

private:
  struct places {
    std::vector<ip_address> rlocs;
    std::vector<std::string> instances;
  };

  void replace(const places& before, const places& now);
  void tell_monitor(const std::string& instance) const;

  const agent_context& context_;
  std::unordered_map<model::path_id, places> of_path_;
  /// How many hops are at each edge, and are each instance; never 0.
  std::map<ip_address, std::size_t> hops_at_;
  std::map<std::string, std::size_t> hops_of_;
};

} // namespace glocal::actors
