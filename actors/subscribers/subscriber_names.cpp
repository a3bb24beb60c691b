#include "actors/subscribers/subscriber_names.hpp"

#include <algorithm>

namespace glocal::actors {

name_terms terms_of_name(const subscriber_sets& sets, members::name_rule names, std::string_view name) {
  name_terms out;
  if (name.empty() || (!sets.records && sets.with_names.empty()))
    return out;
  const auto folded = names.fold(name), key = members::name_key(folded);
  if (sets.records) {
    const std::lock_guard lock{sets.records->mutex};
    if (const auto record = sets.records->list.find(key)) {
      out.spelling = spelling_of(*record);
      out.plan = record->plan;
    }
    if (const auto rest = sets.records->list.find(members::terms_key(folded)))
      out.sets = members::record_terms::of(rest->label).sets;
  }
  for (const auto& [set, all] : sets.with_names) {
    const std::lock_guard lock{all->mutex};
    if (const auto member = all->list.find(key)) {
      out.plan = lower_of(out.plan, member->plan);
      out.sets.push_back(set);
    }
  }
  std::ranges::sort(out.sets);
  out.sets.erase(std::ranges::unique(out.sets).begin(), out.sets.end());
  return out;
}

bool walk_addresses(const shared_members& set, const ip_prefix& outer,
                    const std::function<bool(members::record)>& is_wanted,
                    const std::function<bool(const ip_prefix&, const std::string&)>& take) {
  constexpr std::size_t at_once = 1024;
  auto after = members::key_of(outer);
  for (std::size_t seen = at_once; seen == at_once;) {
    seen = 0;
    std::vector<std::pair<ip_prefix, std::string>> found;
    std::unique_lock lock{set.mutex};
    set.list.each_after(std::string{after}, [&](members::record one) {
      const auto address = members::address_of(one.key);
      if (!address || !outer.contains(*address))
        return false;
      if (is_wanted(one))
        found.emplace_back(*address, one.label);
      if (++seen == at_once)
        after = one.key;
      return seen < at_once;
    });
    lock.unlock();
    if (!std::ranges::all_of(found, [&](const auto& each) { return take(each.first, each.second); }))
      return false;
  }
  return true;
}

std::vector<ip_prefix> claims_within(const subscriber_sets& sets, const ip_prefix& outer,
                                     const std::function<bool(std::string_view)>& is_wanted) {
  std::vector<ip_prefix> out;
  const auto take = [&](const ip_prefix& address, const std::string& label) {
    if (!label.empty() && is_wanted(label))
      out.push_back(address);
    return true;
  };
  for (const auto& [name, set] : sets.read) {
    std::unique_lock lock{set->mutex};
    if (set->list.labelled() == 0)
      continue;
    const std::string own{set->list.find(members::key_of(outer)).value_or(members::record{}).label};
    lock.unlock();
    take(outer, own);
    if (outer.length < outer.address.bits())
      walk_addresses(*set, outer, [](members::record one) { return !one.label.empty(); }, take);
  }
  std::ranges::sort(out, {}, [](const ip_prefix& each) { return std::tie(each.address.octets, each.length); });
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

} // namespace glocal::actors
