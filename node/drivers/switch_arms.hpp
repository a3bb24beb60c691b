#pragma once
// Which arms of an edge's instances are ports of its OpenFlow switch.
//
// A static instance's always are. Those that the edge makes are if the switch is a bridge on its machine, to which they
// are then added. Memif, and all arms of an edge without a switch, lead straight to the software switch.
// Threading: any thread; the caller serialises the calls about one instance.

#include "actors/edge/shared/vnf_driver.hpp"
#include "node/config/config.hpp"

namespace glocal::node {

class switch_arms {
public:
  /// @param edge may be null.
  explicit switch_arms(const node_config* edge) : switch_{edge != nullptr ? edge->openflow : std::nullopt} {}

  [[nodiscard]] bool has_switch() const noexcept { return switch_.has_value(); }
  /// Gives the arms the devices that they have on the switch. @error text for the operator.
  [[nodiscard]] expected<void, std::string> plug(const std::string& instance, actors::started_vnf& arms,
                                                 bool is_static) const;
  /// Takes off the bridge what plug() has added.
  void unplug(const std::string& instance) const;

private:
  std::optional<openflow_config> switch_;
};

} // namespace glocal::node
