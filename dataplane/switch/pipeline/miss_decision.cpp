#include "dataplane/switch/pipeline/miss_decision.hpp"

namespace glocal::dataplane {
namespace {

/// One missed packet, and the tables that decide on it.
struct missed_packet {
  using kind = miss_verdict::kind;

  const switch_config& config;
  const forwarding_tables& tables;
  const flow_cache& flows;
  const arrival& in;

  [[nodiscard]] static miss_verdict drop(drop_reason why) noexcept { return {.reason = why}; }
  [[nodiscard]] static miss_verdict punt(packet_in_reason why) noexcept {
    return {.what = kind::punt, .question = why};
  }

  [[nodiscard]] bool is_on_a_path() const noexcept {
    const auto known = flows.connection_of(in);
    return known != none && flows.table()[known].what == flow::kind::on_path;
  }

  /// From an attachment, or from a site: a host at the end of a tunnel, whose traffic nobody has classified yet.
  [[nodiscard]] miss_verdict from_host(classifier_answer answer) const noexcept {
    const auto* source = tables.attached_source(in);
    if (source == nullptr)
      return tables.may_be_stray_reply(in) ? stray_reply(answer) : drop(drop_reason::spoofed_source);
    if (source->is_edge_address)
      return drop(drop_reason::spoofed_source);
    const auto* route = tables.route_of(in);
    if (route != nullptr && route->is_edge_address)
      return {.what = kind::pass_alone, .counts_as_matched = true};
    if (source->is_shared && is_on_a_path())
      return {.what = kind::admit};
    if (in.parsed.is_icmp_error && source->is_shared && flows.connection_of(in) == none && !tables.awaits_rules())
      return error_by_another_edge();
    if (in.parsed.is_icmp_error)
      return is_error_of_no_service() ? miss_verdict{.what = kind::pass_alone} : drop(drop_reason::error_unknown_flow);
    if (tables.awaits_rules())
      return drop(drop_reason::no_rules_yet);
    if (route != nullptr && route->is_unknown())
      return punt(packet_in_reason::eid_miss);
    const auto matched = tables.classify(in, answer);
    auto out = matched ? by_rule(*matched, *source) : miss_verdict{.what = kind::pass};
    out.is_classified = true;
    out.matched = matched;
    return out;
  }

  /// It comes in only as the reply of a service's flow.
  [[nodiscard]] miss_verdict stray_reply(classifier_answer answer) const noexcept {
    if (is_on_a_path())
      return flows.is_reply_on_path(in) ? miss_verdict{.what = kind::admit} : drop(drop_reason::spoofed_source);
    const auto matched = tables.classify(in, answer);
    const auto action = matched ? static_cast<rule_action>(matched->action) : rule_action::pass;
    return action == rule_action::reply || action == rule_action::possible_reply ? punt(packet_in_reason::stray_reply)
                                                                                 : drop(drop_reason::spoofed_source);
  }

  [[nodiscard]] bool is_edge_address(const ip_address& address) const noexcept {
    const auto* route = tables.eids().lookup(in.where.tenant(), address);
    return route != nullptr && route->is_edge_address;
  }

  /// About a flow that may have left by another edge. It is looked up as a reply would be, and begins no flow.
  [[nodiscard]] miss_verdict error_by_another_edge() const noexcept {
    const auto matched = tables.classify(in);
    if (!matched)
      return {.what = kind::pass_alone};
    auto out = drop(drop_reason::error_unknown_flow);
    if (const auto action = static_cast<rule_action>(matched->action); action == rule_action::pass)
      out = {.what = kind::pass_alone};
    else if (action == rule_action::reply)
      out = punt(packet_in_reason::reply_rule);
    else if (action == rule_action::possible_reply)
      out = punt(packet_in_reason::possible_reply);
    out.matched = matched;
    return out;
  }

  /// For rule_action::unread.
  [[nodiscard]] miss_verdict without_set() const noexcept {
    const bool goes_on = !may_begin_connection(in.parsed.tuple.protocol, in.parsed.tcp_flags) &&
                         flows.connection_of(in) != none && !is_on_a_path();
    return goes_on ? miss_verdict{.what = kind::pass} : drop(drop_reason::no_rules_yet);
  }

