#include "dataplane/switch/pipeline/advertiser.hpp"

#include "dataplane/southbound/port_groups.hpp"
#include "dataplane/wire/build.hpp"
#include "dataplane/wire/neighbour.hpp"
#include "dataplane/wire/router_messages.hpp"

#include <algorithm>

namespace glocal::dataplane {

using namespace std::chrono_literals;

/// What finds no buffer is not sent: it is repeated, or asked for again.
template <class Write>
void advertiser::send(const port_config& port, const Write& write) noexcept {
  packet frame;
  if (!context_.sink->allocate(frame))
    return;
  if (write(frame))
    context_.sink->release(frame);
  else
    context_.transmit(port.id, frame);
}

void advertiser::link_up(const port_config& port) noexcept {
  if (!port.duties.link_local)
    return;
  announce(port, *port.duties.link_local);
  report_groups(port);
  begin_to_advertise(port);
}

bool advertiser::take(const port_config& port, const arrival& in) noexcept {
  if (!port.duties.link_local || !in.parsed.is_icmp())
    return false;
  auto& link = links_[port.id];
  const auto& asker = in.parsed.tuple.source;
  if (is_listener_query(in.parsed)) {
    if (link.reports.take(token_rate::of(10, to_ns(1s)), context_.now_ns))
      report_groups(port);
  } else if (!port.duties.advertises || !is_router_solicitation(in.frame.view(), in.parsed))
    return false;
  else if (asker.is_unspecified() || source_mac(in.frame.data).is_multicast()) {
    if (link.to_all.take({to_ns(3s), 0}, context_.now_ns)) // MIN_DELAY_BETWEEN_RAS
      advertise(port, link_group(1), multicast_mac(link_group(1)));
  } else if (link.to_one.take(token_rate::of(1000, to_ns(1s)), context_.now_ns))
    advertise(port, asker, source_mac(in.frame.data));
  context_.sink->release(in.frame);
  return true;
}

void advertiser::note_vrrp(const port_config& port, ip_family family, std::uint8_t priority) noexcept {
  auto& until_ns = links_[port.id].gateway_until_ns[family == ip_family::v6 ? 1 : 0];
  const bool was_gateway = context_.now_ns < until_ns;
  until_ns = priority == 0 ? 0 : context_.now_ns + 3 * to_ns(port.duties.vrrp_interval);
  if (was_gateway || priority == 0)
    return;
  // Also where the daemon was master all along, while this switch was down and another edge stood in.
  for (const auto& address : port.duties.shared)
    if (address.family == family)
      announce(port, address);
  if (family == ip_family::v6)
    begin_to_advertise(port);
}

bool advertiser::answers_for(const port_config& port, const ip_address& address) const noexcept {
  return std::ranges::count(port.duties.shared, address) == 0 ||
         context_.now_ns < links_[port.id].gateway_until_ns[address.is_v4() ? 0 : 1];
}

void advertiser::announce(const port_config& port, const ip_address& address) noexcept {
  send(port, [&](packet& frame) { return write_announcement(frame, address, port.mac); });
}

const ip_address* advertiser::router_address(const port_config& port) const noexcept {
  const auto& duties = port.duties;
  if (!duties.advertises || !duties.link_local)
    return nullptr;
  const auto shared = std::ranges::find_if(duties.shared, is_link_local_v6);
  if (shared == duties.shared.end())
    return &*duties.link_local;
  return answers_for(port, *shared) ? &*shared : nullptr;
}

void advertiser::begin_to_advertise(const port_config& port) noexcept {
  if (router_address(port) == nullptr)
    return;
  links_[port.id].advertised = 0;
  deadline_ns_ = links_[port.id].due_ns = context_.now_ns;
}

void advertiser::advertise(const port_config& port, const ip_address& to, const mac_address& to_mac) noexcept {
  const auto* source = router_address(port);
  if (source == nullptr)
    return;
  const auto has_dhcp = std::ranges::count(port.duties.dhcp_servers, ip_family::v6, &ip_address::family) > 0;
  send(port, [&](packet& frame) {
    return write_router_advertisement(frame, {*source, to, port.mac, to_mac, port.addresses, port.mtu, has_dhcp});
  });
}

/// A switch that snoops MLD passes a group only to ports that have reported it, and ND is addressed to groups.
void advertiser::report_groups(const port_config& port) noexcept {
  const port_groups groups{port};
  send(port,
       [&](packet& frame) { return write_listener_report(frame, *port.duties.link_local, port.mac, groups.all()); });
}

void advertiser::expire() noexcept {
  if (context_.now_ns < deadline_ns_)
    return;
  deadline_ns_ = UINT64_MAX;
  for (port_id id = 0; id < max_ports; ++id) {
    auto& link = links_[id];
    const auto* port = ports_.find(id);
    if (port == nullptr || router_address(*port) == nullptr)
      link.due_ns = UINT64_MAX;
    else if (link.due_ns <= context_.now_ns) {
      advertise(*port, link_group(1), multicast_mac(link_group(1)));
      // The first three are 16 s apart, the others 200 to 600 s. The clock's low digits keep routers out of step.
      const auto jitter_ns = context_.now_ns % 400'000 * to_ns(1ms);
      link.due_ns = context_.now_ns + (++link.advertised < 3 ? to_ns(16s) : to_ns(200s) + jitter_ns);
    }
    deadline_ns_ = std::min(deadline_ns_, link.due_ns);
  }
}

} // namespace glocal::dataplane
