#include "base/hash.hpp"

#include "base/fixed_hashes.hpp"
#include "base/random.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace glocal {

std::uint64_t hash_bytes(const void* data, std::size_t size, std::uint64_t seed) noexcept {
  return XXH3_64bits_withSeed(data, size, seed);
}

namespace {

std::uint64_t& seed_of_process() noexcept {
  static std::uint64_t drawn = random_bits();
  return drawn;
}

} // namespace

std::uint64_t private_hash_seed() noexcept {
  return seed_of_process();
}

void fix_private_hash_seed(std::uint64_t seed) noexcept {
  seed_of_process() = seed;
}

} // namespace glocal