  [[nodiscard]] miss_verdict by_rule(const rule_outcome& rule, const eid_route& source) const noexcept {
    const auto unless = [](bool passes, packet_in_reason question) {
      return passes ? miss_verdict{.what = kind::pass_with_entry} : punt(question);
    };
    const auto protocol = in.parsed.tuple.protocol;
    const bool may_begin = may_begin_connection(protocol, in.parsed.tcp_flags);
    switch (static_cast<rule_action>(rule.action)) {
    case rule_action::drop: return drop(drop_reason::policy_drop);
    case rule_action::reject: return {.what = kind::reject, .reason = drop_reason::policy_drop};
    case rule_action::pass: return {.what = kind::pass};
    case rule_action::reply: return unless(flows.passing().has_passed(in, rule), packet_in_reason::reply_rule);
    case rule_action::possible_reply:
      // Should the other end begin a flow of a service, its path ends at the source's only edge, which so hears of it.
      return unless((protocol == ip_protocol::tcp && may_begin) || flows.passing().has_passed(in, rule) ||
                        (!source.is_shared && flows.passing().was_exempted(in, rule)),
                    packet_in_reason::possible_reply);
    case rule_action::unread: return without_set();
    case rule_action::decide: break;
    }
    return unless(!may_begin && flows.passing().was_exempted(in, rule), packet_in_reason::rule);
  }

  /// An error about a flow without an entry here is the first packet in its direction, as "port unreachable" mostly is.
  [[nodiscard]] bool is_error_of_no_service() const noexcept {
    if (const auto known = flows.connection_of(in); known != none)
      return flows.table()[known].what == flow::kind::by_eid;
    if (config.entries_by_eid)
      return false;
    const auto matched = tables.classify(in);
    if (!matched)
      return !tables.awaits_rules();
    const auto action = static_cast<rule_action>(matched->action);
    return action == rule_action::pass || action == rule_action::possible_reply;
  }

  /// The sender's edge took the packet for traffic of no service. It does not know the VLAN of the destination, and may
  /// have lost both the flow's entries and the store.
  [[nodiscard]] miss_verdict from_other_edge() const noexcept {
    if (in.parsed.is_icmp_error) // an edge sends its own errors this way, also those about a service's flow
      return {.what = kind::pass_alone, .counts_as_matched = is_on_a_path()};
    if (is_edge_address(in.parsed.tuple.source) || is_edge_address(in.parsed.tuple.destination))
      return {.what = kind::pass_alone, .counts_as_matched = true};
    if (tables.awaits_rules())
      return drop(drop_reason::no_rules_yet);
    const auto matched = tables.classify(in);
    if (!matched || flows.passing().has_passed(in, *matched))
      return {.what = kind::pass, .matched = matched};
    miss_verdict out{.what = kind::pass};
    if (is_on_a_path() &&
        flows.table().about(flows.connection_of(in)).forward != project(config.projection, in.parsed.tuple))
      out = drop(drop_reason::reply_unknown_flow);
    else if (matched->action == static_cast<std::uint32_t>(rule_action::reply))
      out = punt(packet_in_reason::reply_rule);
    else if (matched->action == static_cast<std::uint32_t>(rule_action::unread))
      out = without_set();
    out.is_classified = true;
    out.matched = matched;
    return out;
  }

  /// What a function emits belongs to a flow that went in. If that flow is known here and has no entry for this arm, it
  /// was steered elsewhere meanwhile, and the store could not tell us more.
  [[nodiscard]] miss_verdict from_function() const noexcept {
    return is_on_a_path() ? drop(drop_reason::vnf_unknown_flow) : punt(packet_in_reason::vnf_miss);
  }
};

} // namespace

drop_verdict unforwardable(const parsed_packet& parsed) noexcept {
  if (is_unroutable(parsed.tuple.source))
    return drop_reason::martian_source;
  if (parsed.tuple.destination.is_multicast())
    return drop_reason::multicast;
  if (is_unroutable(parsed.tuple.destination))
    return drop_reason::martian_destination;
  return {};
}

miss_verdict decide_miss(const switch_config& config, const forwarding_tables& tables, const flow_cache& flows,
                         const arrival& in, classifier_answer answer) noexcept {
  const missed_packet missed{config, tables, flows, in};
  if (const auto bad = unforwardable(in.parsed))
    return missed_packet::drop(*bad);
  if (in.where.is_path())
    return {.what = miss_verdict::kind::join_path};
  if (in.where.is_site())
    return missed.from_host(answer);
  if (in.where.is_plain_overlay())
    return missed.from_other_edge();
  const auto* port = tables.ports().find(in.where.port());
  if (port == nullptr) // closed while the packet was held
    return missed_packet::drop(drop_reason::unknown_port);
  return port->kind == port_kind::attachment ? missed.from_host(answer) : missed.from_function();
}

} // namespace glocal::dataplane
