#pragma once
// For simulations, which have to take the same course at each run of a seed.

#include <cstdint>

namespace glocal {

/// private_hash_seed() is that from now on, and so tables have their entries in the same order as in another process.
/// REQUIRES: no table has entries yet, and there is no other thread.
void fix_private_hash_seed(std::uint64_t seed) noexcept;

} // namespace glocal
