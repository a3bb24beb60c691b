#pragma once
// Some thousand chains to choose among, where there could be millions. Each chain in use is a path, which all edges
// watch and switches hold; with a free choice in each of five classes of 64, each flow would have its own.
//
// A chain's instance of a class is the candidate that hashes highest with its number: so edges with the same candidates
// have the same chains, and an instance that comes or goes changes only those that it is on.
// Not thread-safe. Source: Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998.

#include "actors/policy/layer.hpp"
#include "actors/policy/random_source.hpp"

namespace glocal::policy {

class repertoire {
public:
  /// Each of 64 candidates is on 64 ± 8 of them, which the choice evens out.
  static constexpr std::uint32_t size = 4096;

  /// Whether these make more chains than it has.
  [[nodiscard]] static bool narrows(std::span<const layer> layers) noexcept;
  /// The candidates of some class may be others.
  void mark_stale() noexcept { is_stale_ = true; }
  /// Of `choices` random chains the one whose instances are least full in sum, as positions in the layers.
  /// REQUIRES: no layer is empty. Cost: O(choices × layers); once for a layer with other candidates, O(size ×
  /// candidates).
  [[nodiscard]] std::array<std::uint8_t, max_layers> least_loaded(std::span<const layer> layers, std::size_t choices,
                                                                  random_source& random);

private:
  struct column {
    /// Of the candidates that it was made for, in their order.
    std::vector<std::uint64_t> ids;
    std::array<std::uint8_t, size> positions{};

    void follow(const layer& candidates);
  };

  std::vector<column> columns_;
  bool is_stale_ = true;
};

} // namespace glocal::policy
