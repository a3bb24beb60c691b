#pragma once
// DHCP leases as holders of addresses. An edge may not change a set, so it only leaves a row for each lease that its
// relay has passed; store and MANO nodes hand these to the holder_ledger, and keep what has been granted.
//
// A row is erased last, so to take it twice, or at several nodes at once, does no harm.
// Threading: thread-safe. What is given a ledger blocks, and throws set_error.

#include "actors/subscribers/holder_ledger.hpp"

namespace glocal::actors {

struct seen_lease {
  model::tenant_id tenant = 0;
  std::string address, label;
  /// By the edge's clock. `until` is 0 if the relay can't know it, and `at` if the lease is taken back.
  unix_ms at = 0, until = 0;
  /// The circuit id alone, if the label also has a remote id.
  std::optional<std::string> circuit{};

  [[nodiscard]] store::put_op row() const;
};

/// Cost: a scan of what the edges have left since the last call.
/// @param are_circuits_unique a new lease's holder is its circuit id alone. One that goes on keeps its holder's name.
void take_leases(holder_ledger& holders, bool are_circuits_unique = false);
/// Cost: a scan of all leases.
void expire_leases(holder_ledger& holders, unix_ms now);

} // namespace glocal::actors
