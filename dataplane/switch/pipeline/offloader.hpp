#pragma once
// Hands flows to the offload (docs/design.md, "Two tiers"); offload_upkeep takes them back.
//
// An entry is made from a packet that the lcore forwards by its flow's entry: its match is that packet's own headers,
// which have passed every check, and its action is resolve()'s. Entries end with their flow's (flow_table.hpp).
//
// Threading: one thread, the lcore. Without an offload it does nothing.

#include "dataplane/switch/pipeline/burst.hpp"
#include "dataplane/switch/pipeline/bypass.hpp"
#include "dataplane/switch/pipeline/link_layer.hpp"
#include "dataplane/switch/pipeline/plan_policer.hpp"

namespace glocal::dataplane {

class offloader {
public:
  /// Of a flow at this edge, before it is offloaded: more than a request and its answer take. TCP needs none where the
  /// offload is immediate.
  static constexpr std::uint64_t least_packets = 16;
  /// How long entries outlive their process: several restarts by systemd.
  static constexpr std::chrono::seconds lease{10};

  /// What an entry needs of a packet, whose headers the slow path overwrites.
  struct sighting {
    offloaded_entrance in;
    offload_match match;
  };

  offloader(switch_context& context, const forwarding_tables& tables, flow_cache& flows, tunnel_table& tunnels,
            link_layer& link, const plan_policer& plans, const bypass& shortcuts)
      : context_{context}, back_end_{context.config.offloads_to},
        traits_{back_end_ != nullptr ? back_end_->traits() : offload_traits{}}, tables_{tables}, cache_{flows},
        offloaded_{flows.table().offloaded()}, tunnels_{tunnels}, link_{link}, plans_{plans}, bypass_{shortcuts} {}

  /// From the packets that are about to take the fast path.
  /// REQUIRES: the burst is matched, and none of its packets has been forwarded.
  void learn(const burst& packets) noexcept {
    if (back_end_ != nullptr)
      learn_from(packets);
  }

  // A SYN gives its direction an entry once the slow path has forwarded it, so the handshake's ACK finds one.
  /// Of packet `i` before it takes the slow path, if it is a SYN whose place depends on its headers.
  [[nodiscard]] std::optional<sighting> read_syn(const burst& packets, std::size_t i) const noexcept {
    return traits_.is_immediate && packets.is_other(i) ? read_syn(packets.others[i]) : std::nullopt;
  }
  void learn_from_syn(const sighting& seen) noexcept;
  /// For those whose place is their port. They may have been held. REQUIRES: the packet has been forwarded.
  void learn_if_syn(const arrival& in) noexcept {
    if (traits_.is_immediate && (in.parsed.tcp_flags & tcp_flag::syn) != 0 && in.where.is_port())
      learn_from_syn(in);
  }

  /// Fills `step.out` for the packets of `tuple` that take the step. Nothing if the offload can't forward them, or not
  /// yet. REQUIRES: the flow's path and routes are current.
  [[nodiscard]] std::optional<offload_action> finish(offloaded_step& step, const five_tuple& tuple) noexcept;
  /// REQUIRES: as of finish().
  [[nodiscard]] forwarding_query query_of(const offloaded_step& step) const noexcept;
  /// Nothing unless the step's packets skip functions. REQUIRES: as of finish().
  [[nodiscard]] std::optional<shortcut_way> shortcut_of(const offloaded_step& step) const noexcept;
  /// The meters of the step's packets; nothing if the offload can't apply them.
  [[nodiscard]] std::optional<meter_pair> meters_for(const offloaded_step& step,
                                                     const five_tuple& tuple) const noexcept;
  [[nodiscard]] std::uint32_t meters_generation() const noexcept { return plans_.generation(); }

private:
  void learn_from(const burst& packets) noexcept;
  void learn_from_syn(const arrival& in) noexcept;
  [[nodiscard]] std::optional<sighting> read_syn(const fast_packet& in) const noexcept;
  [[nodiscard]] std::optional<sighting> read(const fast_packet& in) const noexcept;
  [[nodiscard]] bool is_ripe(std::uint32_t flow, std::uint8_t protocol) const noexcept;
  void put(const sighting& seen, flow_table::entry entry) noexcept;
  [[nodiscard]] bool deliver(const forwarding_action& wanted, const five_tuple& tuple, offload_action& action,
                             offloaded_exit& out) const noexcept;
  [[nodiscard]] bool encapsulate(const forwarding_action& wanted, const five_tuple& tuple, offload_action& action,
                                 offloaded_exit& out) noexcept;

  switch_context& context_;
  offload* const back_end_;
  const offload_traits traits_;
  const forwarding_tables& tables_;
  flow_cache& cache_;
  offload_table& offloaded_;
  tunnel_table& tunnels_;
  link_layer& link_;
  const plan_policer& plans_;
  const bypass& bypass_;
};

} // namespace glocal::dataplane
