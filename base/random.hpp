#pragma once
// Numbers that are to differ from those of every other process. What has to be repeatable takes a seed.

#include <cstdint>
#include <random>

namespace glocal {

/// 64 bits of the system's entropy. Cost: microseconds.
[[nodiscard]] inline std::uint64_t random_bits() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

} // namespace glocal
