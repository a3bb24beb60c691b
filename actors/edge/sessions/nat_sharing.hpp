// How the instances of a carrier-grade NAT share its groups of public addresses, as one of them sees it.
//
// A member takes only groups that have no owner, and removes only members whose heartbeat has gone. It gives a group
// away only after it has stopped giving out its ports. As the row changes by compare-and-set, no port has two
// allocators. Groups go where their paths are, since the connections are there. Threading: pure functions. Cost: groups
// times members.
#pragma once

#include "actors/model/nat_rows.hpp"

#include <functional>
#include <map>
#include <set>

namespace glocal::actors {

struct nat_outlook {
  model::nat_member self;
  /// For each group, the instances that its paths cross or are handed to.
  std::vector<std::set<std::string>> crossed;
  /// The serials of members whose heartbeat has gone.
  std::set<std::uint64_t> dead{};
  /// Own groups that it allocates from no more, and who is to get each.
  std::map<std::uint16_t, std::string> released{};
};

/// The row as this member wants it.
[[nodiscard]] model::nat_owners next_owners(model::nat_owners row, const nat_outlook& seen);

struct group_gift {
  std::uint16_t group = 0;
  std::string heir;

  bool operator==(const group_gift&) const = default;
};

/// An own group that another member should have: this one is leaving, or has two more than that one.
/// @param may_get whether a member can be given a group now; the flag says that the group has paths.
[[nodiscard]] std::optional<group_gift> next_gift(const model::nat_owners& row, const nat_outlook& seen,
                                                  const std::function<bool(const model::nat_member&, bool)>& may_get);

} // namespace glocal::actors
