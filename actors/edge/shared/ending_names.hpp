#pragma once
// The name of the actor that passes on orders to end flows (node/daemon/ending_watcher.hpp).

#include <string>

namespace glocal::actors::edge_names {

[[nodiscard]] inline std::string ending_watcher(const std::string& node) {
  return "edge/" + node + "/endings";
}

} // namespace glocal::actors::edge_names
