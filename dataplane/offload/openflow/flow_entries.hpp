#pragma once
// The switch's entries for flows, and the steps that they share: it follows the lcores' slots.
//
// A revocation closes the steps of a path, or the gates, so that packets go to the software switch. The lcores confirm
// each entry that still holds, with the action that it has now. When none is left in doubt the steps open again, so an
// entry of a flow is not written at all. One that is not confirmed within `grace_ns` is deleted.
//
// Threading: one thread.

#include "dataplane/offload/openflow/tunnel_entries.hpp"

namespace glocal::dataplane::openflow {

class flow_entries {
public:
  /// Three of the lcore's rounds over its entries.
  static constexpr std::uint64_t grace_ns = 300 * millisecond_ns;

  /// All references outlive it. @param limit of entries in the switch.
  flow_entries(entry_slots& slots, table_mirror& mirror, const layout& tables, tunnel_entries& tunnels,
               std::size_t limit);

  void follow_slots(std::uint64_t now_ns);
  /// After each list that the mirror has read: passes the counts on, and gives the room to the busiest.
  /// @param asked_ns when the list was asked for.
  void follow_list(std::uint64_t asked_ns);
  /// The switch has had no room for the entry with this label, or, without one, for something else.
  void note_table_full(std::optional<offload::handle> refused);
  /// After the layout has changed.
  void rewrite();
  void sweep() { steps_.sweep(); }

  /// Entries that revoke_all() has put in doubt are in the switch: the gates have to be closed.
  [[nodiscard]] bool needs_closed_gates() const noexcept { return needs_closed_gates_; }
  /// Whether follow_slots() has work that no slot will announce.
  [[nodiscard]] bool is_settling() const noexcept { return has_doubts_; }
  [[nodiscard]] std::size_t in_switch() const noexcept { return in_switch_; }
  [[nodiscard]] std::size_t waiting() const noexcept { return flows_.size() - in_switch_; }
  [[nodiscard]] bool is_full() const noexcept { return in_switch_ >= room_ && waiting() > 0; }

private:
  struct step_key {
    std::optional<std::uint32_t> path;
    std::uint32_t ingress = 0;
    step_ingress from;
    /// Towards a function its action may change; others are known by it.
    std::optional<std::uint16_t> hop;
    step_action action;

    auto operator<=>(const step_key&) const = default;
  };
  struct step_entry {
    explicit step_entry(table_mirror& in) : entry{in, entry_kind::forwarding} {}

    step_action action;
    tunnel_entries::peers::reference peer;
    /// One of its flows is in doubt.
    bool is_closed = false;
    table_mirror::entry entry;
  };
  using steps = numbered<step_key, step_entry>;

  struct flow {
    explicit flow(table_mirror& in) : entry{in, entry_kind::flow} {}

    entry_slots::wanted_entry wanted;
    tunnel_entries::arrivals::reference arrival;
    /// Null once it is stopped.
    steps::reference step;
    table_mirror::entry entry;
    /// Of `entry`, what the slot has been given.
    entry_counts counted;
    /// Packets between the last two lists, wherever they were forwarded.
    std::uint64_t rate = 0;
    /// Since when it is in doubt, or stopped; 0: it is neither.
    std::uint64_t since_ns = 0;
    /// Lists that have had it since it entered the switch.
    unsigned lists = 0;
  };
  using flow_map = std::unordered_map<offload::handle, flow>;

  void follow(offload::handle at, const entry_slots::wanted_entry& wanted, std::uint64_t now_ns);
  /// Null when there are too many peers or steps.
  [[nodiscard]] steps::reference step_for(const offload_entry& entry, std::uint32_t ingress);
  void look_for_doubts(std::uint64_t now_ns);
  void admit();
  void give_room_to_busiest();
  void write(offload::handle at, flow& changed);
  void write(steps::item& step);
  void take_out(flow& of);
  flow_map::iterator forget(flow_map::iterator gone);

  entry_slots& slots_;
  table_mirror& mirror_;
  const layout& layout_;
  tunnel_entries& tunnels_;
  const std::size_t limit_;
  /// What the switch seems to have room for.
  std::size_t room_, in_switch_ = 0;
  steps steps_{1, max_metadata_number};
  std::vector<steps::reference> changed_steps_;
  flow_map flows_;
  /// In the order in which they get room. Some may have it by now, or be gone.
  std::deque<offload::handle> queue_;
  std::uint64_t revocations_ = 0, look_at_ns_ = 0;
  bool has_doubts_ = false, needs_closed_gates_ = false;
};

} // namespace glocal::dataplane::openflow
