#include "dataplane/switch/pipeline/flow_meter.hpp"

#include "dataplane/switch/pipeline/bypass.hpp"
#include <algorithm>

namespace glocal::dataplane {
namespace {

/// Flows that are looked at between two bursts.
constexpr std::uint32_t metered_at_once = 256;
/// Between two of these: a round over a million flows takes 4 s, and a listing 1 s.
constexpr std::uint64_t record_pause_ns = 1'000'000, listing_pause_ns = 250'000;
constexpr std::uint64_t between_rounds_ns = 500'000'000;
/// A closed connection has its record when it was silent for so long: its entries linger for much longer.
constexpr std::uint64_t closed_silence_ns = 1'000'000'000;

/// All since its beginning.
flow_usage usage_of(flow_table& flows, std::uint32_t index) noexcept {
  const auto& identity = flows.about(index);
  return {.tenant = identity.tenant,
          .path = identity.path,
          .forward = identity.forward,
          .counts = flows.tally(index).all,
          .first_ns = identity.created_ns,
          .last_ns = flows[index].last_used_ns,
          .began_ns = identity.created_ns,
          .ports = ports_in(flows[index].ends)};
}

/// False when there is no room.
bool tell_record(switch_context& context, flow_table& flows, std::uint32_t index, std::optional<removal> end) noexcept {
  auto& tally = flows.tally(index);
  auto& recorded_ns = flows.about(index).recorded_ns;
  auto record = usage_of(flows, index);
  record.end = end;
  record.first_ns = std::max(record.first_ns, recorded_ns);
  for (std::size_t way = 0; way < record.counts.packets.size(); ++way) {
    record.counts.packets[way] -= tally.recorded.packets[way];
    record.counts.bytes[way] -= tally.recorded.bytes[way];
  }
  if (!context.agent.emit(record))
    return false;
  tally.recorded = tally.all;
  recorded_ns = record.last_ns;
  return true;
}

} // namespace

void record_end(switch_context& context, flow_table& flows, std::uint32_t index, removal why) noexcept {
  if (context.config.record_interval.count() == 0 || flows[index].what != flow::kind::on_path)
    return;
  flows.offloaded().collect_flow(index);
  const auto& tally = flows.tally(index);
  const bool is_told = tally.all == tally.recorded && (tally.all == flow_counts{} || flows[index].is_closed());
  if (!is_told && !tell_record(context, flows, index, why))
    context.counted.flow_records_dropped.add();
}

void flow_meter::execute(const list_usage& order) noexcept {
  listing_ = order.id;
  last_listed_ = 0;
  to_list_ = flows_.high_water();
  if (order.tuple) {
    const auto found = flows_.find_connection(order.tenant, *order.tuple);
    last_listed_ = found == none ? 0 : found;
    to_list_ = found == none ? 0 : found + 1;
  }
  list_some();
}

/// Both can wait, so they leave the ring's room to packet-ins.
void flow_meter::keep_up() noexcept {
  if (context_.now_ns >= list_at_ns_)
    list_some();
  if (context_.now_ns >= deadline())
    record_some();
}

void flow_meter::list_some() noexcept {
  auto& agent = context_.agent;
  for (auto left = metered_at_once; left > 0 && to_list_ > last_listed_ && agent.has_room_to_spare(); --left) {
    if (flows_[--to_list_].what != flow::kind::on_path)
      continue;
    flows_.offloaded().collect_flow(to_list_);
    auto item = usage_of(flows_, to_list_);
    item.listing = listing_;
    item.skipped = bypass_.skipped_by(to_list_);
    if (item.counts != flow_counts{} || (item.skipped[0] | item.skipped[1]) != 0)
      (void)agent.emit(item);
  }
  const bool is_over = to_list_ == last_listed_ && agent.emit(usage_listed{listing_});
  list_at_ns_ = is_over ? UINT64_MAX : context_.now_ns + listing_pause_ns;
}

void flow_meter::record_some() noexcept {
  if (to_record_ == 0)
    to_record_ = flows_.high_water();
  for (auto left = metered_at_once; left > 0 && to_record_ > 0 && context_.agent.has_room_to_spare(); --left)
    record_if_due(--to_record_);
  record_at_ns_ = context_.now_ns + (to_record_ > 0 ? record_pause_ns : between_rounds_ns);
}

void flow_meter::record_if_due(std::uint32_t index) noexcept {
  const auto& flow = flows_[index];
  const auto& tally = flows_.tally(index);
  if (flow.what != flow::kind::on_path || tally.all == tally.recorded)
    return;
  if (flow.is_closed()) {
    if (context_.now_ns - flow.last_used_ns >= closed_silence_ns)
      (void)tell_record(context_, flows_, index, removal::closed);
    return;
  }
  const auto& identity = flows_.about(index);
  const auto due_ns = std::max(identity.created_ns, identity.recorded_ns) + to_ns(context_.config.record_interval);
  // A query and its answer wait for their idle time-out, and have one record. A silent connection may last for hours.
  const bool may_last = flows_.longest_silence(flow, identity) > identity.idle_ns;
  if ((may_last ? context_.now_ns : flow.last_used_ns) >= due_ns)
    (void)tell_record(context_, flows_, index, std::nullopt);
}

} // namespace glocal::dataplane
