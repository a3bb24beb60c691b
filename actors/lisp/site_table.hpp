#pragma once
// Whose an EID is: sites by their prefixes, whatever their number.
//
// Immutable, thread-safe. REQUIRES: prefixes of one instance do not overlap between sites; the sites outlive it.

#include "actors/lisp/settings.hpp"

#include <map>
#include <tuple>

namespace glocal::lisp {

class site_table {
public:
  explicit site_table(const std::vector<site>& sites) {
    for (const auto& one : sites) {
      names_.emplace(one.name, &one);
      for (const auto& prefix : one.prefixes)
        prefixes_.emplace(key{one.instance_id, prefix.address.family, prefix}, &one);
    }
    // What lies inside another one says nothing new, and would stand between an EID and the prefix that holds it.
    for (auto at = prefixes_.begin(); at != prefixes_.end();) {
      const auto next = std::next(at);
      if (next != prefixes_.end() && holds(at->first, next->first))
        prefixes_.erase(next);
      else
        at = next;
    }
  }

  struct match {
    const site* of = nullptr;
    ip_prefix prefix;
  };
  /// The site that has all of `eid`. Cost: O(log prefixes).
  [[nodiscard]] std::optional<match> find(const instance_prefix& eid) const {
    const auto wanted = key_of(eid);
    const auto after = prefixes_.upper_bound(wanted);
    if (after == prefixes_.begin() || !holds(std::prev(after)->first, wanted))
      return std::nullopt;
    return match{std::prev(after)->second, std::get<ip_prefix>(std::prev(after)->first)};
  }
  [[nodiscard]] const site* find(std::string_view name) const {
    const auto at = names_.find(name);
    return at == names_.end() ? nullptr : at->second;
  }
  /// Null if no site has all of `eid`.
  [[nodiscard]] const site* site_of(const instance_prefix& eid) const {
    const auto found = find(eid);
    return found ? found->of : nullptr;
  }
  /// What the xTRs of that EID survive; the plain profile if it is no site's.
  [[nodiscard]] const peer_profile& profile_of(const instance_prefix& eid) const {
    const auto* of = site_of(eid);
    return of == nullptr ? plain_profile() : *of->profile;
  }
  /// Adds the prefixes before and after `eid` in order that do not hold it: enough for holes (dataplane/lisp/negative).
  void add_neighbours(const instance_prefix& eid, std::vector<ip_prefix>& out) const {
    const auto wanted = key_of(eid);
    const auto after = prefixes_.upper_bound(wanted);
    const auto add = [&](const key& one) {
      if (std::get<0>(one) == eid.instance_id && !holds(one, wanted))
        out.push_back(std::get<ip_prefix>(one));
    };
    if (after != prefixes_.end())
      add(after->first);
    if (after != prefixes_.begin())
      add(std::prev(after)->first);
  }

private:
  using key = std::tuple<std::uint32_t, ip_family, ip_prefix>;
  static key key_of(const instance_prefix& eid) { return {eid.instance_id, eid.prefix.address.family, eid.prefix}; }
  static bool holds(const key& outer, const key& inner) {
    return std::get<0>(outer) == std::get<0>(inner) && std::get<ip_prefix>(outer).contains(std::get<ip_prefix>(inner));
  }

  std::map<key, const site*> prefixes_;
  std::map<std::string, const site*, std::less<>> names_;
};

} // namespace glocal::lisp
