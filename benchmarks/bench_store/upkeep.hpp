#pragma once
// What befalls a store that is large and in use, one chore after the other: how long each takes, and what its clients
// notice of it.

#include "benchmarks/bench_store/load.hpp"
#include "tests/store/store_processes.hpp"

#include <functional>

namespace glocal::bench {

struct chore_result {
  std::string name;
  double seconds = 0;
  /// Of those who write meanwhile.
  load_result others;
  /// Times that a slot got another primary.
  std::size_t takeovers = 0;
  /// The most memory that a node had meanwhile, as the kernel says.
  std::uint64_t peak_mib = 0;
};

/// In the order in which they are done.
[[nodiscard]] std::vector<std::string> chore_names();

/// Writes `rows` flows on one lease, which it keeps renewing, and does each of `chores` under `load`.
/// Throws std::runtime_error when one does not come to its end, or when the rows are not what they should be.
void keep_up(test::store_processes& cluster, std::size_t rows, const load_plan& load,
             const std::vector<std::string>& chores, const std::function<void(const chore_result&)>& report);

} // namespace glocal::bench
