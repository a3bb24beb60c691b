#pragma once
// The load on glocal's own store: an actor with many requests under way, as callers of a node's store client are.

#include "benchmarks/bench_store/load.hpp"
#include "tests/store/store_processes.hpp"

#include <functional>

namespace glocal::bench {

/// Does `count` operations as fast as they go, and says how many of them were not ok.
/// @throws std::runtime_error at the first request that fails.
[[nodiscard]] std::uint64_t sweep(test::store_processes& cluster, std::size_t count,
                                  std::function<store::operation(std::size_t)> make);
/// Those that `plan` wants there.
void load_keys(test::store_processes& cluster, const load_plan& plan);
/// Does `plan` for as long as `chore` takes.
[[nodiscard]] load_result run_during(test::store_processes& cluster, load_plan plan,
                                     const std::function<void()>& chore);
/// Runs the load until RocksDB merges its files, which a new store's does after some 900 MB of rows.
void run_until_merging(test::store_processes& cluster, const load_plan& plan);

/// Does `plan`, and says what that cost whom. REQUIRES: load_keys.
[[nodiscard]] load_result run_store(test::store_processes& cluster, const load_plan& plan);

struct fail_over_result {
  /// The longest any client waited between two answers.
  double longest_gap_ms = 0;
  std::uint64_t acknowledged = 0, lost = 0;
};
/// Puts if absent under way all the time; the node that is primary of most slots is killed, and `at_once` is called.
/// Then every key whose put was acknowledged is read.
[[nodiscard]] fail_over_result fail_over(test::store_processes& cluster, const load_plan& plan,
                                         const std::function<void()>& at_once);

} // namespace glocal::bench
