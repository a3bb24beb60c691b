#include "dataplane/switch/pipeline/offloader.hpp"

#include "dataplane/switch/pipeline/flow_meter.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::dataplane {
namespace {

/// Entries that are looked at between two bursts.
constexpr std::uint32_t collected_at_once = 256;

template <class... Command>
bool is_one_of(const command& order) noexcept {
  return (std::holds_alternative<Command>(order) || ...);
}

offload_outer_headers outer_headers_of(const std::byte* frame) noexcept {
  offload_outer_headers out;
  std::memcpy(out.data(), frame + ethernet_header_bytes, out.size());
  return out;
}

/// What encapsulate() puts before the packets of this flow; nothing if an offload can't write that.
std::optional<offload_outer_headers> outer_headers_for(const tunnel& through, const overlay_header& header,
                                                       inner_packet inner) noexcept {
  if (!through.local.is_v4() || !header.has_nsh)
    return std::nullopt;
  // A packet of no length: the offload fills in what differs from one to the next.
  std::array<std::byte, ethernet_header_bytes + offload_outer_bytes> room{};
  packet sample;
  sample.data = room.data() + room.size();
  sample.headroom = room.size();
  if (encapsulate(sample, through, header, inner_packet{.kind = inner.kind, .flow_hash = inner.flow_hash}) ||
      sample.length != room.size())
    return std::nullopt;
  return outer_headers_of(sample.data);
}

} // namespace

void offloader::learn_from(const burst& packets) noexcept {
  offloaded_.set_time(context_.now_ns);
  for (std::size_t i = 0; i < packets.count; ++i) {
    const auto entry = packets.entries[i];
    const auto* simple = packets.simple[i];
    if (!entry || (simple == nullptr && !packets.is_other(i)))
      continue;
    const auto in =
        simple != nullptr ? fast_packet{simple, tables_.ports().v4(simple->in_port).where} : packets.others[i];
    if (in.kind == packet_kind::ipv4)
      learn_from(in, simple_packet{in.inner()}, entry);
    else
      learn_from(in, simple_packet_v6{in.inner()}, entry);
  }
}

template <class Ip>
void offloader::learn_from(const fast_packet& in, Ip ip, flow_table::entry entry) noexcept {
  const auto& flow = cache_.table()[entry.flow];
  const auto* path = flow.what == flow::kind::on_path ? &tables_.paths()[flow.path_slot] : nullptr;
  const auto in_port = in.frame->in_port;
  const bool decapsulates = in.outer_bytes != 0;
  if (flow.packets < least_packets || (path == nullptr && flow.what != flow::kind::by_eid) ||
      (ip.protocol() == ip_protocol::tcp && !flow.is_established()) ||
      (ip.tcp_flags() & (tcp_flag::syn | tcp_flag::fin | tcp_flag::rst)) != 0 || !cache_.is_fresh(entry.flow) ||
      !back_end_->serves(in_port) || (decapsulates && in.outer_bytes != offload_outer_bytes))
    return;

  if (context_.capture.wants_flow(in.where.tenant(), tuple_of(ip))) [[unlikely]]
    return;

  const auto finished = finish(entry, in.where, in_port, decapsulates, ip.destination_address(), inner_packet::of(ip));
  if (!finished)
    return;
  const auto outer = decapsulates ? std::optional{outer_headers_of(in.frame->data)} : std::nullopt;
  if (offloaded_.is_empty())
    back_end_->renew(context_.now_ns + to_ns(lease));
  offloaded_.put({{in_port, tables_.ports().v4(in_port).mac, outer, tuple_of(ip)},
                  finished->action,
                  path != nullptr ? std::optional{path->id} : std::nullopt},
                 finished->step);
}

std::optional<offloader::finished_step> offloader::finish(flow_table::entry entry, place where, port_id in_port,
                                                          bool decapsulates, const ip_address& destination,
                                                          const inner_packet& inner) noexcept {
  const auto& flow = cache_.table()[entry.flow];
  const auto* path = flow.what == flow::kind::on_path ? &tables_.paths()[flow.path_slot] : nullptr;
  const auto way = static_cast<std::size_t>(entry.step.way);
  const forwarding_query query{where, path != nullptr ? &path->program : nullptr, entry.step, flow.routes[way]};
  const auto action = resolve(tables_, query);
  const auto& ports = tables_.ports();
  offload_action finished;
  finished.decrements_ttl = ports.v4(in_port).kind == port_kind::attachment;
  ip_address hop;
  if (action.what == forwarding_action::kind::deliver && action.vlan == 0) {
    finished.port = action.port;
    finished.mtu = ports.v4(action.port).mtu;
    hop = next_hop(*ports.find(action.port), destination);
  } else if (action.what == forwarding_action::kind::tunnel && !decapsulates) { // see egress::wait_for_agreement()
    const auto* to = tunnels_.find_or_make(*action.rloc, format_of(action.header), ports);
    if (to == nullptr || !(finished.outer = outer_headers_for(to->through, action.header, inner)))
      return std::nullopt;
    finished.port = to->through.out_port;
    finished.mtu = static_cast<std::uint16_t>(room_for_inner(to->through, action.header));
    hop = to->next_hop;
  } else
    return std::nullopt;
  const auto* neighbour = back_end_->serves(finished.port) ? link_.find_ready(finished.port, hop) : nullptr;
  if (neighbour == nullptr)
    return std::nullopt;
  finished.destination = *neighbour;
  finished.source = ports.v4(finished.port).mac;
  if (query.hop() != nullptr)
    finished.hop = static_cast<std::uint16_t>(way << 8 | entry.step.position);
  return finished_step{finished,
                       {.flow = entry.flow,
                        .at = {where, entry.step},
                        .account = path != nullptr ? path->account : flow::no_account,
                        .in_port = in_port,
                        .out_port = finished.port,
                        .decapsulates = decapsulates,
                        .encapsulates = finished.outer.has_value(),
                        .is_metered = path != nullptr && is_metered(path->program, where, entry.step, flow.routes[1]),
                        .next_hop = hop,
                        .next_hop_mac = finished.destination}};
}

