#include "dataplane/switch/tables/tunnel_table.hpp"

#include "base/hash.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

std::uint64_t hash(const ip_address& rloc, tunnel_format format) noexcept {
  return hash_bytes(rloc.octets.data(), rloc.octets.size(), static_cast<std::uint64_t>(format));
}

} // namespace

std::optional<tunnel_table::way> tunnel_table::plan(const ip_address& rloc, tunnel_format format,
                                                    const port_table& ports) const noexcept {
  const auto other = std::ranges::find(detours_, rloc, &detour::rloc);
  const auto& to = other != detours_.end() ? other->to : rloc;
  const auto* port = other != detours_.end() ? ports.find(other->through) : ports.towards(rloc);
  if (port == nullptr)
    return std::nullopt;
  const auto& encapsulation = format == tunnel_format::plain             ? lisp()
                              : std::ranges::count(vxlan_rlocs_, to) > 0 ? vxlan_gpe_nsh()
                                                                         : lisp_gpe_nsh();
  // MAC addresses are filled in on the way out, as for every other packet.
  way out{rloc, format, make_tunnel(encapsulation, own_address_for(*port, to), to, {}, {}, port->id, port->mtu),
          next_hop(*port, to)};
  out.through.offloads_checksum = port->offloads_checksum;
  out.through.has_udp_checksum &= !omits_checksum_;
  return out;
}

const tunnel_table::way* tunnel_table::search_or_make(const ip_address& rloc, tunnel_format format,
                                                      const port_table& ports) noexcept {
  const auto key = hash(rloc, format);
  const auto known = index_.find(
      key, [&](std::uint32_t candidate) { return ways_[candidate].rloc == rloc && ways_[candidate].format == format; });
  if (known != none) {
    recent_[recent_slot(rloc, format)] = known;
    return &ways_[known];
  }

  const auto planned = plan(rloc, format, ports);
  if (!planned)
    return nullptr;
  auto made = ways_.acquire();
  if (made == none) {
    clear();
    made = ways_.acquire();
  }
  ways_[made] = *planned;
  if (!index_.insert(key, made)) {
    ways_.release(made);
    return nullptr;
  }
  return &ways_[made];
}

void tunnel_table::clear() noexcept {
  recent_.fill(none);
  for (std::uint32_t i = 0; i < ways_.high_water(); ++i)
    if (ways_[i].through.format != nullptr) {
      index_.erase(hash(ways_[i].rloc, ways_[i].format), i);
      ways_.release(i);
    }
}

} // namespace glocal::dataplane
