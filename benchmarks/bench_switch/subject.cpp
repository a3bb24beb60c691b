#include "benchmarks/bench_switch/subject.hpp"

#include "dataplane/wire/neighbour.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <algorithm>
#include <cstdlib>

namespace glocal::bench {
namespace {

using namespace dataplane;

switch_config config_of(const case_of& what, bool exact_match) {
  switch_config out;
  out.flows = std::max<std::size_t>(65'536, what.is_overloaded ? 0 : what.flows * 5 / 4);
  out.entries_by_eid = exact_match;
  // A neighbour never answers again, and the flows must last for as long as the peers take.
  out.reachable_time = out.idle_timeout = std::chrono::hours{24};
  return out;
}

/// Keeps a copy of what it passes on.
class recording_sink final : public tx_sink {
public:
  explicit recording_sink(tx_sink& next) : next_{next} {}

  std::size_t transmit(port_id port, std::span<const packet> burst) noexcept override {
    for (const auto& each : burst)
      frames.push_back({port, {each.data, each.data + each.length}});
    const auto taken = next_.transmit(port, burst);
    frames.resize(frames.size() - (burst.size() - taken));
    return taken;
  }
  void release(const packet& gone) noexcept override { next_.release(gone); }
  bool allocate(packet& out) noexcept override { return next_.allocate(out); }

  std::vector<sent_frame> frames;

private:
  tx_sink& next_;
};

} // namespace

subject::subject(const case_of& what, const classifier_ptr& rules, bool exact_match, rte_mempool& buffers,
                 std::uint16_t out)
    : what_{what}, in_port_{port_in(what, {})}, sink_{buffers}, channel_{{}, [] {}, [] {}},
      edge_{config_of(what, exact_match), channel_, now_ns()} {
  add_ports(out);
  order(set_classifier{rules});
  add_routes();
  if (what.is_chained())
    add_paths();
}

subject::~subject() {
  edge_.shut_down(sink_);
}

void subject::add_ports(std::uint16_t out) {
  // A link of its own for each port: 172.16.PORT.0/24, with the edge at .1 and its neighbour at .2.
  const auto linked = [&](port_id id, port_kind kind) {
    const std::uint32_t link = 0xac10'0000 | std::uint32_t{id} << 8;
    const bool is_v4 = what_.family == ip_family::v4;
    const auto neighbour = in_family(link + 2, what_.family);
    port_config port;
    port.id = id;
    port.kind = kind;
    port.addresses = {{in_family(link + 1, what_.family), static_cast<std::uint8_t>(is_v4 ? 24 : 56)}};
    (port.is_arm() ? (is_v4 ? port.peer_v4 : port.peer_v6) : (is_v4 ? port.via_v4 : port.via_v6)) = neighbour;
    port.rewrites = port.tags_in_macs = port.is_arm() && what_.is_at_nat();
    add(port, out, neighbour);
  };
  if (what_.leg == step::local) {
    linked(far_port, port_kind::attachment);
  } else {
    port_config underlay;
    underlay.id = far_port;
    underlay.kind = port_kind::underlay;
    underlay.addresses = {{ip_address::v4(own_rloc), 24}};
    underlay.via_v4 = ip_address::v4(underlay_router);
    underlay.mtu = 1600; // with room for the outer headers of the longest frame
    add(underlay, out, *underlay.via_v4);
  }
  linked(in_arm, port_kind::vnf_in);
  linked(out_arm, port_kind::vnf_out);
  for (std::size_t i = 0; i < attachments_of(what_); ++i)
    linked(static_cast<port_id>(first_attachment + i), port_kind::attachment);
}

void subject::add(port_config port, std::uint16_t out, const ip_address& neighbour) {
  port.mac = dataplane::testing::edge_mac;
  port.vlan = vlan_of(what_, port.id);
  sink_.attach(port.id, {.ethdev = out, .vlan = port.vlan});
  if (vlan_of(what_, in_port_) != 0 && port.vlan != 0)
    trunk_.add(port.id, 0, port.vlan);
  order(add_port{port});
  packet question;
  if (!sink_.allocate(question) ||
      write_solicitation(question, port.addresses.front().address, neighbour, dataplane::testing::host_mac))
    std::abort();
  question.in_port = port.id;
  edge_.process_burst({&question, 1}, now_ns(), sink_);
}

void subject::add_routes() {
  const auto network = [&](std::uint32_t first) {
    return in_family(ip_prefix::make(ip_address::v4(first), 9), what_.family);
  };
  const bool is_transit = what_.enters_function() || what_.leaves_function();
  std::vector<eid_route> routes, edges;
  if (what_.leg == step::local)
    routes.push_back({0, network(destination_network), far_port, {}});
  else if (what_.leg != step::egress)
    routes.push_back({0, network(destination_network), no_port, path_at(0).next});
  if (is_transit || what_.leg == step::egress)
    routes.push_back({0, network(source_network), no_port, path_at(0).previous});
  for (std::size_t i = 0; !is_transit && i < attachments_of(what_); ++i)
    routes.push_back({0, hosts_of(what_, i), static_cast<port_id>(first_attachment + i), {}});
  for (std::size_t i = 0; i < neighbour_edges; ++i) {
    edges.push_back(route_to_rloc(path_at(i).next));
    edges.push_back(route_to_rloc(path_at(i * neighbour_edges).previous));
  }
  order(set_secrets{{overlay_secret}});
  order(set_known_rlocs{eid_table::make(edges).value()});
  eids_ = eid_table::make(routes).value();
  renew_eids();
}

void subject::add_paths() {
  for (std::size_t i = 0; i < path_count; ++i) {
    const auto path = path_at(i);
    path_program program{path.spi, {}};
    if (what_.leg != step::ingress)
      program.hops.push_back({.rloc = path.previous});
    if (what_.enters_function() || what_.leaves_function())
      program.hops.push_back({.local = true,
                              .in_arm = in_arm,
                              .out_arm = out_arm,
                              .rloc = {},
                              .vlan = what_.is_at_nat() ? path.tag : std::uint16_t{0}});
    if (what_.leg != step::egress)
      program.hops.push_back({.rloc = path.next});
    order(set_path{std::move(program), static_cast<std::uint16_t>(i + 1)});
  }
}

void subject::install(const std::vector<five_tuple>& flows) {
  if (!what_.is_chained() || what_.comes_from_overlay())
    return;
  for (const auto& flow : flows)
    order(install_flow{.forward = flow, .path = path_at(path_index_of(flow)).spi, .owner = what_.leg == step::ingress});
}

std::size_t subject::forward(std::uint16_t in, std::uint16_t most, tx_sink& out) {
  std::array<rte_mbuf*, burst> buffers;
  received_packets<burst> packets;
  const auto count = rte_eth_rx_burst(in, 0, buffers.data(), most);
  (void)packets.add_all({buffers.data(), count}, in_port_);
  const auto now = now_ns();
  auto frames = packets.view();
  if (trunk_.is_trunk(0))
    frames = frames.first(trunk_.sort(0, frames, out, channel_.mutable_counters()));
  edge_.process_burst(frames, now, out, what_.is_overloaded);
  if (what_.leg == step::from_nat && !channel_.empty()) { // news of translations, which an agent would take
    std::array<event, burst> news;
    (void)channel_.poll(news);
  }
  if (now >= edge_.deadline())
    edge_.expire(now, out);
  return count;
}

std::vector<sent_frame> subject::record(std::uint16_t in, std::size_t packets) {
  recording_sink recorder{sink_};
  while (packets > 0) {
    const auto count = forward(in, static_cast<std::uint16_t>(std::min<std::size_t>(packets, burst)), recorder);
    if (count == 0)
      break;
    packets -= count;
  }
  return std::move(recorder.frames);
}

void subject::renew_eids() {
  order(set_mappings{eids_});
}

subject::totals subject::counted() const {
  const auto& of = channel_.statistics();
  totals out{0, of.exact_hits.value(), 0};
  for (const auto& each : of.ports)
    out.sent += each.tx_packets.value();
  for (const auto& each : of.drops)
    out.drops += each.value();
  return out;
}

void subject::order(command what) {
  if (!channel_.submit(std::move(what)))
    std::abort();
  (void)edge_.execute_commands(now_ns(), sink_);
}

} // namespace glocal::bench
