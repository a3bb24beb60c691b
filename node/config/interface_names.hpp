#pragma once
// What the key `interface` of a port may name: a device of the kernel, or one of DPDK. Threading: pure functions.

#include <string>
#include <string_view>

namespace glocal::node {

/// Whether it is written as `pci:...` or `vdev:...`. No name of a kernel device has a colon.
[[nodiscard]] constexpr bool is_driven_by_dpdk(std::string_view interface) noexcept {
  return interface.contains(':');
}

/// In the data plane's words (dataplane/dpdk/port.hpp).
[[nodiscard]] inline std::string port_device_of(const std::string& interface) {
  return is_driven_by_dpdk(interface) ? interface : "af_packet:" + interface;
}

} // namespace glocal::node
