#pragma once
// What each VNF driver needs and allows, for the code that checks VNF classes and places their instances. The code that
// runs instances is in node/drivers.
//
// Invariant: names are unique. Threading: constants only.

#include <array>
#include <string_view>

namespace glocal::model {

struct driver_traits {
  /// The value of `driver` in a VNF class.
  std::string_view name{};
  /// What an instance is, for the reference of keys.
  std::string_view summary{};
  /// The class may have `command`, and must.
  bool takes_command = false, needs_command = false;
  /// The class must have `ports`. Classes of other drivers must not.
  bool needs_ports = false;
  /// `setup` is exactly one command, which is the function itself.
  bool setup_is_program = false;
  /// Shell commands can run inside an instance, as `transfer` requires.
  bool runs_commands = false;
  /// The MANO can create, place and end instances, as `scale` requires.
  bool can_scale = false;
  /// An instance takes two of the few devices that DPDK has at an edge.
  bool uses_dpdk_devices = false;
  /// An instance is made from an image, gets `env`, and has its `resources` as limits.
  bool runs_images = false;
  /// The image is a container's, and must be there. The class may have `files`.
  bool runs_containers = false;
  /// The image is a disk. The class may have `kernel`, `initrd` and `kernel_arguments`.
  bool boots = false;
  /// The kernel of the edge forwards for it, so its connections are in a conntrack that the edge can read and write.
  bool has_conntrack = false;
};

inline constexpr std::array known_drivers{
    driver_traits{.name = "netns",
                  .summary = "a network namespace that forwards",
                  .runs_commands = true,
                  .can_scale = true,
                  .has_conntrack = true},
    driver_traits{.name = "process",
                  .summary = "a program in a namespace",
                  .takes_command = true,
                  .needs_command = true,
                  .runs_commands = true,
                  .can_scale = true},
    driver_traits{.name = "container",
                  .summary = "an OCI container",
                  .takes_command = true,
                  .runs_commands = true,
                  .can_scale = true,
                  .runs_images = true,
                  .runs_containers = true,
                  .has_conntrack = true},
    driver_traits{.name = "vm", .summary = "a virtual machine", .can_scale = true, .runs_images = true, .boots = true},
    driver_traits{.name = "memif",
                  .summary = "a DPDK program on shared memory",
                  .setup_is_program = true,
                  .can_scale = true,
                  .uses_dpdk_devices = true},
    driver_traits{.name = "static", .summary = "an existing appliance", .needs_ports = true},
};

/// The traits of the driver `name`. An unknown driver needs nothing and allows nothing.
[[nodiscard]] constexpr driver_traits traits_of_driver(std::string_view name) noexcept {
  for (const auto& driver : known_drivers)
    if (driver.name == name)
      return driver;
  return {};
}

} // namespace glocal::model
