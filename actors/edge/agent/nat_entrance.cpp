#include "actors/edge/agent/nat_entrance.hpp"

#include <algorithm>

namespace glocal::actors {

using namespace dataplane;

namespace {

bool names_source_ports(const rule_match& match) {
  return match.source_ports != l4_port_range{};
}

} // namespace

void nat_entrance::bind(const std::vector<service_binding>& services, std::vector<nat_class> nats) {
  nats_ = std::move(nats);
  services_.clear();
  for (const auto& each : services)
    if (std::ranges::contains(nats_, each.service.tenant, &nat_class::tenant))
      services_.push_back(each);
  std::ranges::stable_sort(services_, std::greater{}, [](const auto& each) { return each.service.priority; });
}

void nat_entrance::add_rules(rules_by_tenant& to) const {
  for (const auto& nat : nats_)
    for (const auto& prefix : nat.pool.addresses) {
      rule_match match;
      match.destination = prefix;
      to[nat.tenant].push_back({match, rule_rank::begins - 1, 0, static_cast<std::uint32_t>(rule_action::reply)});
    }
}

void nat_entrance::add_pools(set_classifier& to) const {
  for (const auto& nat : nats_) {
    auto own = std::ranges::lower_bound(to.by_tenant, nat.tenant, {}, &set_classifier::tenant_rules::tenant);
    if (own == to.by_tenant.end() || own->tenant != nat.tenant)
      own = to.by_tenant.insert(own, {nat.tenant, to.rules});
    own->nat_pools.append_range(nat.pool.addresses);
  }
}

const nat_class* nat_entrance::nat_of(model::tenant_id tenant, const ip_address& address) const {
  const auto found = std::ranges::find_if(
      nats_, [&](const nat_class& each) { return each.tenant == tenant && each.pool.has_address(address); });
  return found == nats_.end() ? nullptr : &*found;
}

bool nat_entrance::is_for_pool(const packet_in& packet) const {
  return packet.reason != packet_in_reason::vnf_miss && nat_of(packet.tenant, packet.tuple.destination) != nullptr;
}

expected<nat_entrance::entry, drop_reason> nat_entrance::entry_of(const packet_in& packet) const {
  const auto& outer = packet.tuple;
  const auto& nat = *nat_of(packet.tenant, outer.destination);
  if (packet.reason != packet_in_reason::hairpin) {
    if (packet.reason == packet_in_reason::stray_reply || nat_of(packet.tenant, outer.source) != nullptr)
      return unexpected{drop_reason::spoofed_source};
    if (packet.in_port == no_port) // a chain begins at an attachment
      return unexpected{drop_reason::reply_unknown_flow};
  }
  const auto subscriber = nat.pool.subscriber_at(outer.destination, outer.destination_port);
  if (!subscriber || (outer.protocol != ip_protocol::tcp && outer.protocol != ip_protocol::udp))
    return unexpected{drop_reason::reply_unknown_flow};

  const five_tuple inner{*subscriber, outer.source, 0, outer.source_port, outer.protocol};
  for (const auto& [cookie, service, stateful] : services_) {
    const auto is_taken = service.tenant == packet.tenant ? takes(service, inner) : false;
    // The subscriber's edge knows its sets, and ends the flows that are blocked.
    if (is_taken == false || (!is_taken && service.blocks()))
      continue;
    if (service.blocks())
      return unexpected{drop_reason::policy_drop};
    const auto depends_on_port = [](const model::chain_branch& branch) {
      return std::ranges::any_of(branch.when, names_source_ports);
    };
    if (!is_taken || !std::ranges::contains(service.chain, nat.name) ||
        std::ranges::any_of(service.branches, depends_on_port))
      break;
    return entry{cookie, inner};
  }
  return unexpected{drop_reason::reply_unknown_flow};
}

std::optional<bool> nat_entrance::takes(const model::service& service, const five_tuple& inner) const {
  packet_fields fields;
  fields.source = inner.source, fields.destination = inner.destination;
  fields.destination_port = inner.destination_port;
  fields.protocol = inner.protocol;
  std::optional<bool> out = false;
  for (std::uint32_t i = 0; i < service.matches.size(); ++i) {
    auto match = service.matches[i];
    bool needs_port = names_source_ports(match);
    match.source_ports = {};
    if (!matches(match, fields))
      continue;
    auto answer = membership::yes;
    if (const auto named = service.sets.find(i); named != service.sets.end()) {
      answer = sets_.ask(service.tenant, named->second, fields);
      needs_port |= std::ranges::any_of(named->second.except, names_source_ports, &model::match_exception::match);
    }
    if (answer == membership::yes && !needs_port)
      return true;
    if (answer == membership::yes || answer == membership::elsewhere || answer == membership::unread)
      out.reset();
  }
  return out;
}

} // namespace glocal::actors
