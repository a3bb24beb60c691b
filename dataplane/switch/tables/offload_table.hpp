#pragma once
// The entries that one lcore has put into its offload: whose they are, and where their packets are counted.
//
// Invariants: each that forwards belongs to a flow that has entries in the flow table, which removes them with those.
// What an entry has forwarded is counted once. A removed entry stays here until the offload has its last counts, which
// may be after its flow has ended.
// Threading: one thread. Only the constructor allocates.

#include "dataplane/offload/offload.hpp"
#include "dataplane/southbound/counters.hpp"
#include "dataplane/southbound/subscriber_meter.h"
#include "dataplane/switch/tables/flow.hpp"
#include "dataplane/switch/tables/flow_program.hpp"

#include <span>
#include <vector>

namespace glocal::dataplane {

/// Counts packets that take `step` at `where`.
inline void count_step(path_counters& on, place where, path_step step, offload_counts passed) noexcept {
  if (where.is_path())
    on.passing.add(passed.packets);
  else if (step.position == 0) {
    on.packets[static_cast<std::size_t>(step.way)].add(passed.packets);
    on.bytes[static_cast<std::size_t>(step.way)].add(passed.ip_bytes);
  }
}

/// Of a packet's sender and of its receiver, by meter_up and meter_down; null where that is no subscriber here.
using meter_pair = std::array<subscriber_meter*, 2>;

/// How an entry's packets come in.
struct offloaded_entrance {
  place where;
  port_id port = no_port;
  /// As of fast_packet.
  port_id rewriter_arm = no_port;
  /// Of the outer headers or the path's VLAN tag.
  std::uint8_t header_bytes = 0;
  bool decapsulates = false;
};

/// How they leave.
struct offloaded_exit {
  port_id port = no_port;
  /// Of the outer headers or the path's VLAN tag.
  std::uint8_t header_bytes = 0;
  /// The flow whose tally they go into, or `none`. That of another flow than theirs ends the entry before it goes.
  std::uint32_t tally = none;
  /// How many functions they skip, and whether those are all.
  std::uint8_t skips = 0;
  bool skips_all = false;
  /// Nothing where the path's tag is the MAC address.
  std::optional<ip_address> next_hop{};
  mac_address next_hop_mac{};
  /// Of the tunnel, if there is one.
  ip_address rloc{};
  meter_pair meters{};

  bool operator==(const offloaded_exit&) const = default;
};

/// What the lcore has to know of an entry to count its packets, and to tell whether it is still right.
struct offloaded_step {
  /// `none` once the flow has ended.
  std::uint32_t flow = none;
  path_step step;
  /// Of its path; `flow::no_account` for traffic of no service.
  std::uint16_t account = flow::no_account;
  bool is_tcp = false;
  offloaded_entrance in;
  offloaded_exit out;
  /// Of the EID table, the rules and the meters by which it was last found to be right.
  std::uint32_t eid_generation = 0, rules_generation = 0, meters_generation = 0;
};

class offload_table {
public:
  /// @param back_end null: there is none, and the table stays empty. All outlive the table.
  offload_table(offload* back_end, std::span<flow> flows, std::span<flow_tally> tallies, counters& counted);

  [[nodiscard]] bool is_empty() const noexcept { return records_.used() == 0; }
  /// Flows that have had packets in the offload count as used at this time.
  void set_time(std::uint64_t now_ns) noexcept { now_ns_ = now_ns; }

  /// Adds or changes the entry, if there is room.
  void put(const offload_entry& entry, const offloaded_step& step) noexcept;
  /// Counts what the flow's entries have forwarded.
  void collect_flow(std::uint32_t flow) noexcept {
    if (!is_empty())
      for (auto index = first_of_flow_[flow]; index != none; index = records_[index].next)
        (void)collect(index);
  }
  /// @param keeps_resteered but for those that await_action(), and for which redirect() or remove() will follow.
  void remove_flow(std::uint32_t flow, bool keeps_resteered = false) noexcept {
    if (!is_empty() && first_of_flow_[flow] != none)
      remove_all_of(flow, keeps_resteered);
  }
  /// A SYN, FIN or RST of the flow has come to the lcore, which has to know what was acknowledged before it, and what
  /// is after it. Where counts are late, only packets can tell that, so the entries go.
  void follow_connection(std::uint32_t flow) noexcept {
    if (is_immediate_)
      collect_flow(flow);
    else
      remove_flow(flow);
  }
  /// The flow's index may be another's from now on. REQUIRES: remove_flow().
  void forget_flow(std::uint32_t flow) noexcept {
    while (!is_empty() && first_of_flow_[flow] != none)
      unlink(first_of_flow_[flow]);
  }

  // For a walk over all entries, whose indices are below high_water().
  [[nodiscard]] std::uint32_t high_water() const noexcept { return records_.high_water(); }
  /// Null where no entry has this index, or it is removed.
  [[nodiscard]] const offloaded_step* find(std::uint32_t index) const noexcept {
    return records_[index].what == state::forwarding ? &records_[index].step : nullptr;
  }
  /// The entry is right by these generations, too.
  void confirm(std::uint32_t index, std::uint32_t eid_generation, std::uint32_t rules_generation,
               std::uint32_t meters_generation) noexcept {
    records_[index].step.meters_generation = meters_generation;
    records_[index].step.eid_generation = eid_generation;
    records_[index].step.rules_generation = rules_generation;
  }
  /// Whether it is removed, and remove() has to be called again for its last counts.
  [[nodiscard]] bool is_leaving(std::uint32_t index) const noexcept { return records_[index].what == state::leaving; }
  /// As of offload.
  [[nodiscard]] bool awaits_action(std::uint32_t index) const noexcept {
    return back_end_->awaits_action(records_[index].handle);
  }
  /// False if the offload can't do that.
  [[nodiscard]] bool redirect(std::uint32_t index, const offload_action& action, const offloaded_step& step) noexcept;
  /// As of offload.
  void extend(std::uint32_t index, std::uint64_t until_ns) noexcept {
    back_end_->extend(records_[index].handle, until_ns);
  }
  /// Counts what the entry has forwarded. @return for how long it has had no packet, in nanoseconds.
  [[nodiscard]] std::uint64_t collect(std::uint32_t index) noexcept;
  void remove(std::uint32_t index) noexcept;

private:
  enum class state : std::uint8_t { free, forwarding, leaving };
  struct record {
    offloaded_step step;
    offload::handle handle = 0;
    /// Among those of its flow.
    std::uint32_t previous = none, next = none;
    offload_counts counted;
    std::uint64_t used_ns = 0;
    state what = state::free;
  };

  void remove_all_of(std::uint32_t flow, bool keeps_resteered) noexcept;
  void link(std::uint32_t index, const offloaded_step& step) noexcept;
  void unlink(std::uint32_t index) noexcept;

  offload* const back_end_;
  const bool is_immediate_, takes_meters_;
  const std::span<flow> flows_;
  const std::span<flow_tally> tallies_;
  counters& counted_;
  pool<record> records_;
  /// Indices of records.
  std::vector<std::uint32_t> of_handle_, first_of_flow_;
  std::uint64_t now_ns_ = 0;
};

} // namespace glocal::dataplane
