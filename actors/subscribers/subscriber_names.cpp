#include "actors/subscribers/subscriber_names.hpp"

#include <algorithm>
#include <bit>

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
      // A key's first byte says its IP version.
      if (one.key[0] != after[0] || (outer.length > 0 && !outer.contains(members::address_of(one.key).value_or(outer))))
        return false;
      if (is_wanted(one))
        found.emplace_back(members::address_of(one.key).value_or(outer), one.label);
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

std::uint64_t name_filter::hash_of(std::string_view name) {
  // Bit 5 is all in which the cases of an ASCII letter differ.
  constexpr std::uint64_t case_bits = 0x2020202020202020, high_bits = 0x8080808080808080;
  std::uint64_t all = 0;
  const auto hash = [&all](std::string_view text) {
    std::uint64_t out = 0;
    for (std::size_t at = 0; at < text.size(); at += sizeof out) {
      std::uint64_t word = 0;
      text.copy(reinterpret_cast<char*>(&word), sizeof word, at);
      all |= word;
      out = std::rotl((out ^ (word | case_bits)) * 0x9e3779b97f4a7c15, 29);
    }
    return out;
  };
  const auto of_ascii = hash(name);
  return (all & high_bits) == 0 ? of_ascii : hash(members::name_rule{}.fold(name));
}

std::vector<ip_prefix> claims_within(const subscriber_sets& sets, const ip_prefix& outer,
                                     const std::function<bool(std::string_view)>& is_wanted) {
  std::vector<ip_prefix> out;
  const auto is_claim = [&](members::record one) { return !one.label.empty() && is_wanted(one.label); };
  const auto take = [&](const ip_prefix& address, const std::string&) {
    out.push_back(address);
    return true;
  };
  for (const auto& [name, set] : sets.read) {
    std::unique_lock lock{set->mutex};
    if (set->list.labelled() == 0)
      continue;
    if (is_claim(set->list.find(members::key_of(outer)).value_or(members::record{})))
      out.push_back(outer);
    lock.unlock();
    if (outer.length < outer.address.bits())
      walk_addresses(*set, outer, is_claim, take);
  }
  std::ranges::sort(out, {}, [](const ip_prefix& each) { return std::tie(each.address.octets, each.length); });
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

} // namespace glocal::actors
