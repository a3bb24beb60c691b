#pragma once
// An entry of an OpenFlow 1.3 table: its match and actions, kept in the form that they have on the wire.
//
// Sources: OpenFlow 1.3.5 sections 7.2.3 to 7.2.5; ovs-fields(7) and ovs-actions(7) for what is marked as an extension.
// Threading: values.

#include "base/bytes.hpp"
#include "base/net.hpp"

#include <optional>

namespace glocal::dataplane::openflow {

/// Reserved port numbers.
inline constexpr std::uint32_t ingress_port = 0xffff'fff8, controller_port = 0xffff'fffd, local_port = 0xffff'fffe;

/// In a `vlan_vid` that stands for a tag.
inline constexpr std::uint16_t vlan_present = 0x1000;

struct field {
  std::uint16_t oxm_class = 0;
  std::uint8_t number = 0, value_bytes = 0;
  /// 0 unless the class is 0xffff.
  std::uint32_t experimenter = 0;
};

namespace fields {
inline constexpr std::uint16_t basic = 0x8000, nicira = 1, vendor = 0xffff;
inline constexpr std::uint32_t onf = 0x4f4e'4600, nsh = 0x005a'd650;

inline constexpr field in_port{basic, 0, 4}, metadata{basic, 2, 8}, eth_dst{basic, 3, 6}, eth_src{basic, 4, 6},
    eth_type{basic, 5, 2}, vlan_vid{basic, 6, 2}, ip_dscp{basic, 8, 1}, ip_ecn{basic, 9, 1}, ip_proto{basic, 10, 1},
    ipv4_src{basic, 11, 4}, ipv4_dst{basic, 12, 4}, tcp_src{basic, 13, 2}, tcp_dst{basic, 14, 2}, udp_src{basic, 15, 2},
    udp_dst{basic, 16, 2}, arp_op{basic, 21, 2}, arp_spa{basic, 22, 4}, arp_tpa{basic, 23, 4}, arp_sha{basic, 24, 6},
    arp_tha{basic, 25, 6}, ipv6_src{basic, 26, 16}, ipv6_dst{basic, 27, 16}, tunnel_id{basic, 38, 8};

// Extensions.
inline constexpr field tcp_flags{vendor, 42, 2, onf}, packet_type{basic, 44, 4}, ip_frag{nicira, 26, 1},
    ip_ttl{nicira, 29, 1}, tunnel_src{nicira, 31, 4}, tunnel_dst{nicira, 32, 4}, nsh_flags{vendor, 1, 1, nsh},
    nsh_md_type{vendor, 2, 1, nsh}, nsh_next_protocol{vendor, 3, 1, nsh}, nsh_spi{vendor, 4, 4, nsh},
    nsh_si{vendor, 5, 1, nsh}, nsh_ttl{vendor, 10, 1, nsh};
/// @param index 0 to 3.
[[nodiscard]] constexpr field nsh_context(std::size_t index) noexcept {
  return {vendor, static_cast<std::uint8_t>(6 + index), 4, nsh};
}
} // namespace fields

/// The low `count` bytes of `value`, in network order.
void append_number(bytes& to, std::uint64_t value, std::size_t count);
/// Zeros, until what begins at `start` is a multiple of 8 bytes long.
void append_padding(bytes& to, std::size_t start);
/// Writes the length of what begins at `start` into its third and fourth byte, where every OpenFlow structure has it.
void store_length(bytes& to, std::size_t start) noexcept;

/// REQUIRES: a field comes after those that it depends on.
class match {
public:
  match& is(field which, std::uint64_t value);
  match& is(field which, std::uint64_t value, std::uint64_t mask);
  match& is(field which, const mac_address& value);
  match& is(field which, const ip_address& value);

  [[nodiscard]] const bytes& wire() const noexcept { return wire_; }
  bool operator==(const match&) const = default;

private:
  bytes wire_;
};

class actions {
public:
  actions& output(std::uint32_t port);
  actions& push_vlan(std::uint16_t vlan);
  actions& pop_vlan();
  actions& decrement_ttl();
  actions& set(field which, std::uint64_t value);
  actions& set(field which, const mac_address& value);

  // Extensions.
  /// Offsets count from a field's lowest bit. REQUIRES: neither field has an experimenter.
  actions& copy(field from, unsigned from_offset, field to, unsigned to_offset, unsigned bits);
  /// Takes the outermost header off, Ethernet or NSH.
  actions& pop_header();
  actions& push_ethernet();
  /// Of MD type 1.
  actions& push_nsh();

  [[nodiscard]] const bytes& wire() const noexcept { return wire_; }
  bool operator==(const actions&) const = default;

private:
  /// @return where it begins.
  std::size_t begin(std::uint16_t type);
  std::size_t begin_extension(std::uint16_t subtype);
  actions& end(std::size_t start);

  bytes wire_;
};

struct table_entry {
  std::uint8_t table = 0;
  std::uint16_t priority = 0;
  match when{};
  /// Executed at once; and added to the action set, which is executed after the last table.
  actions applied{}, written{};
  std::optional<std::uint64_t> metadata{};
  std::optional<std::uint8_t> next_table{};
  /// In seconds; 0: none.
  std::uint16_t idle_timeout = 0, hard_timeout = 0;

  /// Whether a switch takes the one for a new version of the other.
  [[nodiscard]] bool replaces(const table_entry& other) const noexcept {
    return table == other.table && priority == other.priority && when == other.when;
  }
  bool operator==(const table_entry&) const = default;
};

} // namespace glocal::dataplane::openflow
