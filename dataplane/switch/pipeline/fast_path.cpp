#include "dataplane/switch/pipeline/fast_path.hpp"

#include "dataplane/southbound/tag_mac.hpp"
#include "dataplane/wire/translation.hpp"
#include "dataplane/wire/vlan_tag.hpp"

namespace glocal::dataplane {
namespace {

/// Outer headers and shim at their longest: with so much room and MTU encapsulation can't fail.
constexpr std::size_t most_added = tunnel::v6_outer_bytes + encapsulation::max_header_bytes;

/// As is_unroutable().
constexpr bool is_martian(std::uint32_t address) noexcept {
  const auto first = address >> 24;
  return first == 0 || first == 127 || first >= 224 || address >> 16 == 0xa9fe;
}

/// By the first octet of an address, whether is_martian() has to be asked. Two loads cost less than its comparisons.
constexpr auto may_be_martian = [] {
  std::array<bool, 256> out{};
  for (std::uint32_t first = 0; first < out.size(); ++first)
    out[first] = is_martian(first << 24 | 254u << 16);
  return out;
}();

} // namespace

/// Flat because its steps are no longer than calls between them.
[[gnu::flatten]] std::size_t fast_path::forward_some(const burst& packets, std::size_t from) noexcept {
  way_ = {}; // a packet on the slow path may have changed it
  const auto count = packets.count;
  const bool is_as_found = !flows_.has_changes();
  const auto first = from;
  std::uint64_t misses = 0;
  if (!packets.has_keys && packets.has_misses && is_as_found) {
    from = forward_misses(packets, from);
    misses = from - first;
  }
  for (; from < count; ++from) {
    if (is_as_found && way_.route != nullptr && way_.end != nullptr && (from = follow_way_hits(packets, from)) == count)
      break;
    const auto* frame = packets.simple[from];
    if (frame == nullptr && !packets.is_other(from))
      break;
    const auto entry = is_as_found ? packets.entries[from] : reader_.entry_of(packets, from);
    if (frame == nullptr) {
      if (!entry || !forward_hit(packets.others[from], entry))
        break;
      continue;
    }
    const simple_arrival in{*frame, ports_.v4(frame->in_port), simple_packet{frame->data}};
    if (entry ? !forward_hit(in, entry) : !forward_miss(in, packets.answer_of(from)))
      break;
    misses += entry ? 0 : 1;
  }
  send_on_way();
  auto& counted = context_.counted;
  counted.fast_path_packets.add(from - first);
  counted.exact_hits.add(from - first - misses);
  if (misses > 0) {
    counted.exact_misses.add(misses);
    counted.classifier_lookups.add(tables_.has_rules() ? misses : 0);
  }
  return from;
}

/// Has `send(query)` forward a packet that its subscribers' plans have room for, and charges them.
template <class Ip, class Send>
[[gnu::always_inline]] inline bool fast_path::send_within_plans(Ip ip, const forwarding_query& query,
                                                                const Send& send) noexcept {
  const auto meters = plans_.is_on() ? plans_.meters_of(query, tuple_of(ip)) : meter_pair{};
  const auto ip_bytes = ip.ip_bytes();
  if (!plans_.has_room(meters) || !send(query))
    return false;
  plans_.charge(meters, ip_bytes);
  return true;
}

/// The same with the counting, for a plain packet on a path whose functions may be skipped.
template <class Ip, class Send>
[[gnu::noinline]] bool fast_path::send_or_skip(Ip ip, const packet& frame, std::uint32_t flow,
                                               const forwarding_query& query, const Send& send) noexcept {
  const auto ip_bytes = ip.ip_bytes();
  const auto came_by = frame.in_port;
  const auto way = bypass_.find(flow, query, came_by);
  if (bypass_.inspects(flow, query, came_by, way.has_value()))
    return false;
  if (way) {
    const auto tuple = tuple_of(ip);
    const auto meters = plans_.is_on() ? plans_.meters_of(way->query, way->ends(tuple)) : meter_pair{};
    if (!plans_.has_room(meters))
      return false;
    auto* header = frame.data + (ip.header() - frame.data);
    if (way->translates)
      translate(header, way->leaves_as);
    if (!send(way->query)) {
      translate(header, tuple);
      return false;
    }
    plans_.charge(meters, ip_bytes);
    bypass_.count(flow, query, *way, ip_bytes);
  } else if (send_within_plans(ip, query, send))
    cache_.count_on_path({flow, query.step}, query.where, ip_bytes);
  else
    return false;
  bypass_.note(flow, query, came_by, way.has_value());
  return true;
}

/// Has `send(query)` forward a packet whose entry is current, and counts it.
template <class Ip, class Send>
[[gnu::always_inline]] inline bool fast_path::follow_entry(Ip ip, const packet& frame, place where,
                                                           port_id rewriter_arm, flow_table::entry entry,
                                                           const Send& send) noexcept {
  auto& flow = flows_[entry.flow];
  const auto step = entry.step;
  if (flow.eid_generation != tables_.eid_generation()) [[unlikely]]
    cache_.follow_eids(entry.flow, step.way,
                       {tables_.eids().lookup(where.tenant(), ip.destination_address()),
                        tables_.eids().lookup(where.tenant(), ip.source_address())});
  const auto ip_bytes = ip.ip_bytes();
  const auto tcp_flags = ip.tcp_flags();
  const auto* path = flow.what == flow::kind::on_path ? &tables_.paths()[flow.path_slot] : nullptr;
  if ((path == nullptr && flow.what != flow::kind::by_eid) || (tcp_flags & tcp_flag::syn) != 0 || flow.has_ended() ||
      !cache_.is_fresh(entry.flow))
    return false;
  const forwarding_query query{where, path != nullptr ? &path->program : nullptr, step,
                               flow.routes[static_cast<std::size_t>(step.way)]};
  // Before it is sent, which may give its buffer away. To note a packet twice does no harm.
  if (rewriter_arms::is_to_note(rewriter_arm, query) &&
      rewriters_.note_role(rewriter_arm, entry.flow, query, ip.protocol(), tcp_flags))
    rewriters_.note_client(query, tuple_of(ip));
  if (bypass::concerns(query) && bypass::is_plain(ip.protocol(), tcp_flags)) {
    if (!send_or_skip(ip, frame, entry.flow, query, send))
      return false;
  } else if (!send_within_plans(ip, query, send))
    return false;
  else if (path != nullptr)
    cache_.count_on_path(entry, where, ip_bytes);
  cache_.lifetimes().touch(entry.flow, ip_bytes, tcp_flags, step.way);
  return true;
}

[[gnu::noinline, gnu::flatten]] bool fast_path::forward_hit(const simple_arrival& in,
                                                            flow_table::entry entry) noexcept {
  return follow_entry(in.ip, in.frame, in.port.where, no_port, entry,
                      [&](const forwarding_query& query) { return send(in, query); });
}

[[gnu::noinline, gnu::flatten]] bool fast_path::forward_hit(const fast_packet& in, flow_table::entry entry) noexcept {
  return with_ip_of(in, [&](auto ip) {
    return follow_entry(ip, *in.frame, in.where, in.rewriter_arm, entry,
                        [&](const forwarding_query& query) { return send(in, ip, query); });
  });
}

bool fast_path::send(const simple_arrival& in, const forwarding_query& query) noexcept {
  const auto action = resolve(tables_, query);
  if (action.what == forwarding_action::kind::tunnel) {
    const auto header = action.header;
    return send_into_tunnel(in.frame, in.ip, 0, in.port.kind == port_kind::attachment, *action.rloc, header);
  }
  if (action.what != forwarding_action::kind::deliver)
    return false;
  if (action.vlan != 0)
    return send_to_rewriter(in, query);
  const bool is_known = way_.through == action.port && !way_.near.contains(in.ip.wire_destination());
  if ((!is_known && !find_way(in, action.port)) || in.ip.ip_bytes() > way_.mtu)
    return false;
  take_way(in);
  way_.from = in.frame.in_port;
  way_.route = query.path == nullptr && way_.through == action.port && !plans_.is_on() ? query.route : nullptr;
  return true;
}

[[gnu::noinline]] bool fast_path::send_to_rewriter(const simple_arrival& in, const forwarding_query& query) noexcept {
  return send(fast_packet{&in.frame, in.port.where}, in.ip, query);
}

/// As link_layer::find_ready(), of the packet's next hop at the port.
template <class Ip>
const mac_address* fast_path::neighbour_at(port_id port, Ip ip) noexcept {
  if constexpr (Ip::kind == packet_kind::ipv4)
    return link_.find_ready(port, ports_.v4(port).next_hop(ip.destination()));
  else
    return link_.find_ready(port, ports_.v6(port).next_hop(ip.destination_address()));
}

template <class Ip>
bool fast_path::send(const fast_packet& in, Ip ip, const forwarding_query& query) noexcept {
  const auto action = resolve(tables_, query);
  const bool is_encapsulated = in.outer_bytes != 0;
  const bool is_hop = !is_encapsulated && ports_.v4(in.frame->in_port).kind == port_kind::attachment;
  if (action.what == forwarding_action::kind::tunnel) {
    // From tunnel to tunnel it may have to wait until two edges agree on its path.
    const auto header = action.header;
    return !is_encapsulated && send_into_tunnel(*in.frame, ip, in.tag_bytes, is_hop, *action.rloc, header);
  }
  if (action.what != forwarding_action::kind::deliver)
    return false;
  const auto& port = ports_.v4(action.port);
  const bool is_tag_in_mac = action.vlan != 0 && ports_.find(action.port)->tags_in_macs;
  const auto tag_mac = mac_of_tag(arm_end::function, action.vlan);
  const auto* to = is_tag_in_mac ? &tag_mac : neighbour_at(action.port, ip);
  const bool gets_vlan = action.vlan != 0 && !is_tag_in_mac;
  if (to == nullptr || ip.ip_bytes() > port.mtu || (gets_vlan && in.frame->headroom < vlan_tag_bytes))
    return false;
  if (way_.end != nullptr) // that may be the same port
    send_on_way();
  auto& queue = context_.tx.open(action.port);
  auto& frame = tx_queues::next(queue);
  frame = *in.frame;
  if (is_encapsulated) {
    strip_outer_headers(frame, in.outer_bytes + ethernet_header_bytes, in.inner_bytes, Ip::kind);
    if (in.outer_ttl < ip.ttl())
      set_ttl(frame.data + ethernet_header_bytes, Ip::kind, in.outer_ttl);
  } else if (is_hop)
    Ip::decrement_ttl(frame.data);
  else
    frame.trim_front(in.tag_bytes);
  if (gets_vlan)
    (void)push_vlan(frame, action.vlan); // there is room
  set_ethernet_addresses(frame.data, *to, is_tag_in_mac ? source_for_tag(action.vlan, port.mac) : port.mac);
  context_.tx.push_next(queue, *context_.sink);
  return true;
}

/// @param tag_bytes as of fast_packet. @param is_hop the edge is a router to where the packet comes from.
template <class Ip>
[[gnu::noinline]] bool fast_path::send_into_tunnel(const packet& frame, Ip ip, std::uint8_t tag_bytes, bool is_hop,
                                                   const ip_address& rloc, const overlay_header& header) noexcept {
  const auto* way = tunnels_.find_or_make(rloc, format_of(header), ports_);
  if (way == nullptr || frame.headroom < most_added ||
      (ip.ip_bytes() + most_added > way->through.mtu && ip.ip_bytes() > room_for_inner(way->through, header)))
    return false;
  const auto port = way->through.out_port;
  const auto* to = link_.find_ready(port, way->next_hop);
  if (to == nullptr)
    return false;
  if (way_.end != nullptr) // that may be the same port
    send_on_way();
  if (is_hop)
    Ip::decrement_ttl(frame.data);
  auto& queue = context_.tx.open(port);
  auto& outer = tx_queues::next(queue); // to copy it afterwards would wait for what is written here
  outer = frame;
  outer.trim_front(tag_bytes);
  if (const auto bad = encapsulate(outer, way->through, header, inner_packet::of(ip)))
    context_.drop(outer, *bad); // as on the slow path
  else {
    set_ethernet_addresses(outer.data, *to, ports_.v4(port).mac);
    context_.tx.push_next(queue, *context_.sink);
  }
  return true;
}

bool fast_path::passes_without_entry(const v4_port& port) const noexcept {
  return !context_.config.entries_by_eid && !tables_.awaits_rules() && !tables_.blocks_receivers() &&
         port.kind == port_kind::attachment && context_.counted.flows_waiting.value() == 0 &&
         !ender_.may_have_ended_passing_flows();
}

bool fast_path::forward_miss(const simple_arrival& in, classifier_answer answer) noexcept {
  if (!passes_without_entry(in.port))
    return false;
  constexpr auto passes = static_cast<std::uint32_t>(rule_action::pass);
  if (!answer.passes && (answer.matched == classifier_answer::not_asked ||
                         tables_.rules_at(in.frame.in_port)->outcome(answer.matched).action != passes))
    return false;
  const auto* routes = tables_.eids().of_tenant(in.port.where.tenant());
  return routes != nullptr && tables_.coverage().covers(in.port.where.tenant(), tuple_of(in.ip)) && pass(in, *routes);
}

/// The same for all packets of the burst that a rule lets pass, as far as they come by one port, where nothing has an
/// entry: what holds for all of them is asked once. @return the first that is another.
std::size_t fast_path::forward_misses(const burst& packets, std::size_t from) noexcept {
  if (packets.simple[from] == nullptr)
    return from;
  const auto in_port = packets.simple[from]->in_port;
  const auto& port = ports_.v4(in_port);
  const auto* routes = tables_.eids().of_tenant(port.where.tenant());
  if (routes == nullptr || !passes_without_entry(port) || !tables_.coverage().is_whole())
    return from;
  for (; (from = follow_way_misses(packets, from, *routes)) < packets.count; ++from) {
    const auto* frame = packets.simple[from];
    if (frame == nullptr || frame->in_port != in_port || !packets.passes(from) ||
        !pass({*frame, port, simple_packet{frame->data}}, *routes))
      break;
  }
  return from;
}

bool fast_path::pass(const simple_arrival& in, const eid_table::tenant_routes& routes) noexcept {
  const auto* back = routes.lookup_v4(in.ip.source());
  if (!tables_.may_enter(back, in.frame.in_port) || is_martian(in.ip.source()) || is_martian(in.ip.destination()) ||
      (in.ip.tcp_flags() & tcp_flag::syn) != 0)
    return false;
  const auto* route = routes.lookup_v4(in.ip.destination());
  if (route != nullptr && route->choices) [[unlikely]]
    route = chosen(route, project(context_.config.projection, tuple_of(in.ip)));
  if (route == nullptr || route != way_.route || way_.from != in.frame.in_port || !way_.carries(in.ip))
    return send_within_plans(in.ip, {.where = in.port.where, .route = route},
                             [&](const forwarding_query& query) { return send(in, query); });
  take_way(in);
  return true;
}

/// How many packets of the burst, from number `from` on, came by one port right behind the last of those on `way_`.
/// Where not all are alike, looks a few ahead: they may take another way from the next one on.
std::size_t fast_path::alike_from(const burst& packets, std::size_t from) const noexcept {
  const auto* next = way_.end;
  if (from < packets.count && packets.are_alike && packets.simple[from] == next)
    return packets.count - from;
  const auto in_port = next[-1].in_port;
  const auto end = std::min(packets.count, from + 8);
  auto to = from;
  for (; to < end && packets.simple[to] == next && next->in_port == in_port; ++next)
    ++to;
  return to - from;
}

/// Of these, packets of flows of no service that go where the last one before them went: most of all. What they are
/// compared with is copied, or it would be read again after each write to a flow; not inlined, the copies have
/// registers. @return the first that is another.
[[gnu::noinline]] std::size_t fast_path::follow_way_hits(const burst& packets, std::size_t from) noexcept {
  const auto way = way_;
  const auto now_ns = context_.now_ns;
  const auto generations = flow::generations_of(tables_.eid_generation(), tables_.rules_generation());
  auto* flows = &flows_[0];
  const auto *next = way.end, *end = next + alike_from(packets, from);
  for (const auto* entry = &packets.entries[from]; next != end && *entry; ++next, ++entry) {
    auto& flow = flows[entry->flow];
    const simple_packet ip{next->data};
    const auto ip_bytes = ip.ip_bytes();
    if (flow.what != flow::kind::by_eid || flow.generations() != generations ||
        flow.routes[static_cast<std::size_t>(entry->step.way)] != way.route ||
        (flow.tcp_state & (flow::sent_rst | flow::ended)) != 0 || // what is acknowledged after a RST has to be noted
        (ip.tcp_flags() & (tcp_flag::syn | tcp_flag::fin | tcp_flag::rst)) != 0 ||
        way.near.contains(ip.wire_destination()) || ip_bytes > way.mtu) [[unlikely]]
      break;
    flow.last_used_ns = now_ns;
    ++flow.packets;
    flow.bytes += ip_bytes;
  }
  way_.end = next;
  return from + static_cast<std::size_t>(next - way.end);
}

/// Of these, those that come from where the last one before them came from, and go where it went: most of all. What
/// they are compared with is copied, as in follow_way_hits(). @return the first that is another.
[[gnu::noinline]] std::size_t fast_path::follow_way_misses(const burst& packets, std::size_t from,
                                                           const eid_table::tenant_routes& routes) noexcept {
  if (way_.end == nullptr || way_.route == nullptr || routes.by_head().empty())
    return from;
  const auto way = way_;
  const auto* by_head = routes.by_head().data();
  const auto back = by_head[simple_packet{way.end[-1].data}.source_head()], ahead = routes.number_of(*way.route);
  if (!routes.is_route(back)) // several that begin so, each with a route of its own
    return from;
  const auto *next = way.end, *end = next + alike_from(packets, from);
  for (auto i = from; next != end && packets.passes(i); ++next, ++i) {
    const simple_packet ip{next->data};
    if (by_head[ip.source_head()] != back || by_head[ip.destination_head()] != ahead ||
        may_be_martian[ip.source_head() >> 8] || may_be_martian[ip.destination_head() >> 8] ||
        (ip.tcp_flags() & tcp_flag::syn) != 0 || !way.carries(ip))
      break;
  }
  way_.end = next;
  return from + static_cast<std::size_t>(next - way.end);
}

/// Fills `way_`. What it says then holds for this packet, and `through` names a port only if it holds for others, too.
[[gnu::noinline]] bool fast_path::find_way(const simple_arrival& in, port_id id) noexcept {
  send_on_way();
  const auto& port = ports_.v4(id);
  const auto* to = link_.find_ready(id, port.next_hop(in.ip.destination()));
  if (to == nullptr)
    return false;
  const bool has_one_router = port.router != 0 && port.next_hops == nullptr;
  way_.through = port.peer != 0 || (has_one_router && !port.is_on_link(in.ip.destination())) ? id : no_port;
  way_.route = nullptr;
  way_.near = port.peer != 0 ? wire_subnet::nothing() : port.near;
  way_.mtu = port.mtu;
  way_.queue = &context_.tx.open(id);
  std::copy(to->octets.begin(), to->octets.end(), way_.addresses.begin());
  std::copy(port.mac.octets.begin(), port.mac.octets.end(), way_.addresses.begin() + to->octets.size());
  return true;
}

void fast_path::take_way(const simple_arrival& in) noexcept {
  const bool is_hop = in.port.kind == port_kind::attachment;
  if (&in.frame != way_.end || is_hop != way_.is_hop) {
    send_on_way();
    way_.begin = &in.frame;
    way_.is_hop = is_hop;
  }
  way_.end = &in.frame + 1;
}

[[gnu::noinline]] void fast_path::send_on_way() noexcept {
  const std::span going{way_.begin, way_.end};
  way_.begin = way_.end = nullptr;
  if (going.empty())
    return;
  const auto addresses = way_.addresses;
  const auto for_each = [&](auto change) {
    _Pragma("GCC unroll 4") for (const auto& frame : going) {
      auto* data = frame.data;
      change(data);
      std::memcpy(data, addresses.data(), addresses.size());
    }
  };
  if (way_.is_hop)
    for_each([](std::byte* data) { decrement_simple_ttl(data); });
  else
    for_each([](std::byte*) {});
  context_.tx.push(*way_.queue, going, *context_.sink);
}

} // namespace glocal::dataplane
