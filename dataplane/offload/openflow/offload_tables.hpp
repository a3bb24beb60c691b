#pragma once
// All that the switch has of the edge beyond its wiring: misses, guards, tunnels and flows, and the gates that lead
// packets there. When it is destroyed they are deleted, and all packets go to the software switch.
//
// Threading: one thread.

#include "dataplane/offload/openflow/flow_entries.hpp"

#include <set>

namespace glocal::dataplane::openflow {

class offload_tables {
public:
  /// All references outlive it. @param limit as of flow_entries.
  offload_tables(entry_slots& slots, table_mirror& mirror, const layout& tables, std::size_t limit);
  offload_tables(const offload_tables&) = delete;
  offload_tables& operator=(const offload_tables&) = delete;
  ~offload_tables();

  /// After the layout has changed.
  void rewrite();
  /// The session is lost. The switch keeps its gates until they time out.
  void disconnect();
  /// @param to null unless the mirror is synchronised. @param is_paused the gates are to be closed.
  void advance(session* to, bool is_paused, std::uint64_t now_ns);
  /// False if the switch can't be an offload without that entry.
  [[nodiscard]] bool can_do_without(const table_mirror::refusal& refused);

  [[nodiscard]] flow_entries& flows() noexcept { return flows_; }
  [[nodiscard]] const flow_entries& flows() const noexcept { return flows_; }
  [[nodiscard]] tunnel_entries& tunnels() noexcept { return tunnels_; }
  [[nodiscard]] const tunnel_entries& tunnels() const noexcept { return tunnels_; }
  /// What the switch does less well than it could, for the operator; empty if there is nothing to say.
  [[nodiscard]] std::string trouble() const;

private:
  /// @param lease_s 0 closes them. The same as before renews them.
  void set_gates(std::uint16_t lease_s, std::uint16_t tunnel_lease_s);
  void keep_gates(bool may_open, bool has_tunnels, std::uint64_t now_ns);

  entry_slots& slots_;
  table_mirror& mirror_;
  const layout& layout_;
  std::vector<table_mirror::entry> guards_;
  table_mirror::entry flow_miss_;
  std::map<port_id, table_mirror::entry> misses_, gates_;
  tunnel_entries tunnels_;
  flow_entries flows_;
  std::set<layout::guarded> unguarded_;
  /// The switch has confirmed the entries that every packet behind a gate needs.
  bool is_ready_ = false;
  bool had_tunnels_ = false;
  std::uint16_t lease_s_ = 0, tunnel_lease_s_ = 0;
  std::uint64_t renew_at_ns_ = 0, sweep_at_ns_ = 0;
};

} // namespace glocal::dataplane::openflow
