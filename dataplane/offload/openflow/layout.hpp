#pragma once
// What each entry in the switch looks like (docs/openflow.md, "The tables").
//
//   table 0   wiring: each port to and from the software switch, under a tag of its own. No timeout.
//             gates: a port's packets go on to the flows. They hold under a hard timeout, which is the offload's lease.
//   flows     one entry for each 5-tuple and ingress; it names a step in the metadata.
//   steps     one entry for each action that flows share. A packet without a step goes to the software switch.
//
// A tunnel port of Open vSwitch takes its addresses and next hop from the kernel, and copies neither TTL nor DSCP of a
// packet behind NSH. So it only ever sees addresses of 240.0.0.0/4 that hold a peer's number, the TTL and the traffic
// class, and entries on the bridge's local port translate between these and the real outer header. The RLOC stays the
// software switch's alone, and a packet that misses after decapsulation reaches it as it came.
//
// Threading: values and pure functions.

#include "dataplane/offload/openflow/entry_slots.hpp"
#include "dataplane/offload/openflow/table_entry.hpp"

namespace glocal::dataplane::openflow {

/// The tunnel port's own address is on the bridge with this length, and its network is routed by the gateway there.
inline constexpr std::uint32_t tunnel_network = 0xf000'0000, tunnel_address = tunnel_network + 1,
                               tunnel_gateway = tunnel_network + 2;
inline constexpr unsigned tunnel_network_length = 4, tunnel_link_length = 30;

/// Peers are numbered 1 to this in each direction; ingresses and steps 1 to the other.
inline constexpr std::uint32_t max_peer = 2046, max_metadata_number = 0xff'ffff;

struct wired_port {
  port_id id = 0;
  std::uint32_t number = 0;
  std::uint16_t vlan = 0;
  bool is_underlay = false;

  bool operator==(const wired_port&) const = default;
};

/// The outer header between this edge and another, in one direction, as it is on the underlay.
struct tunnel_peer {
  bool is_inbound = false;
  port_id port = no_port;
  std::uint32_t source = 0, destination = 0;
  std::uint16_t udp_port = 0;
  /// Inbound, the source's is not known.
  mac_address destination_mac{}, source_mac{};

  auto operator<=>(const tunnel_peer&) const = default;
};

/// GPE and NSH.
struct tunnel_shim {
  std::uint32_t vni = 0, spi = 0;
  std::uint8_t si = 0, ttl = 0;
  bool carries_v6 = false;
  std::array<std::uint32_t, 4> context{};

  auto operator<=>(const tunnel_shim&) const = default;
};

[[nodiscard]] tunnel_peer peer_of(const offload_match& from_tunnel) noexcept;
[[nodiscard]] tunnel_peer peer_of(const offload_action& into_tunnel) noexcept;
[[nodiscard]] tunnel_shim shim_of(const offload_outer_headers& outer) noexcept;

/// Where the packets of a step come from.
struct step_ingress {
  /// `no_port`: out of a tunnel.
  port_id port = no_port;
  bool is_v6 = false;

  auto operator<=>(const step_ingress&) const = default;
};

struct step_action {
  bool decrements_ttl = false;
  /// By this port, or into the tunnel of this peer; 0: none.
  port_id port = no_port;
  std::uint32_t peer = 0;
  mac_address source{};
  /// Nothing: each flow's entry has its own.
  std::optional<mac_address> destination{};
  tunnel_shim shim{};

  auto operator<=>(const step_action&) const = default;
};

struct layout {
  /// In the metadata, tells the edge's packets from those of other controllers.
  std::uint16_t mark = 0;
  std::uint8_t flow_table = 1;
  /// Numbers of the switch's ports.
  std::uint32_t software = 0, tunnel = 0;
  /// Of the local port.
  mac_address local_mac{};
  /// Those that the switch has.
  std::map<port_id, wired_port> ports{};

  bool operator==(const layout&) const = default;

  [[nodiscard]] table_entry to_software(const wired_port& port) const;
  [[nodiscard]] table_entry from_software(const wired_port& port) const;
  [[nodiscard]] table_entry gate(const wired_port& port, std::uint16_t lease_s) const;
  /// For the port's packets without a step.
  [[nodiscard]] table_entry miss(const wired_port& port) const;
  [[nodiscard]] table_entry flow_miss() const;

  enum class guarded : std::uint8_t { tcp_flags, fragments, ttl };
  /// They give no step to packets that an offload must not forward.
  [[nodiscard]] std::vector<std::pair<guarded, table_entry>> guards() const;

  /// @param ingress tag_of() its port, or the number of its arrival. @param step 0: none.
  /// @param destination unless the step has it.
  [[nodiscard]] table_entry flow(const offload_match& match, std::uint32_t ingress, std::uint32_t step,
                                 const std::optional<mac_address>& destination) const;
  /// Nothing if the switch lacks one of its ports.
  [[nodiscard]] std::optional<table_entry> step(std::uint32_t number, const step_ingress& from,
                                                const step_action& action) const;

  /// Those that the tunnel port needs whatever its peers are.
  [[nodiscard]] std::vector<table_entry> tunnel_basics() const;
  /// Outbound: on to the underlay. Inbound: what has missed, to the software switch.
  [[nodiscard]] table_entry behind_tunnel(std::uint32_t number, const tunnel_peer& peer, const wired_port& port) const;
  [[nodiscard]] table_entry tunnel_gate(std::uint32_t number, const tunnel_peer& peer, const wired_port& port,
                                        std::uint16_t lease_s) const;
  /// Takes off one shim of one inbound peer, and puts it on again for packets without a step.
  [[nodiscard]] std::array<table_entry, 2> arrival(std::uint32_t number, std::uint32_t peer,
                                                   const tunnel_shim& shim) const;

  /// A frame that, sent to the local port, takes the way of a miss through these entries and comes to the controller.
  /// All behind its UDP header comes back unchanged.
  [[nodiscard]] bytes probe(std::uint64_t nonce) const;
  [[nodiscard]] std::vector<table_entry> probe_entries() const;
};

/// Arrivals are numbered from here on.
inline constexpr std::uint32_t first_arrival = max_ports + 2;

} // namespace glocal::dataplane::openflow
