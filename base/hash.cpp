#include "base/hash.hpp"

#include "base/random.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace glocal {

std::uint64_t hash_bytes(const void* data, std::size_t size, std::uint64_t seed) noexcept {
  return XXH3_64bits_withSeed(data, size, seed);
}

std::uint64_t private_hash_seed() noexcept {
  static const std::uint64_t drawn = random_bits();
  return drawn;
}

} // namespace glocal
