#include "actors/edge/sessions/nat_sharing.hpp"

#include <algorithm>
#include <tuple>

namespace glocal::actors {
namespace {

using model::nat_member;
using model::nat_owners;

bool is_member(const nat_owners& row, const std::string& instance) {
  return std::ranges::contains(row.members, instance, &nat_member::instance);
}

/// Of those that fit and want a group, the keenest, and of these the one with the fewest. Null if there is none.
const nat_member* neediest(const nat_owners& row, const auto& fits) {
  const auto rank = [&](const nat_member& each) {
    return std::tuple{each.wants != nat_member::demand::fair_share, std::ranges::count(row.groups, each.instance),
                      std::string_view{each.instance}};
  };
  const nat_member* out = nullptr;
  for (const auto& each : row.members)
    if (each.wants != nat_member::demand::none && fits(each) && (out == nullptr || rank(each) < rank(*out)))
      out = &each;
  return out;
}

} // namespace

nat_owners next_owners(nat_owners row, const nat_outlook& seen) {
  const auto& self = seen.self;
  row.groups.resize(seen.crossed.size());
  // The same function under another serial, as after a reload, is the same allocator.
  std::erase_if(row.members, [&](const nat_member& each) {
    return seen.dead.contains(each.serial) && (each.instance != self.instance || each.function != self.function);
  });
  for (auto& owner : row.groups)
    if (!is_member(row, owner))
      owner.clear();

  const auto own = std::ranges::find(row.members, self.instance, &nat_member::instance);
  if (own == row.members.end())
    row.members.push_back(self);
  else if (own->function == self.function)
    *own = self;
  else // a former function of its name may still run
    return row;

  for (const auto& [group, heir] : seen.released)
    if (row.groups[group] == self.instance)
      row.groups[group] = is_member(row, heir) ? heir : "";

  // The others' shares are counted in, so that each takes its own at once.
  auto planned = row;
  for (std::size_t group = 0; group < row.groups.size(); ++group) {
    if (!row.groups[group].empty() || seen.released.contains(static_cast<std::uint16_t>(group)))
      continue;
    const auto* heir =
        neediest(planned, [&](const nat_member& each) { return seen.crossed[group].contains(each.instance); });
    if (heir == nullptr)
      heir = neediest(planned, [](const nat_member&) { return true; });
    if (heir == nullptr)
      continue;
    planned.groups[group] = heir->instance;
    if (heir->instance == self.instance)
      row.groups[group] = self.instance;
  }
  return row;
}

std::optional<group_gift> next_gift(const nat_owners& row, const nat_outlook& seen,
                                    const std::function<bool(const nat_member&, bool)>& may_get) {
  const auto& self = seen.self;
  const auto own_count = std::ranges::count(row.groups, self.instance);
  for (const bool has_paths : {false, true})
    for (std::size_t group = std::min(row.groups.size(), seen.crossed.size()); group-- > 0;) {
      const auto& crossed = seen.crossed[group];
      if (row.groups[group] != self.instance || crossed.empty() == has_paths)
        continue;
      const auto is_other = [&](const nat_member& each) { return each.instance != self.instance; };
      const nat_member* heir = nullptr;
      if (self.wants == nat_member::demand::none) { // its paths are handed on first, and the group follows them
        if (crossed.contains(self.instance))
          continue;
        heir = neediest(row, [&](const nat_member& each) { return crossed.contains(each.instance); });
        heir = heir != nullptr ? heir : neediest(row, [&](const nat_member& each) { return may_get(each, false); });
      } else {
        heir = neediest(row, [&](const nat_member& each) {
          return is_other(each) && each.wants == nat_member::demand::fair_share && may_get(each, has_paths) &&
                 std::ranges::count(row.groups, each.instance) + 2 <= own_count;
        });
      }
      if (heir != nullptr && is_other(*heir))
        return group_gift{static_cast<std::uint16_t>(group), heir->instance};
    }
  return std::nullopt;
}

} // namespace glocal::actors
