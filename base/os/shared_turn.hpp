#pragma once
// A semaphore between processes, as locks on the first bytes of a file: the kernel gives back those of one that dies.
//
// Threading: any thread; threads of one process wait for each other too.

#include "base/os/descriptor.hpp"

#include <filesystem>

namespace glocal {

/// Waits for one of so many `turns`, which lasts until the result is closed. Where the file can't be made or locked,
/// nobody waits. Cost: a look at all turns five times a second.
[[nodiscard]] descriptor take_shared_turn(const std::filesystem::path& file, int turns);

} // namespace glocal
