#include "actors/subscribers/name_tables.hpp"

#include "actors/sets/set_limits.hpp"
#include "base/os/thread_watch.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

using members::record;

namespace {

std::array<ip_prefix, 2> halves_of(const ip_prefix& whole) {
  const ip_prefix lower{whole.address, static_cast<std::uint8_t>(whole.length + 1)};
  auto upper = lower;
  upper.address.octets.at(whole.length / 8) |= 0x80U >> (whole.length % 8);
  return {lower, upper};
}

/// Visits the members above `after`, under the set's lock.
void each_member_above(const shared_members& set, std::string after, const std::function<void(record)>& visit) {
  constexpr std::size_t at_once = 1024;
  for (std::size_t seen = at_once; seen == at_once;) {
    seen = 0;
    note_progress();
    const std::lock_guard lock{set.mutex};
    set.list.each_after(std::string{after}, [&](record one) {
      visit(one);
      if (++seen == at_once)
        after = one.key;
      return seen < at_once;
    });
  }
}

/// The sets that have names, or that records name. @param in_any gets the names that are in one of them.
std::set<std::string> sets_with_names(const subscriber_sets& sets, name_filter& in_any) {
  std::set<std::string, std::less<>> lists;
  if (sets.records)
    each_member_above(*sets.records, members::terms_key(""), [&](record one) {
      const auto list = one.label.substr(0, one.label.find('\t'));
      if (!lists.contains(list))
        lists.emplace(list);
      if (!list.empty())
        in_any.add(members::name_in(one.key).value_or(""));
    });
  std::set<std::string> out;
  for (const auto& list : lists)
    out.insert_range(members::record_terms::of(list).sets);
  for (const auto& [name, set] : sets.with_names) {
    out.insert(name);
    each_member_above(*set, std::string{members::before_names},
                      [&](record one) { in_any.add(members::name_in(one.key).value_or("")); });
  }
  return out;
}

dataplane::rule_match address_match(std::string_view key) {
  return members::match_of(key).value_or(dataplane::rule_match{});
}

} // namespace

void name_tables::cover(const subscriber_sets& sets, const ip_prefix& region, std::span<const ip_prefix> claims,
                        const std::vector<std::string>& outer, wanted_prefixes& to) const {
  if (!claims.empty() && claims.front() == region)
    return cover(sets, region, claims.subspan(1), terms_of_name(sets, names_, holder_in(sets.read, region)).sets, to);
  if (claims.empty()) {
    if (std::ranges::none_of(elsewhere_, [&](const auto& each) { return each.contains(region); }))
      for (const auto& set : outer)
        to[set].put({members::key_of(region), {}});
    return;
  }
  const auto [lower, upper] = halves_of(region);
  const auto split = std::ranges::partition_point(claims, [&](const auto& each) { return lower.contains(each); });
  cover(sets, lower, {claims.begin(), split}, outer, to);
  cover(sets, upper, {split, claims.end()}, outer, to);
}

void name_tables::cover(const subscriber_sets& sets, const ip_prefix& region, wanted_prefixes& to) const {
  auto claims = region.length < region.address.bits() ? claims_within(
                                                            sets, region, [](auto) { return true; })
                                                      : std::vector<ip_prefix>{};
  if (claims.empty() || claims.front() != region)
    claims.insert(claims.begin(), region);
  cover(sets, region, claims, {}, to);
}

void name_tables::build(joined_set& its) const {
  note_progress(longest_work_on(its.addresses.size()));
  auto made = dataplane::member_table::make(
      [&](const auto& take) { its.addresses.each([&](record one) { take(address_match(one.key), true); }); },
      elsewhere_);
  its.problem = made ? "" : "the addresses of its names fit no table: " + std::string{to_string(made.error().what)};
  if (made)
    its.table = std::move(*made);
  its.built_with = its.addresses.size();
}

