#pragma once
// Tells the agent what the flows of services have carried: in records, and in listings that it asks for.
//
// A packet passes several edges, and some of them twice, so is_metered() names the one place where it counts. That has
// nothing to do with who owns the flow's row. Each packet of a tally is in exactly one record.
// Threading: one thread, the lcore. Nothing allocates.

#include "dataplane/switch/pipeline/switch_context.hpp"
#include "dataplane/switch/tables/flow_table.hpp"

namespace glocal::dataplane {

/// Whether a packet that takes `step` at `where` goes into its flow's tally. It does where it comes from or goes to the
/// initiator. But one outside may use one edge for each direction, and its flows count at their first function, which
/// sees both. @param initiator the route to it; may be null.
[[nodiscard]] inline bool is_metered(const path_program& path, place where, path_step step,
                                     const eid_route* initiator) noexcept {
  const bool is_forward = step.way == direction::forward;
  if (step.position != (is_forward ? 0 : path.hops.size()) || initiator == nullptr)
    return false;
  if (!path.hops.empty() && (initiator->is_site() || (initiator->is_shared && initiator->is_external))) [[unlikely]]
    return path.hops.front().local;
  if (is_forward || initiator->is_site())
    return !where.is_path();
  // As resolve() delivers.
  return initiator->is_local() ||
         (initiator->takes_arrivals && where.is_path() && (path.hops.empty() || !path.hops.front().local));
}

/// Tells the last record of a flow that ends, if records are wanted and it has one. Where there is no room, that is
/// counted.
void record_end(switch_context& context, flow_table& flows, std::uint32_t index, removal why) noexcept;

class bypass;

class flow_meter {
public:
  flow_meter(switch_context& context, flow_table& flows, const bypass& shortcuts)
      : context_{context}, flows_{flows}, bypass_{shortcuts} {}

  void execute(const list_usage& order) noexcept;
  /// A bounded part of what is due.
  void keep_up() noexcept;
  [[nodiscard]] std::uint64_t deadline() const noexcept {
    const bool has_rounds = context_.config.record_interval.count() != 0 && flows_.size() != 0;
    return std::min(has_rounds ? record_at_ns_ : UINT64_MAX, list_at_ns_);
  }

private:
  void record_some() noexcept;
  void record_if_due(std::uint32_t index) noexcept;
  void list_some() noexcept;

  switch_context& context_;
  flow_table& flows_;
  const bypass& bypass_;
  /// Flows below it are still to be looked at in this round; when the next of them are.
  std::uint32_t to_record_ = 0;
  std::uint64_t record_at_ns_ = 0;
  /// The same of a listing, which goes down to `last_listed_`.
  std::uint32_t listing_ = 0, to_list_ = 0, last_listed_ = 0;
  std::uint64_t list_at_ns_ = UINT64_MAX;
};

} // namespace glocal::dataplane
