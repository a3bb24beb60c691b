#pragma once
// The first two stages, for all packets of a burst together: which of them may take the fast path, and what the
// exact-match table has for each. The memory that the second needs is prefetched by the first.
//
// A packet may take the fast path only if ingress::admit() would do nothing but take its outer headers or a hop off,
// or read its path's tag.
// Threading: one thread, the lcore.

#include "dataplane/switch/pipeline/burst.hpp"

namespace glocal::dataplane {

class burst_reader {
public:
  burst_reader(switch_context& context, const forwarding_tables& tables, flow_cache& flows, const punt_path& punts,
               const rewriter_arms& rewriters, ingress& in)
      : context_{context}, tables_{tables}, cache_{flows}, flows_{flows.table()}, punts_{punts}, rewriters_{rewriters},
        ingress_{in} {}

  /// Counts the frames, and makes `out` of those that go on. REQUIRES: at most max_burst_packets, which outlive `out`.
  void receive(std::span<const packet> frames, burst& out) noexcept;
  /// Finds their entries.
  void match(burst& packets) noexcept;

  /// The entry of packet `i` now: earlier packets may have changed its flow. To look all up again took 8 % of the time
  /// of a new flow.
  [[nodiscard]] flow_table::entry entry_of(const burst& packets, std::size_t i) const noexcept {
    return flows_.has_changes() ? find_again(packets, i) : packets.entries[i];
  }
  /// Makes an arrival of packet `i`; nullptr when it ends there.
  [[nodiscard]] arrival* to_slow_path(burst& packets, std::size_t i) noexcept;

private:
  void receive_alike(std::span<const packet> frames, bool are_all, burst& out) noexcept;
  void receive_singly(std::span<const packet> frames, const v4_port* port, std::uint64_t simple_bits,
                      burst& out) noexcept;
  [[nodiscard]] bool read_ipv6(const packet& frame, const v4_port& port, fast_packet& out) const noexcept;
  [[nodiscard]] bool read_rewritten(const packet& frame, const port_config& arm, fast_packet& out) const noexcept;
  [[nodiscard]] bool is_traced(const fast_packet& in) const noexcept;
  [[nodiscard]] bool read_overlay(const packet& frame, const v4_port& port, std::optional<ip_address>& last_edge,
                                  fast_packet& out) const noexcept;
  [[nodiscard]] flow_table::entry find_again(const burst& packets, std::size_t i) const noexcept;
  void admit_new_flows(burst& packets, std::size_t from) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  const flow_cache& cache_;
  flow_table& flows_;
  const punt_path& punts_;
  const rewriter_arms& rewriters_;
  ingress& ingress_;
};

} // namespace glocal::dataplane
