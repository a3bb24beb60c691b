#pragma once
// The rules by which bypass is no way around a chain. All hold in the product. The simulation removes one at a time,
// and must notice (tests/edges/bypass_test.cpp).

namespace glocal::actors {

struct bypass_rules {
  /// A grant is withdrawn when its entry ends.
  bool ends_with_entry = true;
  /// Each function of a chain is asked for its own grant.
  bool asks_each_function = true;
  /// Only packets that the instance has been seen to forward may skip it.
  bool needs_forwarding = true;
  /// A restored entry has lost the mark that grants.
  bool clears_mark = true;
  /// An edge that hears nothing drops the grants.
  bool ends_with_lease = true;
};

} // namespace glocal::actors
