#pragma once
// Erases the extents that no head has named for a while: those of replaced sets, of compacted logs, and of loads that
// were interrupted. Until then a reader of a former head can finish, and a writer can commit.
//
// Threading: one thread. Several nodes may collect at once.

#include "actors/sets/set_rows.hpp"

#include <chrono>

namespace glocal::actors {

class set_collector {
public:
  static constexpr std::chrono::minutes grace{10};

  /// One look at the store. Blocks, and throws set_error. @return how many extents were erased.
  std::size_t collect(const set_rows& rows, std::chrono::steady_clock::time_point now);

private:
  struct unnamed_extent {
    /// Of its marker, which a writer at work keeps changing.
    store::revision version = 0;
    std::chrono::steady_clock::time_point since;
  };

  std::map<std::string, unnamed_extent> unnamed_;
};

} // namespace glocal::actors
