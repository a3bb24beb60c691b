#include "actors/edge/shared/set_rules.hpp"

#include "dataplane/southbound/receiver_guard.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

using namespace dataplane;

namespace {

void say(member_rule& to, std::initializer_list<membership> answers, const rule& of, rule_action action,
         std::uint32_t priority) {
  for (const auto answer : answers)
    to.outcomes[static_cast<std::size_t>(answer)] = {of.cookie, static_cast<std::uint32_t>(action), priority};
}

member_rule for_members(const rule& of, const set_questions& questions) {
  using enum membership;
  const auto action = static_cast<rule_action>(of.action);
  member_rule out{of.match, questions, !is_services_own(of.action)};
  if (out.is_mirror) {
    say(out, {yes, reply_only}, of, action, of.priority);
    say(out, {unread}, of, rule_action::unread, of.priority);
    say(out, {loosely, elsewhere}, of, rule_action::possible_reply, of.priority & ~rule_rank::is_reply);
  } else {
    say(out, {yes}, of, action, of.priority);
    say(out, {unread, elsewhere}, of, rule_action::unread, of.priority);
  }
  return out;
}

/// Matches the flows of which `of` may take one packet and not another, by its own fields or by a member's.
member_rule by_packet_for_members(const rule& of, const set_questions& questions) {
  using enum membership;
  const auto wide = rules_by_packet({of});
  member_rule out{wide.empty() ? of.match : wide.front().match, questions};
  say(out, {loosely, reply_only}, of, rule_action::decide, of.priority);
  if (!wide.empty())
    say(out, {yes, unread}, of, rule_action::decide, of.priority);
  return out;
}

void extend(classifier_ptr& classifier, std::vector<member_rule> rules) {
  if (!rules.empty())
    classifier = std::make_shared<member_classifier>(classifier, std::move(rules));
}

/// A member at another edge is that edge's to guard.
member_rule guard_for_members(const rule& of, const set_questions& questions) {
  using enum membership;
  member_rule out{of.match, questions, true};
  say(out, {yes, reply_only}, of, static_cast<rule_action>(of.action), of.priority);
  say(out, {unread}, of, rule_action::unread, of.priority);
  return out;
}

/// Above all others: no flow from or to these addresses begins, as it would get their former holder's services.
std::vector<member_rule> rules_for_unknown_holders(const std::shared_ptr<const member_table>& addresses) {
  std::vector<member_rule> out;
  if (addresses)
    for (const auto subject : {set_subject::source, set_subject::destination})
      say(out.emplace_back(member_rule{{}, {.sets = {{addresses, subject}}}}), {membership::yes}, {},
          rule_action::unread, rule_rank::begins << 1);
  return out;
}

void add_set_matches(set_classifier::tenant_rules& to, const std::vector<set_match>& matches, const edge_sets& sets) {
  auto all = rules_for_unknown_holders(sets.unknown_holders(to.tenant));
  std::vector<member_rule> by_packet, on_delivery, guarding;
  auto guard = to.guard ? *to.guard : receiver_guard{};
  for (const auto& [named, rules] : matches) {
    const auto questions = sets.questions(to.tenant, named);
    if (!questions)
      continue;
    for (const auto& asked : questions->sets)
      for (const auto& table : {asked.table, asked.of_names})
        if (table && asked.subject != set_subject::destination && std::ranges::count(to.subscribers, table) == 0)
          to.subscribers.push_back(table);
    if (!named.set.empty() || !rules_by_packet(rules).empty())
      by_packet.push_back(by_packet_for_members(rules.front(), *questions));
    for (const auto& each : rules) {
      all.push_back(for_members(each, *questions));
      if (each.action == static_cast<std::uint32_t>(rule_action::reply))
        on_delivery.push_back(all.back());
    }
    for (const auto& each : rules_on_delivery(rules))
      on_delivery.push_back(for_members(each, *questions));
    if (!guard.with_sets.emplace_back(rules.front(), *questions).names_initiator())
      continue;
    guard.has_blocks |= is_blocking(rules.front().action);
    for (const auto& each : rules_that_guard(rules))
      guarding.push_back(guard_for_members(each, *questions));
  }
  extend(guard.mirrors, std::move(guarding));
  to.guard = std::make_shared<const receiver_guard>(std::move(guard));
  extend(to.rules, std::move(all));
  extend(to.by_packet, std::move(by_packet));
  extend(to.on_delivery, std::move(on_delivery));
}

} // namespace

set_rules_by_tenant compile_set_rules(const std::vector<service_binding>& services) {
  set_rules_by_tenant out;
  for (const auto& binding : services)
    for (const auto& [match, named] : binding.service.sets) {
      auto& made = out[binding.service.tenant].emplace_back(set_match{named, {}});
      add_rules_of_match(binding, binding.service.matches[match], made.rules);
    }
  return out;
}

set_uses uses_of_sets(const std::vector<service_binding>& services) {
  set_uses out;
  for (const auto& binding : services) {
    const auto& service = binding.service;
    const auto note = [&](const model::sets_by_match& sets) {
      for (const auto& [match, named] : sets) {
        for (const auto* name : {&named.set, &named.source_set}) {
          out[*name].tenants.insert(service.tenant);
          // A host here may connect to a member anywhere, and that connection enters its chain here.
          out[*name].needs_all |= service.inbound == model::inbound::chain;
        }
        out[named.destination_set].needs_all = true;
        // An edge that lets a reply in has to know that its subscriber is left out, wherever that is.
        for (const auto& each : named.except) {
          for (const auto* name : {&each.sets.set, &each.sets.source_set})
            out[*name].tenants.insert(service.tenant);
          for (const auto* name : {&each.sets.set, &each.sets.source_set, &each.sets.destination_set})
            out[*name].needs_all = true;
        }
      }
    };
    note(service.sets);
    // A receiver's edge has to know whether it is a match that names the destination that has taken a flow.
    const auto names_destination = [&](std::uint32_t match) {
      return names_hosts(service.matches[match].destination) ||
             (service.sets.contains(match) && !service.sets.at(match).destination_set.empty());
    };
    if (!service.blocks() &&
        !std::ranges::all_of(std::views::iota(0U, static_cast<std::uint32_t>(service.matches.size())),
                             names_destination))
      for (const auto& [match, named] : service.sets)
        if (names_destination(match))
          out[named.set].needs_all = out[named.source_set].needs_all = true;
    for (const auto& branch : service.branches)
      note(branch.sets);
  }
  out.erase("");
  return out;
}

bool are_read(const set_rules_by_tenant& rules, const edge_sets& sets) {
  for (const auto& [tenant, matches] : rules)
    for (const auto& match : matches)
      if (!sets.questions(tenant, match.named).value_or(set_questions{}).are_read())
        return false;
  return true;
}

set_classifier with_sets(set_classifier compiled, const set_rules_by_tenant& rules, const edge_sets& sets) {
  auto& tenants = compiled.by_tenant;
  for (const auto& [tenant, matches] : rules) {
    auto own = std::ranges::lower_bound(tenants, tenant, {}, &set_classifier::tenant_rules::tenant);
    if (own == tenants.end() || own->tenant != tenant)
      own = tenants.insert(own, {tenant, compiled.rules});
    add_set_matches(*own, matches, sets);
  }
  return compiled;
}

} // namespace glocal::actors
