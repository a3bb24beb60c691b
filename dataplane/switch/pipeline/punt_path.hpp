#pragma once
// Questions to the agent: packet-ins, the packets that are held until the answer, and the policing of who may ask.
//
// Invariant: at most one packet-in is outstanding per flow and per path, and as a rule per address that is looked up.
// Threading: one thread, the lcore. Only the constructor allocates.

#include "dataplane/switch/pipeline/flow_cache.hpp"
#include "dataplane/switch/tables/hold_buffer.hpp"
#include "dataplane/switch/tables/tenant_policers.hpp"

namespace glocal::dataplane {

/// What a hold waits for: an answer for a pending flow, for a pending path, or mappings.
struct hold_subject {
  packet_in_reason reason = packet_in_reason::rule;
  /// Flow index, or path slot when reason is path_miss; `none` for mapping_miss.
  std::uint32_t index = none;
  /// Whose share it is of; `no_port` for none's.
  port_id port = no_port;
  /// Headers of its first packet, to be prefetched.
  const std::byte* headers = nullptr;
};

class punt_path {
public:
  using flow_holds = hold_buffer<arrival, hold_subject>;

  punt_path(switch_context& context, forwarding_tables& tables, flow_cache& flows);

  void add_port(const port_config& port) noexcept { tenants_.add_port(port.id, port.tenant); }
  void remove_port(port_id port) noexcept { tenants_.remove_port(port); }

  /// For the call that begins. @param is_behind few flows may begin in it.
  void limit_new_flows(bool is_behind) noexcept {
    new_flows_left_ = is_behind ? context_.config.new_flows_when_behind : SIZE_MAX;
  }
  /// Counts a new flow against that limit, of which the last quarter is for low-rate sources.
  [[nodiscard]] bool may_begin_flow(bool of_modest = false) noexcept;

  /// Each holds the packet or drops it.
  void ask_agent(arrival& in, packet_in_reason reason, std::uint64_t rule_cookie) noexcept;
  void ask_agent_for_path(arrival& in, std::uint32_t path) noexcept;
  void ask_agent_for_mappings(arrival& in) noexcept;
  void hold_behind(std::uint32_t hold, arrival& in) noexcept;

  /// Tells of a source that is not attached at `port`, if it may roam there.
  void tell_of_visitor(const port_config& port, const ip_address& source) noexcept;
  /// Where there is nothing to hold: the flow has its entry, and loses packets until its EID is found again.
  void tell_of_unknown_eid(const arrival& in) noexcept;

  [[nodiscard]] const flow_holds& holds() const noexcept { return holds_; }
  /// The oldest packet of the hold; nothing when it is empty and may be closed.
  [[nodiscard]] std::optional<arrival> take(std::uint32_t hold) noexcept { return holds_.take(hold); }
  void close(std::uint32_t hold) noexcept;
  /// Drops its packets and closes it.
  void drop_held(std::uint32_t hold, drop_reason reason) noexcept;
  /// Removes the pending flow or path that waits in the hold.
  void remove_subject(std::uint32_t hold) noexcept;
  /// Ends the holds that got no answer in time.
  void expire() noexcept;
  void drop_all() noexcept;

  /// Prefetches what a new flow of that source is policed by.
  void prefetch(flow_origin from) const noexcept;
  /// Prefetches the first packet of a hold, the room before it that outer headers take, and its pending flow.
  void prefetch_held(hold_id id) const noexcept;

private:
  /// What a port may ask.
  struct port_budget {
    token_bucket packet_ins;
    std::uint32_t holds = 0;
  };

  /// An address that packets wait for.
  struct lookup {
    std::uint32_t tenant = 0;
    ip_address address;
    hold_id hold = no_hold;
  };

  [[nodiscard]] bool raise(std::uint32_t hold, arrival& in, std::uint64_t rule_cookie) noexcept;
  [[nodiscard]] bool is_modest(flow_origin from) noexcept;
  [[nodiscard]] drop_verdict refused_question(port_id from, std::uint32_t tenant, bool of_modest = false) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  path_table& paths_;
  flow_cache& cache_;
  flow_table& flows_;
  flow_holds holds_;
  std::vector<port_budget> budgets_{max_ports};
  tenant_policers tenants_;
  /// By flow_origin::source.
  std::vector<token_bucket> sources_{2 * flow_shares::row};
  /// By a hash. Of two addresses with one place, the earlier may be asked about again.
  std::vector<lookup> lookups_{2 * context_.config.holds + 1};
  token_bucket lookups_of_others_;
  std::size_t new_flows_left_ = SIZE_MAX;
};

} // namespace glocal::dataplane
