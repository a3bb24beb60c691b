#include "actors/policy/repertoire.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <utility>

namespace glocal::policy {

bool repertoire::narrows(std::span<const layer> layers) noexcept {
  std::size_t chains = 1;
  return std::ranges::any_of(layers, [&](const layer& each) { return (chains *= each.size()) > size; });
}

void repertoire::column::follow(const layer& candidates) {
  std::vector<std::uint64_t> now(candidates.size());
  for (std::size_t i = 0; i < now.size(); ++i)
    now[i] = candidates.id(i);
  if (now == ids)
    return;
  ids = std::move(now);
  for (std::uint32_t chain = 0; chain < size; ++chain) {
    const auto salt = hash_bytes(&chain, sizeof chain);
    std::uint64_t highest = 0;
    for (std::size_t i = 0; i < ids.size(); ++i)
      if (const auto weight = folded_product(ids[i], salt); weight >= highest) {
        highest = weight;
        positions[chain] = static_cast<std::uint8_t>(i);
      }
  }
}

std::array<std::uint8_t, max_layers> repertoire::least_loaded(std::span<const layer> layers, std::size_t choices,
                                                              random_source& random) {
  if (std::exchange(is_stale_, false)) {
    columns_.resize(layers.size());
    for (std::size_t l = 0; l < layers.size(); ++l)
      columns_[l].follow(layers[l]);
  }
  std::uint32_t best = 0;
  auto least = not_offered;
  for (std::size_t i = 0; i < choices; ++i) {
    const auto chain = random.below(size);
    float sum = 0;
    for (std::size_t l = 0; l < layers.size(); ++l)
      sum += layers[l].utilisation(columns_[l].positions[chain]);
    if (sum < least) {
      least = sum;
      best = chain;
    }
  }
  std::array<std::uint8_t, max_layers> out{};
  for (std::size_t l = 0; l < layers.size(); ++l)
    out[l] = columns_[l].positions[best];
  return out;
}

} // namespace glocal::policy
