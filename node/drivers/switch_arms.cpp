#include "node/drivers/switch_arms.hpp"

#include "node/config/config_names.hpp"
#include "node/openflow/ovs_bridge.hpp"

namespace glocal::node {

expected<void, std::string> switch_arms::plug(const std::string& instance, actors::started_vnf& arms,
                                              bool is_static) const {
  constexpr std::string_view of_kernel = "af_packet:";
  if (!switch_ || !arms.in.device.starts_with(of_kernel) || (!is_static && switch_->bridge.empty()))
    return {};
  const arm_interfaces names{arms.in.device.substr(of_kernel.size()), arms.out.device.substr(of_kernel.size())};
  arms.in.device = std::string{dataplane::switch_device} + names.in;
  arms.out.device = std::string{dataplane::switch_device} + names.out;
  return is_static ? expected<void, std::string>{} : add_bridge_ports(*switch_, instance, names);
}

void switch_arms::unplug(const std::string& instance) const {
  if (switch_ && !switch_->bridge.empty() && is_name(instance))
    remove_bridge_ports(*switch_, instance);
}

} // namespace glocal::node
