#pragma once
// What the kernel is told about the calling thread. Where it refuses, the thread goes on as it was.

#include <string_view>

namespace glocal {

/// For `top -H`, perf and debuggers, which show the first 15 bytes.
void name_thread(std::string_view name);

/// For work that nobody waits for (SCHED_BATCH of sched(7)): when the thread wakes, it takes the processor from nobody.
/// It keeps its share of the time, so unlike a low priority this does not starve it. Needs no privilege; threads that
/// it starts inherit it.
void give_way_on_waking() noexcept;

} // namespace glocal
