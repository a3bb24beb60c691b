#include "actors/subscribers/subscriber_finder.hpp"

#include <algorithm>

namespace glocal::actors {

/// The edge's own prefixes count as members, for those that are wider.
std::optional<address_terms> subscriber_finder::terms_of(const ip_prefix& address) const {
  address_terms out;
  int plan_length = -1;
  bool is_member = std::ranges::contains(local_, address);
  for (const auto& [name, set] : sets_.read) {
    const auto of_set = plans_.contains(name) ? plans_.at(name) : members::rate_plan{};
    members::rate_plan own;
    const std::lock_guard lock{set->mutex};
    for (const auto& one : set->list.containing(address)) {
      const int length = members::address_of(one.key).value_or(address).length;
      is_member |= length == address.length;
      if (one.plan.has_limit() || of_set.has_limit())
        plan_length = std::max(plan_length, length);
      own = own.has_limit() ? own : one.plan;
      out.of_sets = lower_of(out.of_sets, of_set);
    }
    out.own = lower_of(out.own, own);
  }
  if (!is_member)
    return std::nullopt;
  out.label = holder_in(sets_.read, address);
  const auto of_name = terms_of_name(sets_, book_.names(), out.label);
  out.own = lower_of(out.own, of_name.plan);
  for (const auto& set : of_name.sets)
    if (const auto plan = plans_.find(set); plan != plans_.end())
      out.of_sets = lower_of(out.of_sets, plan->second);
  if (!of_name.spelling.empty())
    out.label = of_name.spelling;
  if (out.label.empty() && plan_length < 0)
    return std::nullopt;
  if (out.label.empty())
    out.label =
        members::text_of(members::key_of(ip_prefix::make(address.address, static_cast<std::uint8_t>(plan_length))));
  return out;
}

bool subscriber_finder::review_known(const ip_prefix& outer) {
  bool has_all = assign(outer);
  for (const auto& each : book_.within(tenant_, outer))
    has_all &= assign(each);
  return has_all;
}

bool subscriber_finder::review(const ip_prefix& member) {
  if (std::ranges::any_of(local_, [&](const auto& own) { return own.contains(member); }))
    return review_known(member);
  bool has_all = true;
  for (const auto& own : local_)
    has_all &= !member.contains(own) || review_known(own);
  return has_all;
}

bool subscriber_finder::add_members(const shared_members& set, bool has_plan, const ip_prefix& outer) {
  return walk_addresses(
      set, outer, [&](members::record one) { return has_plan || one.plan.has_limit() || !one.label.empty(); },
      [&](const ip_prefix& address, const auto&) { return assign(address); });
}

bool subscriber_finder::review_all() {
  bool has_all = true;
  for (const auto& family : all_addresses)
    for (const auto& known : book_.within(tenant_, family)) {
      const bool is_local = std::ranges::any_of(local_, [&](const auto& own) { return own.contains(known); });
      has_all &= book_.assign(tenant_, known, is_local ? terms_of(known) : std::nullopt);
    }
  for (const auto& own : local_) {
    has_all &= assign(own);
    for (const auto& [name, set] : sets_.read)
      has_all &= add_members(*set, plans_.contains(name), own);
  }
  return has_all;
}

} // namespace glocal::actors
