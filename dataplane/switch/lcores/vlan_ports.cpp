#include "dataplane/switch/lcores/vlan_ports.hpp"

#include "base/prefetch.hpp"
#include "dataplane/wire/vlan_tag.hpp"

#include <utility>

namespace glocal::dataplane {

vlan_ports::vlan_ports() noexcept {
  first_.fill(no_port);
}

void vlan_ports::add(port_id port, device_id device, std::uint16_t vlan, std::uint16_t outer_vlan) noexcept {
  members_[port] = {true, device, vlan, outer_vlan};
  if (vlan == 0) {
    devices_[device].native = port;
    return;
  }
  members_[port].next = std::exchange(first_[vlan], port);
  ++devices_[device].tagged;
}

void vlan_ports::remove(port_id port) noexcept {
  const auto gone = std::exchange(members_[port], {});
  if (!gone.is_present)
    return;
  if (gone.vlan == 0) {
    devices_[gone.device].native = no_port;
    return;
  }
  auto* link = &first_[gone.vlan];
  while (*link != port)
    link = &members_[*link].next;
  *link = gone.next;
  --devices_[gone.device].tagged;
}

port_id vlan_ports::find(device_id device, std::uint16_t vlan, std::uint16_t outer_vlan) const noexcept {
  auto port = first_[vlan];
  while (port != no_port && (members_[port].device != device || members_[port].outer_vlan != outer_vlan))
    port = members_[port].next;
  return port;
}

std::size_t vlan_ports::sort(device_id device, std::span<packet> burst, tx_sink& buffers,
                             counters& counted) const noexcept {
  for (const auto& frame : burst)
    prefetch_line(frame.data);
  std::size_t left = 0;
  for (auto frame : burst) {
    auto port = find(device, vlan_of(frame.view()), 0);
    if (port == no_port) [[unlikely]] {
      const auto [outer, inner] = stacked_vlans_of(frame.view());
      port = outer != 0 ? find(device, inner, outer) : no_port;
      if (port != no_port)
        pop_vlan(frame);
    }
    if (port != no_port)
      pop_vlan(frame);
    frame.in_port = port != no_port ? port : native_of(device);
    if (frame.in_port != no_port) {
      burst[left++] = frame;
      continue;
    }
    counted.drops[static_cast<std::size_t>(drop_reason::unknown_vlan)].add();
    buffers.release(frame);
  }
  return left;
}

} // namespace glocal::dataplane