/// False if the flow's packets come that way no more, or the offload can't take them where they go now.
bool offloader::redirect(std::uint32_t index, const offloaded_step& step) noexcept {
  const auto& forward = cache_.table().about(step.flow).forward;
  const auto tuple = step.at.step.way == direction::forward ? forward : forward.reversed();
  const auto entry = cache_.table().find(flow_key{step.at.where, tuple});
  if (entry.flow != step.flow || entry.step != step.at.step)
    return false;
  const auto finished = finish(entry, step.at.where, step.in_port, step.decapsulates, tuple.destination,
                               {.kind = tuple.source.is_v4() ? packet_kind::ipv4 : packet_kind::ipv6});
  return finished && offloaded_.redirect(index, finished->action, finished->step);
}

void offloader::revoke_for(const command& order) noexcept {
  if (back_end_ == nullptr || is_one_of<refuse, disown_flow, list_flows, list_paths, barrier, send_check, probe,
                                        start_trace, stop_trace, list_usage>(order))
    return;
  const auto& paths = tables_.paths();
  if (const auto* changed = std::get_if<set_path>(&order)) {
    const auto slot = paths.find(changed->path.id);
    if (slot != none && paths[slot].what == path_table::state::known && paths[slot].program != changed->path)
      back_end_->revoke(changed->path.id);
  } else if (const auto* removed = std::get_if<remove_path>(&order)) {
    const auto slot = paths.find(removed->id);
    if (slot != none && (!removed->unless_used || cache_.table().flows_on(slot) == 0))
      back_end_->revoke(removed->id);
  } else if (is_one_of<set_classifier>(order)) { // flows on paths stay where they are
    back_end_->revoke(std::nullopt);
    back_end_->end_inherited(context_.now_ns + to_ns(handover));
  } else if (is_one_of<remove_flow>(order)) // nobody knows which inherited entries are that flow's
    back_end_->end_inherited(0);
  else {
    // A new process is told of its ports, EIDs and secrets as news, so those leave inherited entries to the handover.
    back_end_->revoke_all();
    if (const auto* added = std::get_if<add_port>(&order);
        added != nullptr ? added->port->is_new_function : is_one_of<remove_port, set_capture>(order))
      back_end_->end_inherited(0);
  }
}

/// Nothing is learned while it watches, because no packet takes the fast path.
void offloader::tracer_changed() noexcept {
  was_tracing_ = !was_tracing_;
  if (!was_tracing_ || back_end_ == nullptr)
    return;
  back_end_->revoke_all();
  back_end_->end_inherited(0);
}

void offloader::keep_up() noexcept {
  offloaded_.set_time(context_.now_ns);
  if (context_.now_ns < deadline())
    return;
  if (to_collect_ == 0) {
    back_end_->renew(context_.now_ns + to_ns(lease));
    to_collect_ = offloaded_.high_water();
  }
  for (auto left = std::min(to_collect_, collected_at_once); left > 0; --left)
    look_after(--to_collect_);
  due_ns_ = context_.now_ns + (to_collect_ == 0 ? to_ns(collect_interval) : 0);
}

void offloader::look_after(std::uint32_t index) noexcept {
  if (offloaded_.is_leaving(index))
    return offloaded_.remove(index);
  const auto* step = offloaded_.find(index);
  if (step == nullptr)
    return;
  const auto silence_ns = offloaded_.collect(index);
  if (offloaded_.awaits_action(index) && cache_.is_fresh(step->flow) && !redirect(index, *step))
    return offloaded_.remove(index);
  const auto* neighbour = link_.keep_known(step->out_port, step->next_hop);
  const auto& identity = cache_.table().about(step->flow); // a capture may have learnt of it from a NAT
  if (silence_ns >= to_ns(idle_timeout) || neighbour == nullptr || *neighbour != step->next_hop_mac ||
      context_.capture.wants_flow(identity.tenant, identity.forward))
    offloaded_.remove(index);
}

} // namespace glocal::dataplane
