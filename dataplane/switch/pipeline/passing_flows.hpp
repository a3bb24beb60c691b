#pragma once
// Flows of no service, which go by their destination EID: their entries, and which rules they were let past.
//
// Threading: one thread, the lcore.

#include "dataplane/switch/pipeline/flow_lifetimes.hpp"

namespace glocal::dataplane {

class passing_flows {
public:
  /// All three outlive this.
  passing_flows(switch_context& context, const forwarding_tables& tables, flow_lifetimes& lifetimes) noexcept
      : context_{context}, tables_{tables}, lifetimes_{lifetimes}, flows_{lifetimes.table()} {}

  /// Gives a packet of no service an entry, if there is room. @param route to its destination.
  /// @param despite the rule that it matches, if any.
  void install(arrival& in, const eid_route* route, const std::optional<rule_outcome>& despite) noexcept;
  /// Whether earlier packets of this TCP connection and direction were let past the same service, as they are when it
  /// says `on_store_loss: pass`. They go on so when other rules change: a stateful function would not know them.
  [[nodiscard]] bool was_exempted(const arrival& in, const rule_outcome& rule) const noexcept;
  /// The same, or an edge has let the connection pass since the rules last changed. Nothing is published of it, and its
  /// replies have to pass as well.
  [[nodiscard]] bool has_passed(const arrival& in, const rule_outcome& rule) const noexcept;

private:
  [[nodiscard]] std::uint32_t flow_by_eid(const arrival& in, const eid_route* route) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  flow_lifetimes& lifetimes_;
  flow_table& flows_;
};

} // namespace glocal::dataplane
