#pragma once
// What a set may be (docs/limits.md).

#include <chrono>
#include <cstdint>

namespace glocal::actors {

/// Each is a thread at each edge.
inline constexpr std::size_t max_sets = 64;
/// A member may take two of a classifier's rules.
inline constexpr std::uint64_t max_set_members = std::uint64_t{1} << 27;

/// A thread that sorts, writes or classifies so many members is stuck if it takes longer: 50 times what is usual.
[[nodiscard]] constexpr std::chrono::microseconds longest_work_on(std::uint64_t members) noexcept {
  return std::chrono::microseconds{50 * members};
}

} // namespace glocal::actors
