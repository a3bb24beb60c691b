#pragma once
// Forwards TCP and UDP packets of both IP versions, from hosts, functions and other edges, without parsing or copying
// them: those that need nothing but their entry, and IPv4 from hosts that a rule lets pass without one.
//
// It executes resolve()'s action or nothing. Whatever is unusual about a packet, its flow or its way out leaves it to
// the slow path, untouched; edge_switch_burst_test.cpp compares the two. So does a SYN, whose MSS may be clamped.
// Threading: one thread, the lcore.

#include "dataplane/switch/pipeline/burst_reader.hpp"
#include "dataplane/switch/pipeline/bypass.hpp"
#include "dataplane/switch/pipeline/flow_ender.hpp"
#include "dataplane/switch/pipeline/plan_policer.hpp"

namespace glocal::dataplane {

class fast_path {
public:
  fast_path(switch_context& context, const forwarding_tables& tables, flow_cache& flows, tunnel_table& tunnels,
            link_layer& link, rewriter_arms& rewriters, const burst_reader& reader, const flow_ender& ender,
            const plan_policer& plans, bypass& shortcuts)
      : context_{context}, tables_{tables}, ports_{tables.ports()}, cache_{flows}, flows_{flows.table()},
        tunnels_{tunnels}, link_{link}, rewriters_{rewriters}, reader_{reader}, ender_{ender}, plans_{plans},
        bypass_{shortcuts} {}

  /// Forwards the packets from number `from` on, as far as it can. @return the first that it can't, or their count.
  [[nodiscard]] std::size_t forward(const burst& packets, std::size_t from) noexcept {
    // New flows come together, and each needs an entry.
    const bool is_hopeless = from == packets.count || (context_.config.entries_by_eid && !packets.entries[from]);
    return is_hopeless ? from : forward_some(packets, from);
  }

private:
  /// IPv4 from a host or a function.
  struct simple_arrival {
    const packet& frame;
    const v4_port& port;
    simple_packet ip;
  };

  /// Where such packets leave the edge. Most of a burst take one way: to the router or the function behind one port.
  /// Found once, it is no part of each packet's cost.
  struct shared_way {
    /// For all packets whose destination is outside of `near`; `no_port`: for none.
    port_id through = no_port;
    /// resolve() has sent traffic of no service from port `from` with this route there; nullptr: not known.
    port_id from = no_port;
    const eid_route* route = nullptr;
    std::uint16_t mtu = 0;
    wire_subnet near = wire_subnet::everything();
    tx_queues::queue* queue = nullptr;
    /// How frames begin there.
    std::array<std::uint8_t, 12> addresses{};
    /// The packets of the burst that are about to leave, as they came in: so far they stand side by side.
    const packet *begin = nullptr, *end = nullptr;
    /// Whether the edge is a router to where they come from.
    bool is_hop = false;

    [[nodiscard]] bool carries(const simple_packet& ip) const noexcept {
      return !near.contains(ip.wire_destination()) && ip.ip_bytes() <= mtu;
    }
  };

  // What returns false has done nothing to the packet.
  [[nodiscard]] std::size_t forward_some(const burst& packets, std::size_t from) noexcept;
  template <class Ip, class Send>
  [[nodiscard]] bool follow_entry(Ip ip, const packet& frame, place where, port_id rewriter_arm,
                                  flow_table::entry entry, const Send& send) noexcept;
  template <class Ip, class Send>
  [[nodiscard]] bool send_or_skip(Ip ip, const packet& frame, std::uint32_t flow, const forwarding_query& query,
                                  const Send& send) noexcept;
  template <class Ip, class Send>
  [[nodiscard]] bool send_within_plans(Ip ip, const forwarding_query& query, const Send& send) noexcept;
  [[nodiscard]] bool forward_hit(const simple_arrival& in, flow_table::entry entry) noexcept;
  [[nodiscard]] bool forward_hit(const fast_packet& in, flow_table::entry entry) noexcept;
  [[nodiscard]] bool send(const simple_arrival& in, const forwarding_query& query) noexcept;
  template <class Ip>
  [[nodiscard]] bool send(const fast_packet& in, Ip ip, const forwarding_query& query) noexcept;
  template <class Ip>
  [[nodiscard]] const mac_address* neighbour_at(port_id port, Ip ip) noexcept;
  [[nodiscard]] bool send_to_rewriter(const simple_arrival& in, const forwarding_query& query) noexcept;
  template <class Ip>
  [[nodiscard]] bool send_into_tunnel(const packet& frame, Ip ip, std::uint8_t tag_bytes, bool is_hop,
                                      const ip_address& rloc, const overlay_header& header) noexcept;

  // Traffic of no service without entries.
  [[nodiscard]] bool passes_without_entry(const v4_port& port) const noexcept;
  [[nodiscard]] bool forward_miss(const simple_arrival& in, classifier_answer answer) noexcept;
  [[nodiscard]] std::size_t forward_misses(const burst& packets, std::size_t from) noexcept;
  [[nodiscard]] bool pass(const simple_arrival& in, const eid_table::tenant_routes& routes) noexcept;

  // Runs of packets that go the way of the one before them. There are none where packets have to find their meters.
  [[nodiscard]] std::size_t alike_from(const burst& packets, std::size_t from) const noexcept;
  [[nodiscard]] std::size_t follow_way_hits(const burst& packets, std::size_t from) noexcept;
  [[nodiscard]] std::size_t follow_way_misses(const burst& packets, std::size_t from,
                                              const eid_table::tenant_routes& routes) noexcept;
  [[nodiscard]] bool find_way(const simple_arrival& in, port_id port) noexcept;
  void take_way(const simple_arrival& in) noexcept;
  void send_on_way() noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  const port_table& ports_;
  flow_cache& cache_;
  flow_table& flows_;
  tunnel_table& tunnels_;
  link_layer& link_;
  rewriter_arms& rewriters_;
  const burst_reader& reader_;
  const flow_ender& ender_;
  const plan_policer& plans_;
  bypass& bypass_;
  shared_way way_;
};

} // namespace glocal::dataplane
