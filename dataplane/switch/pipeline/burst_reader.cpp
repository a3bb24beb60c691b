#include "dataplane/switch/pipeline/burst_reader.hpp"

#include "base/prefetch.hpp"
#include "dataplane/wire/simple_burst.hpp"
#include "dataplane/wire/vlan_tag.hpp"

#include <bit>
#include <utility>

namespace glocal::dataplane {
namespace {

/// Whether a packet that came by this port is neither for a group, nor for the edge, nor for the overlay, and has hops
/// left.
bool is_for_others(simple_packet ip, const port_table& ports, port_id id) noexcept {
  const auto& port = ports.v4(id);
  // From 224.0.0.0 on, addresses are of groups, or nobody's. Port 4341 may be the overlay's.
  return ip.destination_port() != lisp_data_port && ip.ttl() >= port.least_ttl && ip.destination() < 0xe000'0000 &&
         !(port.near.contains(ip.wire_destination()) && port.owns(ip.destination()));
}

/// Whether a packet from a host or a function is simple IPv4, and somebody else's.
bool is_fast_ipv4(const packet& frame, const port_table& ports) noexcept {
  return is_simple(frame.view()) && ports.v4(frame.in_port).is_station_of(frame.data) &&
         is_for_others(simple_packet{frame.data}, ports, frame.in_port);
}

/// What is_fast_ipv4() asks, but that it refuses all that may be the port's own.
simple_wanted wanted_at(const v4_port& port) noexcept {
  const bool has_near = port.near.mask <= ~0u;
  return {.station = port.station >> 16,
          .least_ttl = port.least_ttl,
          .net = has_near ? static_cast<std::uint32_t>(port.near.net) : 0,
          .mask = has_near ? static_cast<std::uint32_t>(port.near.mask) : ~0u,
          .other_port = __builtin_bswap16(lisp_data_port)};
}

/// As is_for_others() above.
bool is_for_others(simple_packet_v6 ip, const port_table& ports, port_id port) noexcept {
  const auto destination = ip.destination_address();
  // From fe00:: on, addresses are link-local or of groups.
  return ip.destination_port() != lisp_data_port && ip.ttl() >= ports.v4(port).least_ttl &&
         destination.octets[0] < 0xfe && !ports.v6(port).owns(destination);
}

/// @param ip a simple_packet or a simple_packet_v6.
template <class Ip>
auto key_of_simple(Ip ip, place where, flow_projection by) noexcept {
  const auto pack = [&] {
    if constexpr (Ip::kind == packet_kind::ipv4)
      return pack_v4(where.word(), ip.addresses(), ip.ports(), ip.protocol());
    else
      return pack_v6(where.word(), ip.addresses(), ip.ports(), ip.protocol());
  };
  auto key = pack();
  key.back() &= ~std::uint64_t{0} >> (by == flow_projection::three_tuple ? 64 - key_word::ports_shift : 0);
  return key;
}

/// Reads the rest of an overlay packet whose outer IP header is `outer`. False unless it has the secret, is untraced,
/// its inner packet is simple, and the underlay has not marked it.
template <class Ip>
bool read_inner(const packet& frame, Ip outer, const overlay_secrets& secrets, fast_packet& out) noexcept {
  const auto* udp = outer.ports();
  const byte_view datagram{udp, load_be16(udp + 4)};
  if (!secrets.accepts(secret_in(datagram.subspan(udp_header_bytes))))
    return false;
  const auto read = read_overlay_header(frame.data + ethernet_header_bytes, Ip::kind, datagram);
  if (!read || read->header.trace != 0)
    return false;
  const auto inner = datagram.subspan(udp_header_bytes + read->header_bytes);
  const auto* as_frame = inner.data() - ethernet_header_bytes;
  const auto has_outer_ecn = [&](auto ip) { return ((ip.traffic_class() ^ outer.traffic_class()) & 3) == 0; };
  if (read->inner == packet_kind::ipv4 ? !is_simple_ipv4(inner) || !has_outer_ecn(simple_packet{as_frame})
                                       : !is_simple_ipv6(inner) || !has_outer_ecn(simple_packet_v6{as_frame}))
    return false;
  const auto& header = read->header;
  out.frame = &frame;
  out.where = header.is_on_path() ? place::path(header.instance_id, header.spi, header.si)
                                  : place::plain_overlay(header.instance_id);
  out.outer_bytes = static_cast<std::uint16_t>(as_frame - frame.data);
  out.inner_bytes = static_cast<std::uint16_t>(inner.size());
  out.outer_ttl = outer.ttl();
  out.kind = read->inner;
  out.tag_bytes = 0;
  out.rewriter_arm = no_port;
  return true;
}

} // namespace

void burst_reader::receive(std::span<const packet> frames, burst& out) noexcept {
  out.count = 0;
  out.other_bits = 0;
  out.has_keys = flows_.has_entries();
  out.has_misses = true;
  out.are_alike = false;
  for (std::size_t from = 0, to = 0; from < frames.size(); from = to) {
    const auto origin = frames[from].origin();
    std::uint64_t bytes = 0;
    _Pragma("GCC unroll 4") for (; to < frames.size(); ++to) {
      if (frames[to].origin() != origin) [[unlikely]]
        break;
      prefetch_line(frames[to].data);
      bytes += frames[to].length;
    }
    if (const auto port = frames[from].in_port; tables_.ports().has(port)) {
      context_.counted.ports[port].rx_packets.add(to - from);
      context_.counted.ports[port].rx_bytes.add(bytes);
    }
    receive_alike(frames.subspan(from, to - from), to - from == frames.size(), out);
  }
}

/// Packets of one origin: nearly always those of the whole burst. @param are_all of the burst.
void burst_reader::receive_alike(std::span<const packet> frames, bool are_all, burst& out) noexcept {
  const auto& first = frames.front();
  const bool may_be_fast = context_.config.simple_lane && tables_.ports().has(first.in_port) && !first.is_traced();
  const auto* port = may_be_fast ? &tables_.ports().v4(first.in_port) : nullptr;
  const auto simple =
      port != nullptr && port->station != v4_port::no_station ? find_simple(frames, wanted_at(*port)) : 0;
  if (port == nullptr || simple != ~std::uint64_t{0} >> (64 - frames.size()) || context_.trace.is_watching())
    return receive_singly(frames, port, simple, out);
  const auto count = out.count;
  _Pragma("GCC unroll 4") for (std::size_t i = 0; i < frames.size(); ++i) out.simple[count + i] = &frames[i];
  out.are_alike = count == 0;
  out.count = count + frames.size();
  if (!out.has_keys)
    return;
  const auto key = [frames, where = port->where, by = context_.config.projection](std::size_t i) {
    return key_of_simple(simple_packet{frames[i].data}, where, by);
  };
  if (are_all && flows_.find_all_cached(frames.size(), key, out.entries.data()))
    out.has_keys = out.has_misses = false;
  else
    flows_.prepare_all(frames.size(), key, &out.keys[count]);
}

/// @param port nullptr when all take the slow path. @param simple_bits those that are known to be simple IPv4.
void burst_reader::receive_singly(std::span<const packet> frames, const v4_port* port, std::uint64_t simple_bits,
                                  burst& out) noexcept {
  const auto by = context_.config.projection;
  const bool is_underlay = port != nullptr && port->kind == port_kind::underlay;
  const bool has_keys = out.has_keys;
  if (is_underlay)
    for (const auto& frame : frames) // the inner headers
      prefetch_line(frame.data + cache_line_bytes);
  const auto first = out.count;
  auto i = first;
  const bool is_watched = context_.trace.is_watching();
  const auto* described = port != nullptr ? tables_.ports().find(frames.front().in_port) : nullptr;
  const auto* rewriter = described != nullptr && described->rewrites ? described : nullptr;
  std::optional<ip_address> last_edge;
  const auto read_other = [&](const packet& frame, fast_packet& other) {
    return is_underlay           ? read_overlay(frame, *port, last_edge, other)
           : rewriter != nullptr ? read_rewritten(frame, *rewriter, other)
                                 : read_ipv6(frame, *port, other);
  };
  for (const auto& frame : frames) {
    const bool is_ipv4 = port != nullptr && port->station != v4_port::no_station &&
                         ((simple_bits & 1) != 0 || is_fast_ipv4(frame, tables_.ports())) &&
                         !(is_watched && is_traced({&frame, port->where}));
    simple_bits >>= 1;
    out.simple[i] = is_ipv4 ? &frame : nullptr;
    auto& other = out.others[i];
    if (is_ipv4) {
      if (has_keys)
        flows_.prepare(key_of_simple(simple_packet{frame.data}, port->where, by), out.keys[i]);
    } else if (port != nullptr && has_keys && read_other(frame, other) && !(is_watched && is_traced(other))) {
      out.other_bits |= std::uint64_t{1} << i;
      with_ip_of(other, [&](auto ip) { flows_.prepare(key_of_simple(ip, other.where, by), out.keys[i]); });
    } else if (!ingress_.admit(frame, out.arrivals[i]))
      continue;
    else if (has_keys)
      out.keys[i] = flows_.prepare(cache_.key_of(out.arrivals[i]));
    ++i;
  }
  out.are_alike = false;
  out.count = i;
  // Not one by one (lines_ahead): that took a seventh of the switch's time for a new flow.
  for (auto k = first; has_keys && k < i; ++k)
    flows_.send_for_entry(out.keys[k]);
}

/// As is_fast_ipv4().
bool burst_reader::read_ipv6(const packet& frame, const v4_port& port, fast_packet& out) const noexcept {
  if (!is_simple_v6(frame.view()) || !port.is_station_of(frame.data) ||
      !is_for_others(simple_packet_v6{frame.data}, tables_.ports(), frame.in_port))
    return false;
  out = {.frame = &frame, .where = port.where, .kind = packet_kind::ipv6};
  return true;
}

/// Whether its path can be told, by its VLAN, its MAC address or its connection.
bool burst_reader::read_rewritten(const packet& frame, const port_config& arm, fast_packet& out) const noexcept {
  const auto vlan = vlan_of(frame.view());
  const std::uint8_t tag_bytes = vlan != 0 ? vlan_tag_bytes : 0;
  const auto untagged = frame.view().subspan(tag_bytes);
  const auto read = [&](auto ip) {
    const auto* by = vlan == 0 || is_addressed_to(frame.data, arm.mac) ? &arm : nullptr;
    auto tag = vlan != 0 ? vlan : rewriter_arms::tag_in_mac(arm, frame.data);
    if (tag == 0) {
      const auto tuple = tuple_of(ip);
      const auto exit = rewriters_.exit_of(arm, frame.data, &tuple);
      by = exit.arm;
      tag = exit.tag;
    }
    if (by == nullptr || !is_for_others(ip, tables_.ports(), by->id))
      return false;
    // Field by field, as in read_inner(): a whole one is built on the stack, and its copy waits for that.
    const auto where = tables_.place_at(*by, tag);
    out.frame = &frame;
    out.where = where;
    out.outer_bytes = out.inner_bytes = 0;
    out.outer_ttl = 0;
    out.kind = ip.kind;
    out.tag_bytes = tag_bytes;
    out.rewriter_arm = by->id;
    return where.is_path();
  };
  return is_simple(untagged) ? read(simple_packet{untagged.data()})
                             : is_simple_v6(untagged) && read(simple_packet_v6{untagged.data()});
}

[[gnu::noinline]] bool burst_reader::is_traced(const fast_packet& in) const noexcept {
  const auto by = in.rewriter_arm != no_port ? in.rewriter_arm : in.frame->in_port;
  return with_ip_of(
      in, [&](auto ip) { return context_.trace.has_to_see(in.where.tenant(), tuple_of(ip), by, ip.tcp_flags()); });
}

/// Whether one of our edges has sent it to this one. @param last_edge the burst's last sender that is known to be one.
bool burst_reader::read_overlay(const packet& frame, const v4_port& port, std::optional<ip_address>& last_edge,
                                fast_packet& out) const noexcept {
  const auto read = [&](auto outer) {
    if (outer.protocol() != ip_protocol::udp || !is_overlay_port(outer.destination_port()) ||
        !is_addressed_to(frame.data, port.mac))
      return false;
    if (const auto sender = outer.source_address(); sender != last_edge) {
      if (!tables_.is_edge(sender))
        return false;
      last_edge = sender;
    }
    return read_inner(frame, outer, tables_.secrets(), out);
  };
  if (is_simple(frame.view())) {
    const simple_packet outer{frame.data};
    return outer.destination() != 0 && port.owns(outer.destination()) && read(outer);
  }
  if (!is_simple_v6(frame.view()))
    return false;
  const simple_packet_v6 outer{frame.data};
  return tables_.ports().v6(frame.in_port).owns(outer.destination_address()) && read(outer);
}

void burst_reader::match(burst& packets) noexcept {
  flows_.forget_changes();
  if (packets.has_keys)
    packets.has_misses = flows_.find_all(packets.keys, packets.count, packets.entries) > 0;
  else if (packets.has_misses)
    std::fill_n(packets.entries.begin(), packets.count, flow_table::entry{});
  for (auto left = packets.other_bits; left != 0; left &= left - 1)
    if (const auto i = static_cast<std::size_t>(std::countr_zero(left));
        packets.others[i].rewriter_arm != no_port && packets.entries[i])
      rewriters_.prefetch(packets.entries[i].flow);
  // IPv6 from hosts is parsed for the classifier.
  for (auto left = packets.has_misses ? packets.other_bits : 0; left != 0; left &= left - 1) {
    const auto i = static_cast<std::size_t>(std::countr_zero(left));
    const auto& frame = *packets.others[i].frame;
    if (!packets.entries[i] && tables_.ports().v4(frame.in_port).kind == port_kind::attachment) {
      packets.other_bits &= ~(std::uint64_t{1} << i);
      ingress_.admit_simple(frame, packets.arrivals[i]);
    }
  }
}

flow_table::entry burst_reader::find_again(const burst& packets, std::size_t i) const noexcept {
  if (packets.has_keys)
    return flows_.may_have_changed(packets.keys[i]) ? flows_.find(packets.keys[i]) : packets.entries[i];
  const auto* simple = packets.simple[i];
  return simple == nullptr
             ? flows_.find(cache_.key_of(packets.arrivals[i]))
             : flows_.find(key_of_simple(simple_packet{simple->data}, tables_.ports().v4(simple->in_port).where,
                                         context_.config.projection));
}

arrival* burst_reader::to_slow_path(burst& packets, std::size_t i) noexcept {
  if (context_.config.entries_by_eid)
    admit_new_flows(packets, i);
  auto& in = packets.arrivals[i];
  const auto* frame = packets.is_other(i) ? packets.others[i].frame : std::exchange(packets.simple[i], nullptr);
  if (frame == nullptr)
    return &in;
  if (tables_.ports().v4(frame->in_port).kind != port_kind::attachment) // at an arm it may be a check that comes back
    return ingress_.admit(*frame, in) ? &in : nullptr;
  ingress_.admit_simple(*frame, in);
  return &in;
}

/// Takes the hosts' packets from number `from` on off the fast path, as far as they begin flows. Together, as what was
/// just written field by field can't be copied until it is in the cache, behind all that was written before.
void burst_reader::admit_new_flows(burst& packets, std::size_t from) noexcept {
  for (auto i = from; i < packets.count && !packets.entries[i] && packets.simple[i] != nullptr; ++i) {
    const auto& port = tables_.ports().v4(packets.simple[i]->in_port);
    if (port.kind != port_kind::attachment)
      break;
    ingress_.admit_simple(*std::exchange(packets.simple[i], nullptr), packets.arrivals[i]);
    const auto origin = flows_.origin_of(no_port, port.where.tenant(), packets.arrivals[i].parsed.tuple.source);
    flows_.send_for(origin);
    punts_.prefetch(origin);
  }
}

} // namespace glocal::dataplane
