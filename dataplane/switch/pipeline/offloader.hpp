#pragma once
// Hands established flows to the offload, and takes them back (docs/design.md, "Two tiers").
//
// An entry is made from a packet that is about to take the fast path: its match is that packet's own headers, which
// have passed every check, and its action is resolve()'s. Whatever resolve() depends on revokes entries before it
// changes; the next packet then comes to the lcore, and makes the entry anew. Where an offload asks for it, the entries
// of a re-steered path get their new action without a packet. Entries end with their flow's (flow_table.hpp).
//
// Threading: one thread, the lcore. Without an offload it does nothing.

#include "dataplane/switch/pipeline/burst.hpp"
#include "dataplane/switch/pipeline/link_layer.hpp"

namespace glocal::dataplane {

class offloader {
public:
  /// Of a flow at this edge, before it is offloaded: more than a request and its answer take.
  static constexpr std::uint64_t least_packets = 16;
  /// Counters are so late at most, and a neighbour's new MAC address is.
  static constexpr std::chrono::milliseconds collect_interval{100};
  /// An entry without packets makes room after so long.
  static constexpr std::chrono::seconds idle_timeout{10};
  /// How long entries outlive their process: several restarts by systemd.
  static constexpr std::chrono::seconds lease{10};
  /// Inherited entries last so long after the lcore has its rules, while the agent opens the arms of its functions.
  static constexpr std::chrono::seconds handover{2};

  offloader(switch_context& context, const forwarding_tables& tables, flow_cache& flows, tunnel_table& tunnels,
            link_layer& link)
      : context_{context}, back_end_{context.config.offloads_to}, tables_{tables}, cache_{flows},
        offloaded_{flows.table().offloaded()}, tunnels_{tunnels}, link_{link} {}

  /// REQUIRES: the burst is matched, and none of its packets has been forwarded.
  void learn(const burst& packets) noexcept {
    if (back_end_ != nullptr)
      learn_from(packets);
  }
  /// Before `order` is executed.
  void revoke_for(const command& order) noexcept;
  /// Before packets are sent: while the tracer looks for some, it has to see all.
  void follow_tracer() noexcept {
    if (context_.trace.is_watching() != was_tracing_) [[unlikely]]
      tracer_changed();
  }

  /// Renews the lease and reads counters; a bounded part of that.
  void keep_up() noexcept;
  [[nodiscard]] std::uint64_t deadline() const noexcept { return offloaded_.is_empty() ? UINT64_MAX : due_ns_; }

private:
  struct finished_step {
    offload_action action;
    offloaded_step step;
  };

  /// For the packets that take `entry` at `where`. Nothing if an offload can't forward them, or not yet.
  /// REQUIRES: the flow is fresh, and on a path or of no service.
  [[nodiscard]] std::optional<finished_step> finish(flow_table::entry entry, place where, port_id in_port,
                                                    bool decapsulates, const ip_address& destination,
                                                    const inner_packet& inner) noexcept;
  [[nodiscard]] bool redirect(std::uint32_t index, const offloaded_step& step) noexcept;
  void learn_from(const burst& packets) noexcept;
  template <class Ip>
  void learn_from(const fast_packet& in, Ip ip, flow_table::entry entry) noexcept;
  void tracer_changed() noexcept;
  void look_after(std::uint32_t index) noexcept;

  switch_context& context_;
  offload* const back_end_;
  const forwarding_tables& tables_;
  flow_cache& cache_;
  offload_table& offloaded_;
  tunnel_table& tunnels_;
  link_layer& link_;
  bool was_tracing_ = false;
  /// Entries below it are still to be looked at in this round; when the next are.
  std::uint32_t to_collect_ = 0;
  std::uint64_t due_ns_ = 0;
};

} // namespace glocal::dataplane
