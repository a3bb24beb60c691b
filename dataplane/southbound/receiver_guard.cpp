#include "dataplane/southbound/receiver_guard.hpp"

#include "dataplane/wire/headers.hpp"

#include <algorithm>

namespace glocal::dataplane {
namespace {

bool is_of_destination(const set_question& question) noexcept {
  return question.subject == set_subject::destination;
}

bool is_unread(const rule_outcome& rule) noexcept {
  return rule.action == static_cast<std::uint32_t>(rule_action::unread);
}

/// One match of a service, with or without sets.
struct service_match {
  const rule& own;
  /// Null without sets.
  const receiver_guard::set_rule* sets = nullptr;

  [[nodiscard]] bool names_initiator() const noexcept {
    return sets != nullptr ? sets->names_initiator() : names_hosts(own.match.source);
  }
  [[nodiscard]] bool names_destination() const noexcept {
    return sets != nullptr ? sets->names_destination() : names_hosts(own.match.destination);
  }

  [[nodiscard]] bool takes(const packet_fields& flow) const noexcept {
    if (!matches(own.match, flow))
      return false;
    auto answer = membership::yes;
    if (sets != nullptr)
      ask_sets(sets->questions, {&flow, 1}, {&answer, 1});
    return answer == membership::yes;
  }

  /// The receiver's edge may see the initiator only as a NAT has made it, and knows neither its VLAN nor its sets.
  [[nodiscard]] bool may_take(const packet_fields& flow) const noexcept {
    rule_match known;
    known.destination = own.match.destination;
    known.destination_ports = own.match.destination_ports;
    known.protocol = own.match.protocol;
    if (!matches(known, flow) || (own.match.source && own.match.source->address.family != flow.source.family))
      return false;
    auto answer = membership::yes;
    if (sets != nullptr)
      for (const auto& each : sets->questions.sets)
        if (is_of_destination(each))
          each.narrow({&flow, 1}, {&answer, 1});
    return answer == membership::yes;
  }
};

/// @param service nothing: all.
void for_matches_of(const receiver_guard& guard, std::optional<service_id> service, const auto& visit) noexcept {
  const auto service_of_rule = [](const rule& each) { return service_of_cookie(each.cookie); };
  std::span<const rule> plain{*guard.plain};
  if (service)
    plain = std::ranges::equal_range(plain, *service, {}, service_of_rule);
  for (const auto& each : plain)
    visit(service_match{each});
  for (const auto& each : guard.with_sets)
    if (!service || service_of_rule(each.own) == *service)
      visit(service_match{each.own, &each});
}

/// The rule that takes the receiver's own packets to the sender, if it blocks them or may do so.
std::optional<rule_outcome> block_of_receiver(const set_classifier::tenant_rules& rules,
                                              const packet_fields& flow) noexcept {
  const auto answer = reversed(flow);
  const auto taken = rules.guard->has_blocks ? rules.rules->find(answer) : std::nullopt;
  if (!taken || !is_blocking(taken->action))
    return taken && is_unread(*taken) ? taken : std::nullopt;
  bool is_named = false;
  for_matches_of(*rules.guard, service_of_cookie(taken->cookie),
                 [&](const service_match& each) { is_named |= each.names_initiator() && each.takes(answer); });
  return is_named ? taken : std::nullopt;
}

/// Whether the sender's service names the destination too.
struct receiver_permit {
  /// Of that service; nothing: it does not.
  std::optional<std::uint16_t> priority{};
  bool has_unread_set = false;
};

/// A match that names the destination counts if it fits, or if no other kind of match can have taken the flow.
receiver_permit permit_of(const receiver_guard& guard, const packet_fields& flow,
                          std::optional<service_id> service) noexcept {
  receiver_permit out;
  std::optional<std::uint16_t> possible;
  bool has_rival = !service;
  for_matches_of(guard, service, [&](const service_match& each) {
    if (is_blocking(each.own.action) || !each.may_take(flow))
      return;
    if (!each.names_destination()) {
      has_rival = true;
      return;
    }
    if (each.sets != nullptr && !each.sets->questions.are_read()) {
      out.has_unread_set = true;
      return;
    }
    possible = service_priority(each.own.priority);
    if (each.takes(flow))
      out.priority = std::max(out.priority, possible);
  });
  if (!has_rival)
    out.priority = possible;
  return out;
}

} // namespace

bool receiver_guard::set_rule::names_initiator() const noexcept {
  return names_hosts(own.match.source) || !std::ranges::all_of(questions.sets, is_of_destination);
}

bool receiver_guard::set_rule::names_destination() const noexcept {
  return names_hosts(own.match.destination) || std::ranges::any_of(questions.sets, is_of_destination);
}

packet_fields fields_at_receiver(const five_tuple& forward, const port_config* port) noexcept {
  const auto protocol = forward.protocol;
  const bool has_ports = protocol == ip_protocol::tcp || protocol == ip_protocol::udp || protocol == ip_protocol::sctp;
  return {.source = forward.source,
          .destination = forward.destination,
          .source_port = has_ports ? forward.source_port : std::uint16_t{0},
          .destination_port = has_ports ? forward.destination_port : std::uint16_t{0},
          .in_port = port != nullptr ? port->id : no_port,
          .vlan = port != nullptr ? port->vlan : std::uint16_t{0},
          .protocol = protocol,
          .tcp_flags = protocol == ip_protocol::tcp ? tcp_flag::ack : std::uint8_t{0}};
}

std::optional<receiver_refusal> judge_for_receiver(const set_classifier::tenant_rules& rules, const packet_fields& flow,
                                                   std::optional<path_services> services) noexcept {
  if (rules.guard == nullptr)
    return std::nullopt;
  auto block = block_of_receiver(rules, flow);
  auto mirror = rules.guard->mirrors ? rules.guard->mirrors->find(flow) : std::nullopt;
  if (mirror && (services ? services->receiver == service_of_cookie(mirror->cookie)
                          : mirror->action == static_cast<std::uint32_t>(rule_action::possible_reply)))
    mirror.reset();
  if (!block && !mirror)
    return std::nullopt;
  if (services && services->sender == 0)
    return receiver_refusal{};

  const auto permit = permit_of(*rules.guard, flow, services.transform([](auto of) { return of.sender; }));
  if (permit.priority && (!block || service_priority(block->priority) <= *permit.priority))
    return std::nullopt;
  if (permit.has_unread_set)
    return receiver_refusal{};
  if (block && !is_unread(*block))
    return receiver_refusal{drop_reason::receiver_blocked, block->cookie};
  if (mirror && !is_unread(*mirror) && !permit.priority)
    return receiver_refusal{drop_reason::receiver_guarded, mirror->cookie};
  return receiver_refusal{};
}

} // namespace glocal::dataplane
