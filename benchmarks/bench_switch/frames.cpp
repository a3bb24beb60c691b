#include "benchmarks/bench_switch/frames.hpp"

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/southbound/tag_mac.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"
#include "dataplane/wire/vlan_tag.hpp"

#include <algorithm>
#include <stdexcept>

namespace glocal::bench {
namespace {

using namespace dataplane;
using namespace dataplane::testing;

constexpr std::uint8_t host_ttl = 64;

bytes host_frame(const five_tuple& flow, std::size_t frame_bytes, std::uint8_t ttl = host_ttl) {
  constexpr std::size_t checksum = 4;
  const auto overhead = ethernet_header_bytes + (flow.source.is_v4() ? ipv4_header_bytes : ipv6_header_bytes) +
                        udp_header_bytes + checksum;
  return packet_builder{}
      .ip(to_string(flow.source), to_string(flow.destination))
      .ttl(ttl)
      .udp(flow.source_port, flow.destination_port)
      .payload(std::string(frame_bytes - std::min(frame_bytes, overhead), 'x'))
      .build();
}

bytes in_our_tunnel(const bytes& inner, const chain_path& path, std::uint8_t service_index) {
  packet_buffer buffer{inner};
  const auto through =
      make_tunnel(lisp_gpe_nsh(), path.previous, ip_address::v4(own_rloc), edge_mac, host_mac, far_port, 1600);
  if (encapsulate(buffer.view, through,
                  {.spi = path.spi, .si = service_index, .has_nsh = true, .secret = overlay_secret}, parsed(inner)))
    throw std::logic_error{"a frame can't be encapsulated"};
  return buffer.frame();
}

/// Sources: draft-ietf-nvo3-vxlan-gpe section 3.2; RFC 8300 sections 2.2 to 2.4 (MD type 1).
bytes in_vxlan_gpe(const bytes& inner, const five_tuple& flow, const chain_path& path, std::uint8_t service_index) {
  constexpr std::uint32_t vni_and_next_protocol_nsh = 0x0c00'0004, ttl_63_six_words_md_type_1 = 0x0fc6'0100;
  bytes payload(8 + 24);
  store_be32(payload.data(), vni_and_next_protocol_nsh);
  store_be32(payload.data() + 8, ttl_63_six_words_md_type_1 | (flow.source.is_v4() ? 1u : 2u));
  store_be32(payload.data() + 12, path.spi << 8 | service_index);
  store_be64(payload.data() + 16, overlay_secret);
  payload.insert(payload.end(), inner.begin() + ethernet_header_bytes, inner.end());
  // One outer source port for all: with one for each flow, Open vSwitch's cache of the outer headers would thrash.
  auto frame = packet_builder{}
                   .ip(to_string(path.previous), to_string(ip_address::v4(own_rloc)))
                   .udp(49152, vxlan_gpe_port)
                   .payload(std::move(payload))
                   .build();
  store_be16(frame.data() + ethernet_header_bytes + ipv4_header_bytes + 6, 0); // no UDP checksum, as in our tunnel
  return frame;
}

bytes tagged(const bytes& frame, std::uint16_t vlan) {
  packet_buffer buffer{frame};
  if (vlan != 0 && !push_vlan(buffer.view, vlan))
    throw std::logic_error{"a frame has no room for its tag"};
  return buffer.frame();
}

/// The flow that `sent` is a right frame of.
expected<five_tuple, std::string> flow_of(const case_of& what, std::size_t frame_bytes, const sent_frame& sent) {
  const auto fault = [](std::string text) { return unexpected{std::move(text)}; };
  packet_buffer buffer{sent.data};
  parsed_packet outer;
  if (parse(sent.data, outer))
    return fault("it is malformed");
  const auto next_hop =
      what.leg == step::to_nat ? mac_of_tag(arm_end::function, path_at(path_index_of(outer.tuple)).tag) : host_mac;
  if (destination_mac(sent.data.data()) != next_hop || source_mac(sent.data.data()) != edge_mac)
    return fault("its MAC addresses are wrong");
  overlay_header header;
  if (what.goes_to_overlay() && (!is_overlay(outer) || decapsulate(buffer.view, outer, header)))
    return fault("it is no overlay packet");
  const auto frame = buffer.frame();
  parsed_packet inner;
  if (parse(frame, inner) || !inner.is_ip())
    return fault("the host's packet is malformed");
  const auto& flow = inner.tuple;
  const auto original = host_frame(flow, frame_bytes, inner.ttl);
  constexpr std::size_t mac_bytes = 12;
  if (inner.ttl > host_ttl || inner.ttl < host_ttl - 1 ||
      !std::equal(frame.begin() + mac_bytes, frame.end(), original.begin() + mac_bytes, original.end()))
    return fault("the host's packet was changed");
  if (sent.port != port_out(what, flow))
    return fault("it left by port " + std::to_string(sent.port));
  if (!what.goes_to_overlay())
    return flow;
  if (outer.tuple.source != ip_address::v4(own_rloc) || outer.tuple.destination != next_edge_of(what, flow))
    return fault("its RLOCs are wrong");
  if (header.secret != overlay_secret)
    return fault("it lacks the cluster secret");
  const bool is_on_path = header.has_nsh && header.spi == path_at(path_index_of(flow)).spi;
  if (is_on_path != what.is_chained() || (is_on_path && header.si != service_index_of(what.leg)))
    return fault("it has path " + std::to_string(header.spi) + " and service index " + std::to_string(header.si));
  return flow;
}

} // namespace

std::vector<bytes> frames_of(const case_of& what, const std::vector<five_tuple>& flows, std::size_t frame_bytes,
                             tunnel_format format) {
  std::vector<bytes> out;
  out.reserve(flows.size());
  for (const auto& flow : flows) {
    auto frame = host_frame(flow, frame_bytes);
    if (what.leg == step::from_nat)
      set_ethernet_addresses(frame.data(), mac_of_tag(arm_end::edge, path_at(path_index_of(flow)).tag), host_mac);
    if (what.comes_from_overlay()) {
      const auto path = path_at(path_index_of(flow));
      const auto index = service_index_of(what.leg);
      frame =
          format == tunnel_format::glocal ? in_our_tunnel(frame, path, index) : in_vxlan_gpe(frame, flow, path, index);
    }
    out.push_back(tagged(frame, vlan_of(what, port_in(what, flow))));
  }
  return out;
}

std::optional<std::string> find_fault(const case_of& what, std::vector<five_tuple> flows, std::size_t frame_bytes,
                                      std::span<const sent_frame> sent) {
  if (sent.size() != flows.size())
    return std::to_string(flows.size()) + " frames went in and " + std::to_string(sent.size()) + " came out";
  std::vector<five_tuple> seen;
  seen.reserve(sent.size());
  for (const auto& each : sent) {
    const auto flow = flow_of(what, frame_bytes, each);
    if (!flow)
      return "a wrong frame came out: " + flow.error() + ": " + to_hex(each.data);
    seen.push_back(*flow);
  }
  std::ranges::sort(flows);
  std::ranges::sort(seen);
  if (seen != flows)
    return "other flows came out than went in";
  return std::nullopt;
}

} // namespace glocal::bench
