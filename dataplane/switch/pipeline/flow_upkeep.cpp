#include "dataplane/switch/pipeline/flow_upkeep.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

constexpr std::uint64_t pause_ns = 1'000'000;
/// Flows that are looked at, or listed, between two bursts.
constexpr std::uint32_t looks_at_once = 256;

} // namespace

flow_upkeep::flow_upkeep(switch_context& context, const forwarding_tables& tables, flow_cache& flows, punt_path& punts,
                         slow_path& slow)
    : context_{context}, tables_{tables}, cache_{flows}, flows_{flows.table()}, punts_{punts}, slow_{slow} {
  untold_paths_.reserve(context.config.paths);
  execute(list_paths{});
}

/// All of it may have news for the agent, which can wait: they leave its ring's room to packet-ins.
void flow_upkeep::keep_up() noexcept {
  if (!context_.agent.has_room_to_spare()) {
    rests_until_ns_ = context_.now_ns + pause_ns;
    return;
  }
  end_due_flows();
  sweep();
  if (context_.now_ns >= list_at_ns_)
    list_some_flows();
}

std::uint64_t flow_upkeep::deadline() const noexcept {
  return std::max(rests_until_ns_, to_sweep_ > 0 ? context_.now_ns : std::min(flows_.timers().deadline(), list_at_ns_));
}

void flow_upkeep::execute(const list_flows&) noexcept {
  to_list_ = flows_.high_water();
  list_some_flows();
}

/// A quarter of a million a second, which is about what the store takes.
void flow_upkeep::list_some_flows() noexcept {
  for (auto left = looks_at_once; left > 0 && to_list_ > 0 && context_.agent.has_room_to_spare(); --left) {
    const auto& identity = flows_.about(--to_list_);
    const bool is_visiting = flows_[to_list_].what == flow::kind::on_path &&
                             has_roamed_here(tables_.routes_of(identity.tenant, identity.forward));
    if (identity.owner || is_visiting)
      (void)context_.agent.emit(
          flow_listed{identity.tenant, identity.forward, identity.path, is_visiting ? roamed::here : roamed::no});
  }
  list_at_ns_ = to_list_ > 0 ? context_.now_ns + pause_ns : UINT64_MAX;
}

void flow_upkeep::execute(const list_paths&) noexcept {
  untold_paths_.clear();
  for (std::uint32_t i = 0; i < context_.config.paths; ++i)
    if (tables_.paths()[i].what == path_table::state::known)
      untold_paths_.push_back(tables_.paths()[i].id);
}

bool flow_upkeep::list_path(std::uint32_t id) noexcept {
  if (untold_paths_.size() == untold_paths_.capacity())
    return false;
  untold_paths_.push_back(id);
  return true;
}

void flow_upkeep::tell_of_paths() noexcept {
  while (!untold_paths_.empty() && context_.agent.has_room_to_spare()) {
    packet_in news;
    news.reason = packet_in_reason::path_miss;
    news.spi = spi_of(untold_paths_.back(), direction::forward);
    news.hold = no_hold;
    news.received_ns = context_.now_ns;
    if (!context_.agent.emit(news))
      return;
    untold_paths_.pop_back();
  }
  if (untold_paths_.empty() && untold_barrier_ && context_.agent.emit(barrier_passed{*untold_barrier_}))
    untold_barrier_.reset();
}

void flow_upkeep::remove_port(port_id port) noexcept {
  if (context_.counted.ports[port].flows_now.value() == 0)
    return;
  gone_ports_[port] = true;
  begin_sweep();
}

void flow_upkeep::begin_sweep() noexcept {
  to_sweep_ = flows_.high_water();
  swept_below_ = to_sweep_;
}

void flow_upkeep::sweep() noexcept {
  std::size_t changed = 0;
  for (auto left = std::min(to_sweep_, looks_at_once); left > 0 && changed < context_.config.flows_at_once;
       --left, --to_sweep_) {
    if (++last_swept_ >= swept_below_)
      last_swept_ = 0;
    changed += revalidate(last_swept_) ? 1 : 0;
  }
  if (to_sweep_ == 0)
    gone_ports_.reset();
}

/// @return whether there was anything to do.
bool flow_upkeep::revalidate(std::uint32_t index) noexcept {
  const auto& flow = flows_[index];
  // One from before a restart waits until the agent has said where its path leads.
  const auto waits = [&] {
    return flows_.about(index).is_restored && cache_.has_its_path(index) &&
           (tables_.paths()[flow.path_slot].is_restored || tables_.eid_generation() == 0);
  };
  const bool is_stale = flow.what == flow::kind::on_path &&
                        flow.path_generation != tables_.paths()[flow.path_slot].generation && !waits();
  if (is_stale) { // first: its path may have left the port that is gone
    program_again(index);
    flows_.end_wait(index);
  }
  if (gone_ports_.none() || !flows_.enters_by(index, gone_ports_))
    return is_stale;
  if (flow.what == flow::kind::pending)
    punts_.drop_held(flow.hold, drop_reason::unknown_port);
  cache_.lifetimes().end_flow(index, removal::evicted);
  return true;
}

void flow_upkeep::program_again(std::uint32_t index) noexcept {
  cache_.program_again(index);
  slow_.release_displaced();
}

/// A silent flow has no packet that would notice that one of its hosts has roamed, and an edge that the host has left
/// sees none of its close. It may end the flow.
void flow_upkeep::look_after_hosts(std::uint32_t index) noexcept {
  const auto& flow = flows_[index];
  const auto& identity = flows_.about(index);
  if (flow.what != flow::kind::on_path || identity.is_restored)
    return;
  const auto routes = flow.eid_generation == tables_.eid_generation()
                          ? flow.routes
                          : tables_.routes_of(identity.tenant, identity.forward);
  if (identity.owner && (is_away(routes) || (has_shared_anchor(routes) && !identity.is_dormant)))
    (void)context_.agent.emit(flow_listed{identity.tenant, identity.forward, identity.path, roamed::away});
  if (ends_of(routes) != flow.ends)
    program_again(index);
}

void flow_upkeep::end_due_flows() noexcept {
  flows_.timers().expire(context_.now_ns, context_.config.flows_at_once, [this](std::uint32_t index) {
    flows_.offloaded().collect_flow(index);
    const auto& flow = flows_[index];
    const auto& identity = flows_.about(index);
    const auto linger = static_cast<std::uint64_t>(context_.config.closed_linger.count());
    const bool is_closing = flow.is_closed() && !flow.awaits_last_ack() && linger < identity.idle_ns;
    const bool is_over = identity.hard_ns != 0 && context_.now_ns - identity.created_ns >= identity.hard_ns;
    const auto silence = context_.now_ns - flow.last_used_ns;
    // Where the path has been led elsewhere, nothing waits for its next packet.
    const bool is_needed = identity.owner || identity.is_restored || identity.account_here != flow::no_account;
    const auto patience = is_closing ? linger : is_needed ? flows_.longest_silence(flow, identity) : identity.idle_ns;
    if (silence >= patience)
      return cache_.lifetimes().end_flow(index, is_closing ? removal::closed : identity.ends_as);
    if (is_over)
      return cache_.lifetimes().end_flow(index, removal::hard);
    if (silence >= flows_.evictable_after(identity))
      flows_.lay_dormant(index, context_.now_ns, flow.last_used_ns + patience);
    else {
      (void)flows_.wake(index, context_.now_ns);
      flows_.schedule(index, is_closing ? flow.last_used_ns + linger : UINT64_MAX);
    }
    look_after_hosts(index);
  });
}

} // namespace glocal::dataplane
