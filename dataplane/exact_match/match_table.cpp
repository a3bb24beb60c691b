#include "dataplane/exact_match/match_table.hpp"

#include <new>
#include <random>

namespace glocal::dataplane {
namespace {

std::uint64_t draw_seed() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

} // namespace

match_table::match_table(std::size_t capacity, std::uint64_t seed)
    : secret_{hash_secret::from(seed != 0 ? seed : draw_seed())} {
  if (!v4_.reserve(capacity) || !v6_.reserve(capacity))
    throw std::bad_alloc{};
  // Keys stand at random places, so some thousand flows use all of it: they stopped the switch for a new huge page
  // each.
  v4_.populate();
}

match_table::result match_table::find(const key_words_v4& key) const noexcept {
  prepared at;
  prepare(key, at);
  return find(at);
}

} // namespace glocal::dataplane
