#include "dataplane/switch/tables/port_table.hpp"

#include <algorithm>
#include <bit>

namespace glocal::dataplane {
namespace {

/// The longest prefix of all subnets.
wire_subnet near_of(const v4_port& port, std::size_t owned) noexcept {
  if (owned == 0)
    return wire_subnet::nothing();
  auto mask = port.mask[0];
  for (std::size_t i = 1; i < owned; ++i) {
    const auto differs = port.own[0] ^ port.own[i];
    mask &= port.mask[i] & (differs == 0 ? ~0u : ~(~0u >> std::countl_zero(differs)));
  }
  return {__builtin_bswap32(port.own[0]), __builtin_bswap32(mask)};
}

v4_port v4_of(const port_config& config) noexcept {
  v4_port out;
  out.is_present = true;
  out.kind = config.kind;
  out.drops_unmatched = config.drops_unmatched;
  out.router = config.via_v4 ? config.via_v4->v4_value() : 0;
  out.peer = config.peer_v4 ? config.peer_v4->v4_value() : 0;
  out.mtu = config.mtu;
  out.vlan = config.vlan;
  out.mac = config.mac;
  out.where = place::port(config.tenant, config.id);
  std::size_t owned = 0;
  for (const auto& own : config.addresses)
    if (own.address.is_v4() && owned < max_port_addresses) {
      out.own[owned] = own.address.v4_value();
      out.mask[owned++] = own.length == 0 ? 0 : 0xffff'ffffu << (32 - own.length);
    }
  out.near = near_of(out, owned);
  out.next_hops = config.next_hops != nullptr ? config.next_hops->of_tenant(0) : nullptr;
  // At an arm that rewrites, a packet's place depends on its tag.
  if (config.kind != port_kind::underlay && config.kind != port_kind::control && !config.rewrites) {
    std::array<std::byte, 8> begin{};
    std::memcpy(begin.data(), config.mac.octets.data(), config.mac.octets.size());
    out.station = load_native<std::uint64_t>(begin.data()) << 16;
  }
  out.least_ttl = config.kind == port_kind::attachment ? 2 : 0;
  return out;
}

v6_port v6_of(const port_config& config) noexcept {
  v6_port out;
  out.peer = config.peer_v6 ? config.peer_v6 : config.peer_v4;
  out.router = config.via_v6;
  out.next_hops = config.next_hops.get();
  ip_address ones{.family = ip_family::v6};
  ones.octets.fill(0xff);
  for (const auto& own : config.addresses)
    if (!own.address.is_v4() && out.count < max_port_addresses)
      out.subnets[out.count++] = {own.address.words(), ip_prefix::make(ones, own.length).address.words()};
  return out;
}

} // namespace

void port_table::put(port_config& config) noexcept {
  v4_[config.id] = v4_of(config);
  v6_[config.id] = v6_of(config);
  auto& target = ports_[config.id];
  target.present = true;
  std::swap(target.config, config);
}

const port_config* port_table::towards(const ip_address& rloc) const noexcept {
  const port_config* routed = nullptr;
  for (const auto& [present, config] : ports_) {
    if (!present || config.kind != port_kind::underlay || own_address_for(config, rloc).is_unspecified())
      continue;
    if (is_on_link(config, rloc))
      return &config;
    if (routed == nullptr && (rloc.is_v4() ? config.via_v4 : config.via_v6))
      routed = &config;
  }
  return routed;
}

bool owns(const port_config& port, const ip_address& address) noexcept {
  return std::ranges::any_of(port.addresses, [&](const auto& own) { return own.address == address; }) ||
         port.duties.link_local == address || std::ranges::count(port.duties.shared, address) > 0;
}

bool may_roam_to(const port_config& port, const ip_address& host) noexcept {
  return std::ranges::any_of(port.roaming, [&](const auto& from) { return from.contains(host); });
}

bool is_on_link(const port_config& port, const ip_address& address) noexcept {
  return std::ranges::any_of(port.addresses, [&](const auto& own) { return own.subnet().contains(address); });
}

ip_address own_address_for(const port_config& port, const ip_address& target) noexcept {
  ip_address fallback;
  fallback.family = target.family;
  for (const auto& own : port.addresses) {
    if (own.subnet().contains(target))
      return own.address;
    if (own.address.family == target.family && fallback.is_unspecified())
      fallback = own.address;
  }
  return fallback;
}

ip_address next_hop(const port_config& port, const ip_address& destination) noexcept {
  if (const auto& peer = destination.is_v4() ? port.peer_v4 : port.peer_v6)
    return *peer;
  if (const auto& peer = destination.is_v4() ? port.peer_v6 : port.peer_v4) // the same interface of the function
    return *peer;
  if (port.next_hops != nullptr && !is_on_link(port, destination))
    if (const auto* route = port.next_hops->lookup(0, destination))
      return route->rloc;
  const auto& router = destination.is_v4() ? port.via_v4 : port.via_v6;
  return router && !is_on_link(port, destination) ? *router : destination;
}

} // namespace glocal::dataplane
