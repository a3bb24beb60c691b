#pragma once
// Executes resolve()'s action for a packet of the slow path, with all that may be in the way: an MTU, a fragment's id,
// an edge that disagrees on the path. Sends the ICMP errors of the edge.
//
// Threading: one thread, the lcore. Only the constructor allocates.

#include "dataplane/switch/pipeline/control_path.hpp"
#include "dataplane/switch/pipeline/link_layer.hpp"
#include "dataplane/switch/pipeline/punt_path.hpp"
#include "dataplane/switch/pipeline/resolve.hpp"
#include "dataplane/switch/pipeline/split_links.hpp"
#include "dataplane/switch/tables/fragment_history.hpp"
#include "dataplane/switch/tables/tunnel_table.hpp"
#include "dataplane/wire/icmp_error.hpp"

namespace glocal::dataplane {

class egress {
public:
  egress(switch_context& context, const forwarding_tables& tables, tunnel_table& tunnels, link_layer& link,
         punt_path& punts, control_path& control);

  /// Sends the packet, holds it or drops it.
  void forward(arrival& in, const forwarding_query& query) noexcept;
  /// The same for traffic of no service.
  void forward_by_eid(arrival& in, const eid_route* route) noexcept {
    forward(in, {.where = in.where, .route = route, .counts_as_matched = in.counts_as_matched});
  }

  /// Whether forward() would find a way that takes it whole.
  [[nodiscard]] bool fits(const arrival& in, const forwarding_query& query) noexcept;
  /// Whether forward() would pass it on to another master of its link, which counts it.
  [[nodiscard]] bool leaves_to_twin(const arrival& in, const forwarding_query& query) noexcept {
    return splits_.detour(in, query).has_value();
  }
  void follow_mappings() noexcept { splits_.follow_mappings(); }

  /// Drops the packet, and tells its source why if that may be told and was not told too often.
  /// @param mtu of packet_too_big: bytes that fit. @param at the port that is in the way.
  /// @param failed the step that it could not take. On a path that rewrites the error goes back along the path.
  /// @param from the address that the error has; without it, the port's.
  void drop_with_error(arrival& in, drop_reason reason, icmp_error what, std::size_t mtu, const port_config& at,
                       const forwarding_query& failed, const std::optional<ip_address>& from = std::nullopt) noexcept;

  /// Drops a packet to an address of the attachment that nothing listens for.
  void refuse_at_own_address(arrival& in, const port_config& attachment) noexcept;
  /// Drops a frame whose next hop at `port` has not answered ARP or ND.
  void drop_undelivered(port_id port, const packet& frame) noexcept;

  /// The next packet that has waited long enough for another edge. It is to be matched again.
  [[nodiscard]] std::optional<arrival> take_disputed() noexcept;
  void drop_all() noexcept;
  [[nodiscard]] std::uint64_t deadline() const noexcept { return disputed_.deadline(); }
  [[nodiscard]] std::size_t held() const noexcept { return disputed_.items(); }

private:
  [[nodiscard]] bool let_fragment_in(const arrival& in, const path_program* path) noexcept;
  [[nodiscard]] bool wait_for_agreement(const arrival& in, const ip_address& rloc) noexcept;
  void deliver(arrival& in, const port_config& port, std::uint16_t vlan, const forwarding_query& query) noexcept;
  void encapsulate_to(arrival& in, const ip_address& rloc, overlay_header header,
                      const forwarding_query& query) noexcept;
  void deliver_to_edge(arrival& in, const port_config& attachment) noexcept;
  template <class Send>
  void send_in_pieces(arrival& in, std::size_t mtu, const Send& send_piece) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  tunnel_table& tunnels_;
  link_layer& link_;
  punt_path& punts_;
  control_path& control_;
  split_links splits_{tables_, link_};
  fragment_history fragment_history_;
  /// One packet each.
  hold_buffer<arrival, std::monostate> disputed_;
  /// By port.
  std::vector<token_bucket> errors_{max_ports};
};

} // namespace glocal::dataplane
