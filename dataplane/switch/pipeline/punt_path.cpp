#include "dataplane/switch/pipeline/punt_path.hpp"

#include "base/hash.hpp"
#include "base/prefetch.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

/// Who has the packet's source among other addresses: the one whose label a set gives a prefix; in IPv6 also the router
/// that a prefix was delegated to, and a station on the link, where all share one /64.
std::optional<std::uint64_t> subscriber_of(const forwarding_tables& tables, const arrival& in) noexcept {
  const auto& source = in.parsed.tuple.source;
  const auto name_of = [](const auto& octets) { return hash_bytes(octets.data(), octets.size(), 0); };
  if (const auto length = tables.subscriber_length(in); length != 0)
    return name_of(ip_prefix::make(source, length).address.octets);
  const auto* port = source.is_v4() || !in.where.is_port() ? nullptr : tables.ports().find(in.where.port());
  if (port == nullptr)
    return std::nullopt;
  if (is_on_link(*port, source))
    return name_of(source_mac(in.frame.data).octets);
  const auto* delegated =
      port->next_hops != nullptr && !port->duties.dhcp_servers.empty() ? port->next_hops->lookup(0, source) : nullptr;
  return delegated != nullptr ? std::optional{name_of(delegated->prefix.address.octets)} : std::nullopt;
}

} // namespace

punt_path::punt_path(switch_context& context, forwarding_tables& tables, flow_cache& flows)
    : context_{context}, tables_{tables}, paths_{tables.paths()}, cache_{flows}, flows_{flows.table()},
      holds_{{.holds = context.config.holds,
              .items = context.config.held_packets,
              .timeout_ns = to_ns(context.config.hold_timeout)}} {}

bool punt_path::may_begin_flow(bool of_modest) noexcept {
  if (new_flows_left_ <= (of_modest ? 0 : context_.config.new_flows_when_behind / 4))
    return false;
  --new_flows_left_;
  return true;
}

/// Counts a new flow of that source.
bool punt_path::is_modest(flow_origin from) noexcept {
  const auto rate = token_rate::of(context_.config.packet_ins_of_modest, to_ns(context_.config.modest_burst));
  // Both take it, and one is enough: the other may be a scanner's as well.
  const bool first = sources_[from.source[0]].take(rate, context_.now_ns),
             second = sources_[from.source[1]].take(rate, context_.now_ns);
  if (context_.config.packet_ins_of_modest == 0 || (!first && !second))
    return false;
  if (!from.has_subscriber())
    return true;
  // Only what its addresses may send counts for a subscriber, so one of them can't use up the others' rate.
  constexpr std::uint64_t addresses = 4;
  const auto of_all =
      token_rate::of(addresses * context_.config.packet_ins_of_modest, to_ns(context_.config.modest_burst));
  const bool third = sources_[from.subscriber[0]].take(of_all, context_.now_ns),
             fourth = sources_[from.subscriber[1]].take(of_all, context_.now_ns);
  return third || fourth;
}

/// Policing: before anything is taken for the flow, so that what is refused costs nobody anything. What modest sources
/// take beyond the others' burst, those wait for: the port's rate holds for all together.
drop_verdict punt_path::refused_question(port_id from, std::uint32_t tenant, bool of_modest) noexcept {
  if (from >= max_ports)
    return {};
  auto& budget = budgets_[from];
  const std::size_t reserve = of_modest ? 2 : 1;
  if (budget.holds > reserve * std::min(holds_.free_holds(), holds_.free_items()))
    return drop_reason::held_port_full;
  const auto burst = reserve * to_ns(context_.config.packet_in_burst);
  if (!budget.packet_ins.take(token_rate::of(context_.config.packet_ins_per_port, burst), context_.now_ns) ||
      !tenants_.take(from, tenant, token_rate::of(context_.config.packet_ins_per_tenant, burst), context_.now_ns))
    return drop_reason::packet_in_policed;
  return {};
}