void name_tables::apply(const pending_changes& changes) {
  /// A table's root is sized for the members that it was built with.
  constexpr std::size_t growth = 8, least_outgrown = 16'384;
  for (auto& [set, its] : joined_)
    its.has_changed = false;
  // Sets that gain come first: a subscriber that moves to another set is in both for a moment, and never in neither.
  for (const bool gains : {true, false})
    for (const auto& [set, of_set] : changes) {
      if (of_set.empty() || std::ranges::contains(of_set | std::views::values, true) != gains)
        continue;
      auto& its = joined_[set];
      std::vector<dataplane::member_change> steps;
      for (const auto& [key, is_added] : of_set)
        steps.push_back({address_match(key), is_added, true});
      its.has_changed = its.table && its.problem.empty() &&
                        its.addresses.size() <= std::max(growth * its.built_with, least_outgrown) &&
                        its.table->apply(steps);
      if (!its.has_changed)
        build(its);
    }
  for (auto& [set, its] : joined_)
    if (!its.table)
      build(its);
}

void name_tables::review_all(const subscriber_sets& sets) {
  name_filter in_any;
  auto named = sets_with_names(sets, in_any);
  std::vector<ip_prefix> elsewhere;
  for (const auto& [name, set] : sets.read)
    elsewhere = set->elsewhere.empty() ? elsewhere : set->elsewhere;
  if (std::exchange(elsewhere_, elsewhere) != elsewhere)
    joined_.clear();
  std::erase_if(joined_, [&](const auto& each) { return !named.contains(each.first); });

  wanted_prefixes wanted;
  std::uint64_t labelled = 0;
  for (const auto& [name, set] : sets.read) {
    const std::lock_guard lock{set->mutex};
    labelled += set->list.labelled();
  }
  for (const auto& family : all_addresses) {
    note_progress(longest_work_on(labelled));
    std::optional<ip_prefix> covered;
    for (const auto& claim : named.empty() ? std::vector<ip_prefix>{} : claims_within(sets, family, std::cref(in_any)))
      if (!covered || !covered->contains(claim)) {
        note_progress();
        cover(sets, covered.emplace(claim), wanted);
      }
  }
  named.insert_range(wanted | std::views::keys);

  pending_changes changes;
  for (const auto& set : named) {
    auto& its = joined_[set];
    if (its.table)
      each_pair(its.addresses, wanted[set], [&](const auto& former, const auto& next) {
        if (!former || !next)
          changes[set].emplace(next ? next->key : former->key, next.has_value());
      });
    its.addresses = std::move(wanted[set]);
  }
  apply(changes);
}

void name_tables::review_region(const subscriber_sets& sets, const ip_prefix& changed, pending_changes& changes) {
  auto region = changed;
  for (const auto& [set, its] : joined_)
    for (const auto& around : its.addresses.containing(changed))
      region = std::min(region, members::address_of(around.key).value_or(region),
                        [](const auto& one, const auto& other) { return one.length < other.length; });
  wanted_prefixes wanted;
  cover(sets, region, wanted);
  for (const auto& set : wanted | std::views::keys)
    joined_.try_emplace(set);

  const auto first = members::key_of(region);
  for (auto& [set, its] : joined_) {
    members::member_list present;
    if (its.addresses.find(first))
      present.put({first, {}});
    else if (region.length < region.address.bits())
      its.addresses.each_after(first, [&](record one) {
        const auto address = members::address_of(one.key);
        return address && region.contains(*address) && present.put(one);
      });
    each_pair(present, wanted[set], [&, &its = its, &set = set](const auto& former, const auto& next) {
      if (former && next)
        return;
      const std::string key{next ? next->key : former->key};
      (void)(next ? its.addresses.put(*next) : its.addresses.erase(key));
      if (changes[set].erase(key) == 0) // else it undoes a change of this review
        changes[set].emplace(key, next.has_value());
    });
  }
}

std::vector<ip_prefix> name_tables::review(const subscriber_sets& sets, const std::set<ip_prefix>& addresses,
                                           const std::set<std::string>& names) {
  std::vector<ip_prefix> of_names;
  name_filter changed;
  for (const auto& name : names)
    changed.add(name);
  if (!names.empty())
    for (const auto& family : all_addresses)
      of_names.append_range(claims_within(sets, family, std::cref(changed)));
  for (const auto& name : names)
    for (const auto& set : terms_of_name(sets, names_, name).sets)
      joined_.try_emplace(set);

  pending_changes changes;
  if (!joined_.empty()) {
    for (const auto& each : addresses)
      review_region(sets, each, changes);
    for (const auto& each : of_names)
      review_region(sets, each, changes);
  }
  apply(changes);
  return of_names;
}

} // namespace glocal::actors
