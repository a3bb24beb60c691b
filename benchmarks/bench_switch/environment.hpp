#pragma once
// DPDK's environment for a process of this benchmark: one core, its own memory, from huge pages where there are any.

#include <cstddef>

namespace glocal::bench {

/// As it was at the first call: peers get the same kind of memory, or none, also when this process has taken all.
[[nodiscard]] bool has_huge_pages();

/// Starts it on the processor `core`. False when it can't; DPDK said why. Once a process.
[[nodiscard]] bool start_environment(unsigned core, std::size_t megabytes);

} // namespace glocal::bench
