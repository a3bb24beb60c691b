#include "dataplane/offload/openflow/offload_tables.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane::openflow {
namespace {

constexpr std::uint64_t renewal_interval_ns = 2 * second_ns, sweep_interval_ns = 2 * second_ns;

} // namespace

offload_tables::offload_tables(entry_slots& slots, table_mirror& mirror, const layout& tables, std::size_t limit)
    : slots_{slots}, mirror_{mirror}, layout_{tables}, flow_miss_{mirror, entry_kind::forwarding},
      tunnels_{mirror, tables}, flows_{slots, mirror, tables, tunnels_, limit} {
  slots_.revoke_all(); // so that lcores put again what they have put before
  flow_miss_.set(layout_.flow_miss());
  for (auto& [what, entry] : layout_.guards())
    guards_.emplace_back(mirror_, entry_kind::guard).set(std::move(entry), static_cast<std::uint32_t>(what));
  rewrite();
}

offload_tables::~offload_tables() {
  slots_.allow(false, false);
  set_gates(0, 0);
  mirror_.fence();
}

void offload_tables::rewrite() {
  const auto is_gone = [this](const auto& each) {
    const auto port = layout_.ports.find(each.first);
    return port == layout_.ports.end() || port->second.is_underlay;
  };
  std::erase_if(gates_, is_gone);
  std::erase_if(misses_, is_gone);
  for (const auto& [id, port] : layout_.ports)
    if (!port.is_underlay) {
      misses_.try_emplace(id, mirror_, entry_kind::forwarding).first->second.set(layout_.miss(port));
      gates_.try_emplace(id, mirror_, entry_kind::forwarding);
    }
  tunnels_.rewrite();
  flows_.rewrite();
  mirror_.fence();
  for (auto& [id, gate] : gates_)
    if (lease_s_ != 0)
      gate.set(layout_.gate(layout_.ports.at(id), lease_s_));
}

void offload_tables::disconnect() {
  is_ready_ = false;
  unguarded_.clear();
  set_gates(0, 0);
  tunnels_.probe_anew();
}

void offload_tables::set_gates(std::uint16_t lease_s, std::uint16_t tunnel_lease_s) {
  for (auto& [id, gate] : gates_)
    if (lease_s == 0)
      gate.clear();
    else if (lease_s == lease_s_)
      gate.renew();
    else
      gate.set(layout_.gate(layout_.ports.at(id), lease_s));
  tunnels_.set_gates(tunnel_lease_s);
  lease_s_ = lease_s;
  tunnel_lease_s_ = tunnel_lease_s;
}

void offload_tables::keep_gates(bool may_open, bool has_tunnels, std::uint64_t now_ns) {
  const auto until_ns = may_open ? slots_.lease_ns() : 0;
  const auto lease_s = static_cast<std::uint16_t>(
      std::min<std::uint64_t>((until_ns - std::min(until_ns, now_ns)) / second_ns, UINT16_MAX));
  const std::uint16_t tunnel_lease_s = has_tunnels ? lease_s : 0;
  if ((lease_s == 0) == (lease_s_ == 0) && (tunnel_lease_s == 0) == (tunnel_lease_s_ == 0) && now_ns < renew_at_ns_)
    return;
  set_gates(lease_s, tunnel_lease_s);
  renew_at_ns_ = now_ns + renewal_interval_ns;
}

void offload_tables::advance(session* to, bool is_paused, std::uint64_t now_ns) {
  is_ready_ = to != nullptr && (is_ready_ || mirror_.unconfirmed() == 0);
  if (is_ready_)
    tunnels_.probe(*to, now_ns);
  const auto works = tunnels_.works();
  if (works && std::exchange(had_tunnels_, *works) && !*works)
    slots_.revoke_all(); // those into the tunnel will not be put again
  slots_.allow(is_ready_, works == true);
  flows_.follow_slots(now_ns);
  // In a new session, steps into the tunnel have to wait until that is known to work.
  keep_gates(is_ready_ && !is_paused && !flows_.needs_closed_gates() && (works || !had_tunnels_), works == true,
             now_ns);
  if (now_ns >= sweep_at_ns_) {
    sweep_at_ns_ = now_ns + sweep_interval_ns;
    flows_.sweep();
    tunnels_.sweep();
  }
}

bool offload_tables::can_do_without(const table_mirror::refusal& refused) {
  if (refused.error.is_table_full() && refused.kind == entry_kind::flow) {
    flows_.note_table_full(refused.label);
    return true;
  }
  if (refused.error.is_table_full()) // packets behind the gates may need it
    return false;
  if (refused.kind == entry_kind::guard)
    unguarded_.insert(static_cast<layout::guarded>(refused.label));
  if (refused.kind == entry_kind::tunnel)
    tunnels_.note_refusal(refused.error);
  return refused.kind == entry_kind::guard || refused.kind == entry_kind::tunnel;
}

std::string offload_tables::trouble() const {
  if (flows_.is_full())
    return "the switch's table is full; the busiest flows have its room";
  if (const auto why = tunnels_.trouble(); !why.empty())
    return "the overlay is not offloaded: " + why;
  if (unguarded_.contains(layout::guarded::tcp_flags))
    return "the switch can't match TCP flags, so offloaded connections end by their timeout";
  if (unguarded_.contains(layout::guarded::fragments))
    return "the switch can't match IP fragments, so it may forward the first fragment of an offloaded flow alone";
  if (unguarded_.contains(layout::guarded::ttl))
    return "the switch can't match the TTL, so offloaded packets expire without an ICMP error";
  return {};
}

} // namespace glocal::dataplane::openflow