void punt_path::ask_agent(arrival& in, packet_in_reason reason, std::uint64_t rule_cookie) noexcept {
  // What comes from sites or other edges is policed by the port on the underlay.
  const auto from = in.where.is_plain_overlay() ? in.frame.in_port : in.where.port();
  const auto origin = flows_.origin_of(from, in.where.tenant(), in.parsed.tuple.source, subscriber_of(tables_, in));
  const bool of_modest = is_modest(origin);
  if (!may_begin_flow(of_modest))
    return context_.drop(in.frame, drop_reason::overload);
  if (!flows_.has_share_for(origin))
    return context_.drop(in.frame, drop_reason::table_share_full);
  if (const auto refused = refused_question(from, in.where.tenant(), of_modest))
    return context_.drop(in.frame, *refused);
  const auto flow =
      cache_.lifetimes().make_flow(flow::kind::pending, in.where.tenant(), context_.flow_of(in.parsed), origin);
  if (flow == none)
    return context_.drop(in.frame, drop_reason::table_full);
  flows_.keep(flow, from);
  if (!flows_.add_entry(flow, in.where, {})) {
    flows_.remove(flow);
    return context_.drop(in.frame, drop_reason::table_full);
  }
  const auto hold =
      holds_.open({reason, flow, from, in.frame.data}, in.received_ns, context_.config.held_packets_per_flow);
  flows_[flow].hold = hold;
  if (hold != none && from != no_port)
    ++budgets_[from].holds;
  if (!raise(hold, in, rule_cookie))
    flows_.remove(flow);
}

void punt_path::ask_agent_for_path(arrival& in, std::uint32_t path) noexcept {
  const auto slot = paths_.create(path);
  if (slot == none)
    return context_.drop(in.frame, drop_reason::table_full);
  const auto hold =
      holds_.open({packet_in_reason::path_miss, slot}, in.received_ns, context_.config.held_packets_per_path);
  paths_[slot].what = path_table::state::pending;
  paths_[slot].hold = hold;
  if (!raise(hold, in, 0))
    paths_.remove(slot);
}

void punt_path::ask_agent_for_mappings(arrival& in) noexcept {
  const auto tenant = in.where.tenant();
  const auto& ends = in.parsed.tuple;
  const auto& missing = tables_.coverage().covers(tenant, ends.source) ? ends.destination : ends.source;
  auto& asked = lookups_[hash_bytes(missing.octets.data(), missing.octets.size(), tenant) % lookups_.size()];
  if (const auto hold = holds_.find(asked.hold); hold != none && asked.tenant == tenant && asked.address == missing)
    return hold_behind(hold, in);

  const auto from = in.where.is_plain_overlay() ? in.frame.in_port : in.where.port();
  const bool of_modest = is_modest(flows_.origin_of(from, tenant, ends.source, subscriber_of(tables_, in)));
  if (!may_begin_flow(of_modest))
    return context_.drop(in.frame, drop_reason::overload);
  const auto rate = token_rate::of(context_.config.lookups_of_others, to_ns(context_.config.packet_in_burst));
  if (!of_modest && !lookups_of_others_.take(rate, context_.now_ns))
    return context_.drop(in.frame, drop_reason::packet_in_policed);
  if (const auto refused = refused_question(from, tenant, of_modest))
    return context_.drop(in.frame, *refused);

  const auto hold =
      holds_.open({packet_in_reason::mapping_miss, none, from}, in.received_ns, context_.config.held_packets_per_path);
  if (hold != none && from != no_port)
    ++budgets_[from].holds;
  if (!raise(hold, in, 0))
    return;
  asked = {tenant, missing, holds_.id(hold)};
  context_.counted.mapping_misses.add();
}

/// Holds the packet as the first of `hold` and tells the agent. False when that can't be: the packet is dropped then
/// and the hold closed.
bool punt_path::raise(std::uint32_t hold, arrival& in, std::uint64_t rule_cookie) noexcept {
  if (hold == none) {
    context_.drop(in.frame, drop_reason::held_total_full);
    return false;
  }
  auto refused = drop_verdict{};
  if (holds_.append(hold, in) != flow_holds::outcome::held)
    refused = drop_reason::held_total_full;
  else {
    const auto reason = holds_.subject(hold).reason;
    const auto id = holds_.id(hold);
    if (in.frame.is_traced()) [[unlikely]]
      context_.trace.asked(in.frame, reason, id);
    const bool is_asked = context_.agent.emit<packet_in>([&](packet_in& news) {
      news.reason = reason;
      news.in_port = reason == packet_in_reason::rewritten ? in.frame.in_port : in.where.port();
      news.tenant = in.where.tenant();
      news.tuple = in.parsed.tuple; // not by a copy of a copy, which waits for all that was written before
      if (context_.config.projection != flow_projection::five_tuple)
        news.tuple = context_.flow_of(in.parsed);
      news.spi = in.where.is_path() ? in.where.spi() : 0;
      news.si = in.where.is_path() ? in.where.si() : std::uint8_t{0};
      news.is_midstream = in.parsed.tuple.protocol == ip_protocol::tcp && (in.parsed.tcp_flags & tcp_flag::syn) == 0;
      news.rule_cookie = rule_cookie;
      news.hold = id;
      news.received_ns = in.received_ns;
      news.trace = in.frame.trace();
    });
    if (is_asked) {
      context_.counted.packet_ins.add();
      return true;
    }
    context_.counted.events_lost.add();
    (void)holds_.take(hold);
    refused = drop_reason::packet_in_ring_full;
  }
  close(hold);
  context_.drop(in.frame, *refused);
  return false;
}

