#pragma once
// How many paths cross each instance, and how many an instance that rewrites is to have: it has a VLAN for each.
// Threading: none. Cost: O(length of the path).

#include "actors/model/model.hpp"
#include "dataplane/switch/path_program.hpp"

#include <string>
#include <unordered_map>
#include <vector>

namespace glocal::actors {

class path_crossings {
public:
  /// Below it a chain that many flows take gets more paths.
  static constexpr std::size_t few = dataplane::max_path_vlan / 4;
  /// Below it each chain gets a path. The other half is for those of an instance that fails.
  static constexpr std::size_t many = dataplane::max_path_vlan / 2;
  /// Below it an instance that no path has gets one. The rest is for what other edges are making just now.
  static constexpr std::size_t most = dataplane::max_path_vlan - dataplane::max_path_vlan / 8;

  /// The path exists, or has these instances now.
  void put(model::path_id id, const std::vector<std::string>& instances) {
    erase(id);
    for (const auto& name : instances)
      ++counts_[name];
    paths_.emplace(id, instances);
  }

  void erase(model::path_id id) {
    if (const auto gone = paths_.extract(id))
      for (const auto& name : gone.mapped())
        if (--counts_[name] == 0)
          counts_.erase(name);
  }

  [[nodiscard]] std::size_t of(const std::string& instance) const {
    const auto known = counts_.find(instance);
    return known == counts_.end() ? 0 : known->second;
  }

private:
  std::unordered_map<model::path_id, std::vector<std::string>> paths_;
  std::unordered_map<std::string, std::size_t> counts_;
};

} // namespace glocal::actors
