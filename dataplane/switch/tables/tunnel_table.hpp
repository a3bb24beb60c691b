#pragma once
// Ways to remote RLOCs, made when first used and kept: outer headers ready to copy, and the next hop on the underlay.
//
// Threading: one thread. Only the constructor allocates.

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/southbound/southbound.hpp"
#include "dataplane/switch/tables/hash_index.hpp"
#include "dataplane/switch/tables/port_table.hpp"

namespace glocal::dataplane {

/// Our edges are spoken to with NSH, and sites in plain LISP.
enum class tunnel_format : std::uint8_t { plain, service_path };

[[nodiscard]] inline tunnel_format format_of(const overlay_header& header) noexcept {
  return header.has_nsh ? tunnel_format::service_path : tunnel_format::plain;
}

class tunnel_table {
public:
  struct way {
    ip_address rloc;
    tunnel_format format = tunnel_format::plain;
    tunnel through;
    /// On the underlay; its MAC address is the neighbour table's business.
    ip_address next_hop;
  };

  /// @param vxlan_rlocs as of switch_config. @param omits_checksum no tunnel has a UDP checksum.
  explicit tunnel_table(std::size_t capacity, std::vector<ip_address> vxlan_rlocs = {}, bool omits_checksum = false)
      : ways_{capacity}, index_{capacity}, vxlan_rlocs_{std::move(vxlan_rlocs)}, omits_checksum_{omits_checksum} {
    recent_.fill(none);
  }

  /// The way to `rloc` now, by its detour if it has one; nothing when no underlay port leads there. Cost: O(ports).
  [[nodiscard]] std::optional<way> plan(const ip_address& rloc, tunnel_format format,
                                        const port_table& ports) const noexcept;

  /// As plan(), but kept; nullptr for nothing. When the table is full it starts afresh. Cost: as find_recent(), or one
  /// hash when known.
  [[nodiscard]] const way* find_or_make(const ip_address& rloc, tunnel_format format,
                                        const port_table& ports) noexcept {
    const auto* recent = find_recent(rloc, format);
    return recent != nullptr ? recent : search_or_make(rloc, format, ports);
  }

  /// As find_or_make(), of those used last; else nullptr. Cost: a few ns.
  [[nodiscard]] const way* find_recent(const ip_address& rloc, tunnel_format format) const noexcept {
    const auto at = recent_[recent_slot(rloc, format)];
    return at != none && ways_[at].format == format && ways_[at].rloc == rloc ? &ways_[at] : nullptr;
  }

  /// Forgets all: underlay ports changed.
  void clear() noexcept;
  /// Takes over `ways`, which then holds what was there: those RLOCs are reached by them from now on.
  void set_detours(std::vector<detour>& ways) noexcept {
    detours_.swap(ways);
    clear();
  }

private:
  [[nodiscard]] const way* search_or_make(const ip_address& rloc, tunnel_format format,
                                          const port_table& ports) noexcept;
  [[nodiscard]] static std::size_t recent_slot(const ip_address& rloc, tunnel_format format) noexcept {
    const auto& o = rloc.octets;
    return (o[2] * 7u + o[3] + o[15] + static_cast<unsigned>(format) * 32u) % 64;
  }

  pool<way> ways_;
  hash_index index_;
  std::array<std::uint32_t, 64> recent_;
  std::vector<detour> detours_;
  std::vector<ip_address> vxlan_rlocs_;
  bool omits_checksum_;
};

} // namespace glocal::dataplane
