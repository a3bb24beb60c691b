#include "dataplane/offload/openflow/tunnel_entries.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane::openflow {
namespace {

/// The first is always lost, while the switch asks for its gateway's MAC address.
constexpr unsigned lost_probes = 8;
constexpr std::uint64_t probe_interval_ns = second_ns, retry_interval_ns = 100 * millisecond_ns;

} // namespace

tunnel_entries::peers::reference tunnel_entries::peer_for(const offload_action& into_tunnel) {
  const auto [peer, is_new] = outbound_.find_or_make(peer_of(into_tunnel), mirror_);
  if (is_new)
    write(*peer);
  return peer;
}

tunnel_entries::arrivals::reference tunnel_entries::arrival_for(const offload_match& from_tunnel) {
  const auto [peer, is_new_peer] = inbound_.find_or_make(peer_of(from_tunnel), mirror_);
  if (peer == nullptr)
    return nullptr;
  if (is_new_peer)
    write(*peer);
  const auto [arrival, is_new] = arrivals_.find_or_make({peer->number, shim_of(*from_tunnel.outer)}, mirror_, peer);
  if (is_new)
    write(*arrival);
  return arrival;
}

void tunnel_entries::write(peers::item& peer) {
  auto& [behind, gate] = peer.value;
  const auto port = layout_.ports.find(peer.key.port);
  if (port == layout_.ports.end() || layout_.tunnel == 0) {
    gate.clear();
    return behind.clear();
  }
  behind.set(layout_.behind_tunnel(peer.number, peer.key, port->second));
  if (peer.key.is_inbound && lease_s_ != 0)
    gate.set(layout_.tunnel_gate(peer.number, peer.key, port->second, lease_s_));
  else
    gate.clear();
}

void tunnel_entries::write(arrivals::item& arrival) {
  auto wanted = layout_.arrival(arrival.number, arrival.key.first, arrival.key.second);
  for (std::size_t i = 0; i < wanted.size(); ++i)
    if (layout_.tunnel != 0)
      arrival.value.both[i].set(std::move(wanted[i]));
    else
      arrival.value.both[i].clear();
}

void tunnel_entries::rewrite() {
  std::vector<table_entry> wanted;
  if (layout_.tunnel != 0) {
    wanted = layout_.probe_entries();
    std::ranges::move(layout_.tunnel_basics(), std::back_inserter(wanted));
  }
  set_all(basics_, mirror_, entry_kind::tunnel, std::move(wanted));
  arrivals_.for_each([this](auto& each) { write(each); });
  for (const auto* all : {&inbound_, &outbound_})
    all->for_each([this](auto& each) { write(each); });
}

void tunnel_entries::set_gates(std::uint16_t lease_s) {
  const bool is_renewal = std::exchange(lease_s_, lease_s) == lease_s;
  inbound_.for_each([&](auto& each) { is_renewal ? each.value.gate.renew() : write(each); });
}

void tunnel_entries::sweep() {
  arrivals_.sweep();
  inbound_.sweep();
  outbound_.sweep();
}

void tunnel_entries::probe(session& to, std::uint64_t now_ns) {
  // A switch that is behind with its tables would be late with the probe, too.
  if (layout_.tunnel == 0 || refusal_ || now_ns < probe_at_ns_ || mirror_.unconfirmed() > 0)
    return;
  const bool is_retry = unanswered_ > 0 || !has_answered_;
  unanswered_ = std::min(unanswered_ + 1, lost_probes + 1);
  probe_at_ns_ = now_ns + (is_retry && unanswered_ <= lost_probes ? retry_interval_ns : probe_interval_ns);
  if (!is_retry || last_probe_.empty())
    last_probe_ = layout_.probe(now_ns);
  write_packet_out(to.output(), to.next_id(), local_port, last_probe_);
}

void tunnel_entries::follow(const returned_packet& packet) {
  constexpr std::size_t outer_bytes = ethernet_header_bytes + ipv4_header_bytes + udp_header_bytes;
  if (last_probe_.empty() || packet.frame.size() != last_probe_.size() ||
      !std::ranges::equal(packet.frame.subspan(outer_bytes), byte_view{last_probe_}.subspan(outer_bytes)))
    return;
  unanswered_ = 0;
  has_answered_ = true;
}

void tunnel_entries::probe_anew() noexcept {
  refusal_.reset();
  last_probe_.clear();
  probe_at_ns_ = 0;
  unanswered_ = 0;
  has_answered_ = false;
}

std::optional<bool> tunnel_entries::works() const noexcept {
  if (layout_.tunnel == 0 || refusal_ || unanswered_ > lost_probes)
    return false;
  return has_answered_ ? std::optional{true} : std::nullopt;
}

std::string tunnel_entries::trouble() const {
  if (refusal_)
    return "the switch refuses entries for NSH in VXLAN-GPE (" + to_string(*refusal_) + ")";
  if (unanswered_ > lost_probes)
    return "probes do not come back from the tunnel port; check its options, and the bridge's address and route";
  return {};
}

} // namespace glocal::dataplane::openflow
