#include "benchmarks/bench_switch/openflow.hpp"

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/southbound/tag_mac.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <fstream>

namespace glocal::bench {
namespace {

/// The secret as Open vSwitch has it: in the first two words of the NSH context.
constexpr auto secret_c1 = overlay_secret >> 32, secret_c2 = overlay_secret & 0xffff'ffff;

/// Table 0 classifies, table 1 pushes NSH for the path in register 0, and table 2 sends plain packets.
class openflow_writer {
public:
  openflow_writer(std::ostream& out, const case_of& what)
      : out_{out}, what_{what}, udp_{is_v4() ? "udp" : "udp6"}, source_{is_v4() ? ",nw_src=" : ",ipv6_src="},
        destination_{is_v4() ? ",nw_dst=" : ",ipv6_dst="}, pop_vlan_{what.vlans == 0 ? "" : "pop_vlan,"} {}

  /// A range of ports becomes the masks that make it up.
  void match_rule(const dataplane::rule& rule) {
    auto match = "priority=" + std::to_string(rule.priority + 1) + "," + udp_;
    if (what_.vlans != 0)
      match += ",vlan_tci=0x1000/0x1000";
    if (rule.match.source)
      match += source_ + to_string(*rule.match.source);
    if (rule.match.destination)
      match += destination_ + to_string(*rule.match.destination);
    const auto actions = ",actions=" + pop_vlan_ + (what_.leg == step::local ? output(far_port) : "goto_table:1");
    // The largest aligned blocks, from the low end.
    const auto ports = rule.match.destination_ports;
    for (std::uint32_t low = ports.low; low <= ports.high;) {
      auto size = low == 0 ? 0x10000u : low & -low;
      while (low + size - 1 > ports.high)
        size >>= 1;
      out_ << match << ",tp_dst=" << low << "/" << 0x10000u - size << actions << '\n';
      low += size;
    }
  }

  void match_flow(const five_tuple& flow) {
    const auto vlan = vlan_of(what_, port_in(what_, flow));
    if (vlan != 0)
      out_ << "dl_vlan=" << vlan << ',';
    out_ << udp_ << source_ << to_string(flow.source) << destination_ << to_string(flow.destination)
         << ",tp_src=" << flow.source_port << ",tp_dst=" << flow.destination_port
         << ",actions=" << (vlan == 0 ? "" : pop_vlan_) << "set_field:" << path_index_of(flow)
         << "->reg0,goto_table:1\n";
  }

  /// A NAT's packets tell their path, so they need no rule for each flow.
  void match_tag(std::size_t index) {
    out_ << "dl_dst=" << to_string(mac_of_tag(dataplane::arm_end::edge, path_at(index).tag))
         << ",actions=set_field:" << index << "->reg0,goto_table:1\n";
  }

  void push_nsh(std::size_t index) {
    const auto path = path_at(index);
    out_ << "table=1,reg0=" << index << ",actions=decap(),encap(nsh(md_type=1)),set_field:"
         << (what_.is_chained() ? path.spi : dataplane::no_service_spi)
         << "->nsh_spi,set_field:" << unsigned{service_index_of(what_.leg)} << "->nsh_si,set_field:" << secret_c1
         << "->nsh_c1,set_field:" << secret_c2 << "->nsh_c2,set_field:" << to_string(path.next)
         << "->tun_dst,output:3\n";
  }

  void pop_nsh(std::size_t index) {
    const auto path = path_at(index);
    out_ << "in_port=3,tun_src=" << to_string(path.previous) << ",packet_type=(1,0x894f),nsh_spi=" << path.spi
         << ",nsh_si=" << unsigned{service_index_of(what_.leg)} << ",nsh_c1=" << secret_c1 << ",nsh_c2=" << secret_c2
         << ",actions=decap()," << (what_.is_at_nat() ? "set_field:" + std::to_string(index) + "->reg0," : "")
         << "goto_table:2\n";
  }

  void deliver(dataplane::port_id port, const std::optional<ip_prefix>& hosts) {
    deliver(hosts ? destination_ + to_string(*hosts) : "", port, dataplane::testing::host_mac);
  }

  void deliver_with_tag(std::size_t index) {
    deliver(",reg0=" + std::to_string(index), in_arm, mac_of_tag(dataplane::arm_end::function, path_at(index).tag));
  }

private:
  void deliver(const std::string& match, dataplane::port_id port, const mac_address& next_hop) {
    out_ << "table=2,packet_type=(1," << (is_v4() ? "0x800" : "0x86dd") << ')' << match
         << ",actions=encap(ethernet),set_field:" << to_string(dataplane::testing::edge_mac)
         << "->eth_src,set_field:" << to_string(next_hop) << "->eth_dst," << output(port) << '\n';
  }
  [[nodiscard]] bool is_v4() const { return what_.family == ip_family::v4; }
  [[nodiscard]] std::string output(dataplane::port_id port) const {
    const auto vlan = vlan_of(what_, port);
    return vlan == 0 ? "output:1"
                     : "push_vlan:0x8100,set_field:" + std::to_string(0x1000 | vlan) + "->vlan_vid,output:1";
  }

  std::ostream& out_;
  const case_of& what_;
  const std::string udp_, source_, destination_, pop_vlan_;
};

} // namespace

bool write_openflow(const std::string& path, const case_of& what, const workload& load) {
  std::ofstream file{path};
  openflow_writer write{file, what};
  if (!what.is_chained())
    for (const auto& rule : load.rules)
      write.match_rule(rule);
  else if (what.goes_to_overlay() && !what.is_at_nat())
    for (const auto& flow : load.flows)
      write.match_flow(flow);
  for (std::size_t index = 0; index < path_count; ++index)
    if (what.goes_to_overlay())
      write.push_nsh(index);
    else if (what.comes_from_overlay())
      write.pop_nsh(index);
  for (std::size_t index = 0; index < path_count; ++index)
    if (what.leg == step::from_nat)
      write.match_tag(index);
    else if (what.leg == step::to_nat)
      write.deliver_with_tag(index);
  if (what.leg == step::to_function)
    write.deliver(in_arm, std::nullopt);
  if (what.leg == step::egress)
    for (std::size_t index = 0; index < attachments_of(what); ++index)
      write.deliver(static_cast<dataplane::port_id>(first_attachment + index), hosts_of(what, index));
  return static_cast<bool>(file.flush());
}

} // namespace glocal::bench
