#include "benchmarks/bench_switch/network.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <bit>

namespace glocal::bench {
namespace {

using dataplane::port_id;

/// 2001:db8::/32 (RFC 3849).
constexpr std::uint32_t v6_network = 0x2001'0db8;

port_id attachment_of(const case_of& what, const ip_address& host) noexcept {
  const auto* octets = reinterpret_cast<const std::byte*>(host.octets.data());
  const std::size_t number = load_be32(host.is_v4() ? octets : octets + 4) & host_bits;
  return static_cast<port_id>(first_attachment + number * attachments_of(what) / (host_bits + 1));
}

} // namespace

std::string_view role_of(step what) noexcept {
  constexpr std::array<std::string_view, 8> names{"pass",    "pass",   "ingress", "transit",
                                                  "transit", "egress", "nat",     "nat"};
  return names[static_cast<std::size_t>(what)];
}

std::string_view way_of(step what) noexcept {
  constexpr std::array<std::string_view, 8> names{"host>host",        "host>overlay",     "host>overlay",
                                                  "overlay>function", "function>overlay", "overlay>host",
                                                  "overlay>function", "function>overlay"};
  return names[static_cast<std::size_t>(what)];
}

ip_address in_family(std::uint32_t address, ip_family family) noexcept {
  if (family == ip_family::v4)
    return ip_address::v4(address);
  ip_address out{.family = family};
  auto* octets = reinterpret_cast<std::byte*>(out.octets.data());
  store_be32(octets, v6_network);
  store_be32(octets + 4, address);
  out.octets.back() = 1;
  return out;
}

ip_prefix in_family(const ip_prefix& prefix, ip_family family) noexcept {
  return ip_prefix::make(in_family(prefix.address.v4_value(), family),
                         static_cast<std::uint8_t>(prefix.length + (family == ip_family::v4 ? 0 : 32)));
}

std::uint16_t vlan_of(const case_of& what, port_id port) noexcept {
  return what.vlans == 0 || port == in_arm || port == out_arm ? 0 : static_cast<std::uint16_t>(port + 1);
}

std::size_t attachments_of(const case_of& what) noexcept {
  return std::max<std::size_t>(what.vlans, 1);
}

ip_prefix hosts_of(const case_of& what, std::size_t index) noexcept {
  const auto size = static_cast<std::uint32_t>((host_bits + 1) / attachments_of(what));
  const auto first =
      (what.leg == step::egress ? destination_network : source_network) + static_cast<std::uint32_t>(index) * size;
  return in_family(ip_prefix::make(ip_address::v4(first), static_cast<std::uint8_t>(32 - std::countr_zero(size))),
                   what.family);
}

port_id port_in(const case_of& what, const five_tuple& flow) noexcept {
  if (what.comes_from_overlay())
    return far_port;
  return what.leaves_function() ? out_arm : attachment_of(what, flow.source);
}

port_id port_out(const case_of& what, const five_tuple& flow) noexcept {
  if (!what.comes_from_overlay())
    return far_port;
  return what.enters_function() ? in_arm : attachment_of(what, flow.destination);
}

chain_path path_at(std::size_t index) noexcept {
  constexpr std::uint32_t previous_edges = 0xcb00'7101, next_edges = 0xc633'6401; // 203.0.113.1, 198.51.100.1
  const auto number = static_cast<std::uint32_t>(index);
  return {.spi = 100 + 2 * number,
          .previous = ip_address::v4(previous_edges + number / neighbour_edges % neighbour_edges),
          .next = ip_address::v4(next_edges + number % neighbour_edges),
          .tag = static_cast<std::uint16_t>(number + 1)};
}

ip_address next_edge_of(const case_of& what, const five_tuple& flow) noexcept {
  return path_at(what.is_chained() ? path_index_of(flow) : 0).next;
}

std::uint8_t service_index_of(step what) noexcept {
  const int functions_behind = what == step::ingress                                   ? 0
                               : what == step::from_function || what == step::from_nat ? 2
                                                                                       : 1;
  return static_cast<std::uint8_t>(dataplane::initial_service_index - functions_behind);
}

} // namespace glocal::bench
