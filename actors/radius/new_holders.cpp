#include "actors/radius/new_holders.hpp"

#include "actors/subscribers/subscriber_names.hpp"

#include <ranges>

namespace glocal::actors::radius {
namespace {

/// The session's name for this very prefix, or else all that files give it. As at the holder_ledger, neither a lease
/// nor the label of a wider prefix names a former holder.
std::vector<std::string> names_at_edge(const subscriber_sets& sets, const ip_prefix& address) {
  std::vector<std::string> out;
  const auto key = members::key_of(address);
  for (const auto& [name, its] : sets.read) {
    const auto source = source_of_claims(name);
    const std::scoped_lock lock{its->mutex};
    const auto member = its->list.find(key);
    if (!member || member->label.empty() || source == members::claim_source::lease)
      continue;
    if (source == members::claim_source::session)
      return {std::string{member->label}};
    out.emplace_back(member->label);
  }
  return out;
}

bool has_name(const std::vector<std::string>& all, const std::string& wanted, const members::name_rule& names) {
  return std::ranges::any_of(all, [&](const std::string& each) { return names.same(each, wanted); });
}

/// Whether the address would be served without the sets of its holder's name, as a suspended subscriber's after a
/// redial.
bool misses_sets(const subscriber_sets& sets, const named_holder& next, members::name_rule names) {
  const auto leaves_it_out = [&](const auto& set) {
    return std::ranges::any_of(set.second->elsewhere, [&](const auto& each) { return each.overlaps(next.address); });
  };
  return !terms_of_name(sets, names, next.label).sets.empty() && std::ranges::none_of(sets.read, leaves_it_out) &&
         !names.same(holder_in(sets.read, next.address), next.label);
}

} // namespace

std::uint64_t new_holders::take(const std::string& node, const holder_news& news, time_point now) {
  auto& its = by_node_[node];
  if (its.id != news.list)
    its = {.id = news.list, .tenant = news.tenant};
  its.heard = now;
  const auto sets = sets_.of_subscribers(its.tenant);
  if (!sets || sets->has_unread || news.first > its.count)
    return its.count;
  for (const auto& [address, label] : news.holders | std::views::drop(its.count - news.first)) {
    ++its.count;
    if (const auto known = names_at_edge(*sets, address);
        known.empty() ? !misses_sets(*sets, {address, label}, sets_.names) : has_name(known, label, sets_.names))
      its.held.erase(address);
    else if (its.held.insert_or_assign(address, known.empty() ? "" : known.front()).second)
      fresh_[its.tenant].insert(address);
  }
  return its.count;
}

void new_holders::review(time_point now) {
  std::erase_if(by_node_, [&](const auto& each) { return now - each.second.heard > longest_silence; });
  for (auto& its : by_node_ | std::views::values)
    if (const auto sets = sets_.of_subscribers(its.tenant); sets && !sets->has_unread)
      std::erase_if(its.held, [&](const auto& each) {
        const auto known = names_at_edge(*sets, each.first);
        return each.second.empty() ? !known.empty() : !has_name(known, each.second, sets_.names);
      });
}

new_holders::addresses_by_tenant new_holders::held() const {
  addresses_by_tenant out;
  for (const auto& its : by_node_ | std::views::values)
    if (!its.held.empty())
      out[its.tenant].insert_range(its.held | std::views::keys);
  return out;
}

} // namespace glocal::actors::radius
