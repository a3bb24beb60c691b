#include "benchmarks/bench_switch/subject.hpp"

#include "benchmarks/bench_switch/workload.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>

namespace glocal::bench {
namespace {

using namespace dataplane;

constexpr port_id in_port = 0, out_port = 1;

switch_config config_of(const case_of& what, bool exact_match) {
  switch_config out;
  out.flows = std::max<std::size_t>(65'536, what.is_overloaded ? 0 : what.flows * 5 / 4);
  out.entries_by_eid = exact_match;
  return out;
}

} // namespace

subject::subject(const case_of& what, const classifier_ptr& rules, bool exact_match, bool encapsulates,
                 rte_mempool& buffers, std::uint16_t out)
    : is_behind_{what.is_overloaded}, sink_{buffers}, channel_{{}, [] {}, [] {}}, edge_{config_of(what, exact_match),
                                                                                        channel_, now_ns()} {
  sink_.attach(out_port, {.ethdev = out, .vlan = what.vlans == 0 ? std::uint16_t{0} : max_vlan});
  port_config host;
  host.id = in_port;
  host.mac = dataplane::testing::edge_mac;
  host.addresses = {parse_interface_address("10.0.0.1/9").value()};
  order(add_port{host});
  port_config way_out = host;
  way_out.id = out_port;
  way_out.kind = encapsulates ? port_kind::underlay : port_kind::attachment;
  way_out.addresses = {parse_interface_address("192.0.2.1/24").value()};
  way_out.via_v4 = parse_ip("192.0.2.254").value();
  way_out.mtu = 1600; // with room for the outer headers of the longest frame
  order(add_port{way_out});
  order(set_classifier{rules});
  eid_route to{0, parse_prefix("10.128.0.0/9").value(), out_port, {}};
  if (encapsulates)
    to = {0, to.prefix, no_port, parse_ip("198.51.100.1").value()};
  std::vector routes{to};
  if (what.vlans == 0)
    routes.push_back({0, parse_prefix("10.0.0.0/9").value(), in_port, {}});
  for (host.vlan = 1; host.vlan <= what.vlans; ++host.vlan) {
    const auto sources = sources_of(host.vlan, what.vlans);
    host.id = static_cast<port_id>(out_port + host.vlan);
    host.addresses = {{ip_address::v4(sources.address.v4_value() + 1), sources.length}};
    order(add_port{host});
    trunk_.add(host.id, 0, host.vlan);
    routes.push_back({0, sources, host.id, {}});
  }
  eids_ = eid_table::make(routes).value();
  renew_eids();
  // The router behind the way out makes itself known.
  receive_bytes(out_port, dataplane::testing::arp_request(dataplane::testing::host_mac, "192.0.2.254", "192.0.2.1"));
}

subject::~subject() {
  edge_.shut_down(sink_);
}

std::size_t subject::round(std::uint16_t in) {
  std::array<rte_mbuf*, burst> buffers;
  received_packets<burst> packets;
  const auto count = rte_eth_rx_burst(in, 0, buffers.data(), burst);
  (void)packets.add_all({buffers.data(), count}, in_port);
  const auto now = now_ns();
  auto frames = packets.view();
  if (trunk_.is_trunk(0))
    frames = frames.first(trunk_.sort(0, frames, sink_, channel_.mutable_counters()));
  edge_.process_burst(frames, now, sink_, is_behind_);
  if (now >= edge_.deadline())
    edge_.expire(now, sink_);
  return count;
}

void subject::renew_eids() {
  order(set_mappings{eids_});
}

subject::totals subject::counted() const {
  const auto& of = channel_.statistics();
  totals out{of.ports[out_port].tx_packets.value(), of.exact_hits.value(), 0};
  for (const auto& each : of.drops)
    out.drops += each.value();
  return out;
}

void subject::order(command what) {
  if (!channel_.submit(std::move(what)))
    std::abort();
  (void)edge_.execute_commands(now_ns(), sink_);
}

void subject::receive_bytes(port_id port, const bytes& frame) {
  packet made;
  if (!sink_.allocate(made) || !made.set_length(frame.size()))
    std::abort();
  std::memcpy(made.data, frame.data(), frame.size());
  made.in_port = port;
  edge_.process_burst({&made, 1}, now_ns(), sink_);
}

} // namespace glocal::bench
