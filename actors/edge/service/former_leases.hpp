#pragma once
// The leases that the flows of an edge's former processes hang on, where those last long so that they outlive a loss of
// the store.
//
// A process takes over the rows of the flows that go on. Of the others it knows nothing, so it revokes their leases.
// These are listed in a file, one id a line. Without the file they run out by themselves.
// Threading: part of an actor, whose handlers run the callbacks.

#include "store/api/store.hpp"

#include <filesystem>
#include <set>

namespace glocal::actors {

class former_leases {
public:
  /// Notes `own` for the next process. @param file empty: there are none, and none is noted.
  former_leases(std::filesystem::path file, store::lease_id own);

  /// One that the store does not confirm stays for the next call.
  void revoke(store::store& in);

private:
  void write() const;

  const std::filesystem::path file_;
  const store::lease_id own_;
  std::set<store::lease_id> former_;
};

} // namespace glocal::actors
