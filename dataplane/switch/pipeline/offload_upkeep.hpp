#pragma once
// Keeps the offload's entries right: counts their packets, and stops those that a change concerns.
//
// A change of a path, a port, the RLOCs or the secret *revokes* entries with one write, before it is made. Mappings,
// rules, sets and traces change too often for that, so all entries are *reviewed* and only the wrong ones removed: the
// first few before the next packet is sent, and the others between the next bursts. Either way a flow's next packet
// comes to the lcore, and makes its entry anew. Where an offload asks for it, the entries of a re-steered path get
// their new action without a packet.
//
// Threading: one thread, the lcore. Without an offload it does nothing.

#include "dataplane/switch/pipeline/offloader.hpp"

namespace glocal::dataplane {

class offload_upkeep {
public:
  /// Counters are so late at most, and a neighbour's new MAC address is.
  static constexpr std::chrono::milliseconds collect_interval{100};
  /// An entry without packets makes room after so long; sooner if it is only a SYN's, as those of a flood are.
  static constexpr std::chrono::seconds idle_timeout{10}, handshake_timeout{1};
  /// Inherited entries last so long after the lcore has its rules, while the agent opens the arms of its functions.
  static constexpr std::chrono::seconds handover{2};
  /// Entries that are looked at between two bursts.
  static constexpr std::uint32_t visited_at_once = 256;
  /// When mappings have made so many entries wrong, all are revoked, unless the offload is immediate: one that takes
  /// long over each entry would go on for seconds with those of a border that has failed.
  static constexpr std::uint32_t most_stopped_singly = 256;

  offload_upkeep(switch_context& context, const forwarding_tables& tables, flow_cache& flows, link_layer& link,
                 rewriter_arms& rewriters, offloader& maker, bypass& shortcuts)
      : context_{context}, back_end_{context.config.offloads_to}, tables_{tables}, cache_{flows},
        offloaded_{flows.table().offloaded()}, link_{link}, rewriters_{rewriters}, maker_{maker}, bypass_{shortcuts} {}

  /// Before `order` is executed.
  void prepare_for(const command& order) noexcept;
  /// Before packets are sent.
  void follow_changes() noexcept {
    if (needs_review_ || context_.trace.is_watching()) [[unlikely]]
      stop_concerned();
  }

  /// Renews the lease and reads counters; a bounded part of that.
  void keep_up() noexcept;
  [[nodiscard]] std::uint64_t deadline() const noexcept { return offloaded_.is_empty() ? UINT64_MAX : due_ns_; }

private:
  void prepare_for(const path_program& changed) noexcept;
  void stop_concerned() noexcept;
  void begin_round() noexcept;
  void visit_some() noexcept;
  void visit(std::uint32_t index) noexcept;
  [[nodiscard]] five_tuple tuple_of(const offloaded_step& step) const noexcept;
  [[nodiscard]] bool is_over(const offloaded_step& step, std::uint64_t silence_ns) const noexcept;
  [[nodiscard]] bool has_its_neighbour(const offloaded_exit& out) noexcept;
  [[nodiscard]] bool review(std::uint32_t index, const offloaded_step& step) noexcept;
  [[nodiscard]] bool follows_shortcut(std::uint32_t index, const offloaded_step& step) noexcept;
  [[nodiscard]] bool leaves_as_before(const offloaded_step& step) noexcept;
  [[nodiscard]] bool still_passes(const offloaded_step& step) const noexcept;
  [[nodiscard]] bool redirect(std::uint32_t index, offloaded_step step) noexcept;

  switch_context& context_;
  offload* const back_end_;
  const forwarding_tables& tables_;
  flow_cache& cache_;
  offload_table& offloaded_;
  link_layer& link_;
  rewriter_arms& rewriters_;
  offloader& maker_;
  bypass& bypass_;
  bool needs_review_ = false;
  /// Entries that are still to be visited in this round, of how many; and the last that was. A round that begins
  /// anew goes on from there, so that all have their turn however often that happens.
  std::uint32_t to_visit_ = 0, round_size_ = 0, last_visited_ = 0;
  /// Entries of this round that mappings have made wrong.
  std::uint32_t misrouted_ = 0;
  std::uint64_t due_ns_ = 0;
};

} // namespace glocal::dataplane
