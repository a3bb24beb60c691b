#pragma once
// What the machine takes for replication when there is no store: its share of a write's time.

#include "benchmarks/bench_store/load.hpp"

namespace glocal::bench {

/// Three threads each get a third of the writes' bytes by TCP, pass it to the other two, write and sync all of it as
/// the store's log does, tell each other so, and answer. Nothing is parsed, looked up or kept. One round is under way
/// at a time. @throws std::runtime_error when the disk fails.
[[nodiscard]] load_result run_bare(const load_plan& plan);

} // namespace glocal::bench
