#pragma once
// What the switch does at the arms of functions that rewrite: NATs and proxies.
//
// A packet that such a function forwards has its path's tag. One that it sends itself, as a proxy does with all and a
// router with its ICMP errors, has none, and leaves by whichever arm the function's routes say. Here it gets the tag
// and the arm that its connection has; a proxy's new connection gets those of its client's (recent_paths.hpp). Tenants
// may have the same tuples, so that is done only where all paths are one tenant's.
//
// The agent is told of each tuple that such a function makes (flow_translated).
// Threading: one thread, the lcore. Only the constructor allocates.

#include "base/prefetch.hpp"
#include "dataplane/southbound/tag_mac.hpp"
#include "dataplane/switch/pipeline/flow_cache.hpp"
#include "dataplane/switch/pipeline/resolve.hpp"
#include "dataplane/switch/tables/recent_paths.hpp"

#include <cstring>

namespace glocal::dataplane {

class rewriter_arms {
public:
  rewriter_arms(switch_context& context, const forwarding_tables& tables, flow_cache& flows);

  /// The arm that a packet counts as having come by, and its path's tag.
  struct tagged_exit {
    /// nullptr: its path can't be told.
    const port_config* arm = nullptr;
    std::uint16_t tag = 0;
  };

  /// The tag that the frame's destination stands for at this arm, or 0.
  [[nodiscard]] static std::uint16_t tag_in_mac(const port_config& arm, const std::byte* frame) noexcept {
    mac_address destination;
    std::memcpy(destination.octets.data(), frame, destination.octets.size()); // destination_mac() would be a call
    return arm.tags_in_macs ? tag_of_mac(arm_end::edge, destination) : std::uint16_t{0};
  }
  /// Of a packet that came by `arm` without a VLAN. @param tuple nullptr for a fragment. REQUIRES: arm.rewrites.
  [[nodiscard]] tagged_exit exit_of(const port_config& arm, const std::byte* frame, const five_tuple* tuple,
                                    bool is_icmp_error = false) const noexcept;
  /// Makes a packet that came by `arm` look as if it had its path's VLAN, if its path can be told.
  /// @return the arm that it counts as having come by. REQUIRES: arm.rewrites.
  [[nodiscard]] const port_config& recognise(const port_config& arm, arrival& in) const noexcept;

  /// A border that has not seen a hairpin's receiver send knows its NAT, but guesses the instances inside of that.
  /// Gives a packet that comes out of the NAT the path that its connection has here.
  void correct_hairpin(arrival& in) const noexcept;

  /// Whether note() has anything to do. @param came_by the arm of a function that rewrites, or `no_port`.
  [[nodiscard]] static bool is_to_note(port_id came_by, const forwarding_query& query) noexcept {
    if (query.path == nullptr || query.step.way != direction::forward)
      return false;
    const auto* hop = query.hop();
    return came_by != no_port || (hop != nullptr && hop->vlan != 0);
  }
  /// Of what note() reads and writes for each packet.
  void prefetch(std::uint32_t flow) const noexcept { prefetch_line(&flows_.table().about(flow).role); }
  /// A packet of this flow takes the step of `query`. REQUIRES: is_to_note().
  void note(port_id came_by, std::uint32_t flow, const forwarding_query& query, const five_tuple& tuple,
            std::uint8_t tcp_flags) noexcept {
    if (note_role(came_by, flow, query, tuple.protocol, tcp_flags))
      note_client(query, tuple);
  }
  /// Its two parts, for the fast path, where few packets need their tuple. The first says whether the second is due:
  /// the packet is a TCP client's, and enters a function that rewrites.
  [[nodiscard]] bool note_role(port_id came_by, std::uint32_t flow, const forwarding_query& query,
                               std::uint8_t protocol, std::uint8_t tcp_flags) noexcept;
  void note_client(const forwarding_query& query, const five_tuple& tuple) noexcept;
  /// is_to_note() and note(), on the slow path.
  void note(const arrival& in, std::uint32_t flow, const forwarding_query& query) noexcept {
    const auto* port = in.parsed.vlan != 0 ? tables_.ports().find(in.frame.in_port) : nullptr;
    const auto came_by = port != nullptr && port->rewrites ? port->id : no_port;
    if (is_to_note(came_by, query) && !in.parsed.is_icmp_error) [[unlikely]]
      note(came_by, flow, query, in.parsed.tuple, in.parsed.tcp_flags);
  }

private:
  struct crossing {
    /// nullptr: there is none.
    const path_hop* hop = nullptr;
    direction way = direction::forward;
  };

  [[nodiscard]] crossing crossing_of_untagged(const port_config& arm, const five_tuple& tuple,
                                              bool is_icmp_error) const noexcept;
  /// Of the path in this slot, or `none`.
  [[nodiscard]] crossing crossing_of_connection(const port_config& arm, std::uint32_t tenant,
                                                const five_tuple& tuple) const noexcept;
  /// Nothing unless exactly one tenant has that connection through the arm.
  [[nodiscard]] crossing crossing_among_tenants(const port_config& arm, const five_tuple& tuple) const noexcept;
  [[nodiscard]] tagged_exit exit_by(crossing found) const noexcept;
  [[nodiscard]] const path_hop* tagged_hop_at(std::uint32_t slot, port_id arm) const noexcept;
  void tell_of_translation(port_id arm, flow_identity& identity, std::uint8_t protocol,
                           std::uint8_t tcp_flags) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  flow_cache& flows_;
  recent_paths recent_;
};

} // namespace glocal::dataplane
