#pragma once
// Which bits of packets tell a group of rules apart best: the heart of the forest's builder.

#include "dataplane/classify/forest_builder.hpp"
#include "dataplane/classify/lookup_kernel.hpp"

namespace glocal::dataplane {

/// Greedy, on a sample of the group: each bit saves packets the most comparisons with rules that are still together.
/// `rules` is how many rules the sample stands for, `path` the bits that nodes above looked at. A shape without bits
/// when none separates any two rules. Cost: O(sample x width) steps of some 10 ns.
template <std::size_t Words>
[[nodiscard]] node_shape<Words> choose_bits(std::span<const indexed_bits<Words>> sample, std::size_t rules,
                                            std::uint32_t max_width, const forest_options& options,
                                            const std::array<std::uint64_t, indexed_bits<Words>::words>& path);

/// The same for a group of at most `max_small_group` rules, but bits that serve other groups come first: each kind of
/// node is a line that lookups read, and there are at most `max_shapes` (a million rules of an access list had more).
template <std::size_t Words>
[[nodiscard]] node_shape<Words>
choose_known_bits(std::span<const indexed_bits<Words>> rules, const forest_options& options,
                  const std::array<std::uint64_t, indexed_bits<Words>::words>& path, shape_table<Words>& shapes);
inline constexpr std::size_t max_small_group = 256;

inline const bool has_pext = __builtin_cpu_supports("bmi2") != 0;

/// PEXT where the processor has it. In place: by calls it was a twentieth of each change of rules.
[[nodiscard]] inline std::uint64_t extract(std::uint64_t value, std::uint64_t mask) noexcept {
  if (!has_pext) [[unlikely]]
    return extract_bits(value, mask);
  std::uint64_t out = 0;
  asm("pext %2, %1, %0" : "=r"(out) : "r"(value), "r"(mask));
  return out;
}

/// The bits of a packet or a rule that nodes of this shape look at, side by side.
template <std::size_t Words>
[[nodiscard]] std::uint64_t index_of(const node_shape<Words>& how, const std::uint64_t* bits) noexcept {
  std::uint64_t index = 0;
  for (std::size_t w = 0; w < how.words; ++w)
    if (how.mask[w] != 0)
      index |= extract(bits[w], how.mask[w]) << how.shift[w];
  return index;
}
/// Those of them that a rule leaves open.
template <std::size_t Words>
[[nodiscard]] std::uint64_t open_bits(const node_shape<Words>& how, const indexed_bits<Words>& rule) noexcept {
  return index_of(how, rule.care.data()) ^ ((1ULL << how.width) - 1);
}

} // namespace glocal::dataplane
