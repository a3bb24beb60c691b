#pragma once
// The lease ids that glocal chooses itself. They have 63 bits, because etcd's are signed, and etcd before 3.4.20
// and 3.5.3 forgets the negative ones at a restart, so that their keys stay for ever.

#include "base/hash.hpp"
#include "store/api/types.hpp"

namespace glocal::store {

inline constexpr lease_id largest_own_lease = ~lease_id{0} >> 1;

/// A lease id from a hash or a random number; never 0.
[[nodiscard]] constexpr lease_id own_lease(std::uint64_t bits) noexcept {
  return (bits & largest_own_lease) | 1;
}

/// What a node keeps a lease for.
enum class lease_use : std::uint8_t { edge = 1, eids, visitors, mano, lisp, flows, sessions };

/// The upper 40 bits of a node's lease stand for the node, so that any store node knows whose it is without state.
/// Among 1,000 nodes, one in 10^9 of the other leases looks like a node's by chance.
inline constexpr unsigned lease_owner_shift = 23;
[[nodiscard]] constexpr std::uint64_t lease_owner(lease_id lease) noexcept {
  return lease >> lease_owner_shift;
}
[[nodiscard]] inline std::uint64_t lease_owner(std::string_view node) noexcept {
  return lease_owner(own_lease(hash_text(node)));
}

/// A lease that only `node` and the store nodes may change. @param incarnation another one gives another lease.
[[nodiscard]] inline lease_id node_lease(std::string_view node, lease_use use, std::uint64_t incarnation) noexcept {
  constexpr unsigned use_bits = 3;
  const auto term = hash_text(node, incarnation) >> (64 - (lease_owner_shift - use_bits));
  return lease_owner(node) << lease_owner_shift | term << use_bits | static_cast<std::uint8_t>(use);
}

} // namespace glocal::store