void punt_path::hold_behind(std::uint32_t hold, arrival& in) noexcept {
  // The last eighth is for first packets: some dozen flows that wait could take it all.
  if (holds_.free_items() <= context_.config.held_packets / 8)
    return context_.drop(in.frame, drop_reason::held_total_full);
  // One lost fragment costs the whole datagram. The longest has 119 on a link with an MTU of 576.
  constexpr std::size_t most_fragments = 119;
  switch (holds_.append(hold, in, in.parsed.is_fragment ? most_fragments : 0)) {
  case flow_holds::outcome::held:
    if (in.frame.is_traced()) [[unlikely]]
      context_.trace.held(in.frame);
    return;
  case flow_holds::outcome::hold_full: return context_.drop(in.frame, drop_reason::held_flow_full);
  case flow_holds::outcome::buffer_full: return context_.drop(in.frame, drop_reason::held_total_full);
  }
}

void punt_path::tell_of_visitor(const port_config& port, const ip_address& source) noexcept {
  if (may_roam_to(port, source) && !refused_question(port.id, port.tenant) &&
      !context_.agent.emit(host_appeared{port.id, port.tenant, source}))
    context_.counted.events_lost.add();
}

void punt_path::tell_of_unknown_eid(const arrival& in) noexcept {
  packet_in news;
  news.reason = packet_in_reason::eid_miss;
  news.tenant = in.where.tenant();
  news.tuple = in.parsed.tuple;
  news.received_ns = in.received_ns;
  if (!refused_question(in.frame.in_port, news.tenant) && !context_.agent.emit(news))
    context_.counted.events_lost.add();
}

void punt_path::close(std::uint32_t hold) noexcept {
  if (const auto port = holds_.subject(hold).port; port != no_port)
    --budgets_[port].holds;
  holds_.close(hold);
}

void punt_path::drop_held(std::uint32_t hold, drop_reason reason) noexcept {
  while (const auto in = holds_.take(hold))
    context_.drop(in->frame, reason);
  close(hold);
}

void punt_path::remove_subject(std::uint32_t hold) noexcept {
  const auto& subject = holds_.subject(hold);
  if (subject.reason == packet_in_reason::path_miss)
    paths_.remove(subject.index);
  else if (subject.reason != packet_in_reason::mapping_miss)
    flows_.remove(subject.index);
}

void punt_path::expire() noexcept {
  for (auto hold = holds_.expired(context_.now_ns); hold != none; hold = holds_.expired(context_.now_ns)) {
    remove_subject(hold);
    drop_held(hold, drop_reason::hold_timeout);
  }
}

void punt_path::drop_all() noexcept {
  for (auto hold = holds_.oldest(); hold != none; hold = holds_.oldest())
    drop_held(hold, drop_reason::hold_timeout);
}

void punt_path::prefetch(flow_origin from) const noexcept {
  for (const auto at : from.source)
    prefetch_line(&sources_[at]);
}

void punt_path::prefetch_held(hold_id id) const noexcept {
  const auto hold = holds_.find(id);
  if (hold == none)
    return;
  const auto& subject = holds_.subject(hold);
  const auto* held = reinterpret_cast<const std::byte*>(holds_.first(hold));
  if (held == nullptr || subject.headers == nullptr)
    return;
  for (std::size_t line = 0; line < sizeof(arrival); line += cache_line_bytes)
    prefetch_line(held + line);
  prefetch_line(subject.headers);
  prefetch_line(subject.headers - cache_line_bytes);
  flows_.send_for(subject.index);
}

} // namespace glocal::dataplane
