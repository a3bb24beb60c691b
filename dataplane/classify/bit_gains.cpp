#include "dataplane/classify/bit_gains.hpp"

#include <immintrin.h>

namespace glocal::dataplane {
namespace {

using gains_function = bit_gains (*)(const sampled_word&, const std::uint32_t*, std::span<const member_range>,
                                     const float*, float) noexcept;

/// Inlined into functions for several instruction sets. Not `target_clones`: what chooses among these runs before
/// ThreadSanitizer does, and crashes.
#define GLOCAL_FOR_ANY_SET inline __attribute__((always_inline))

GLOCAL_FOR_ANY_SET void add_rule(float* ones, float* zeros, float* separated, std::uint64_t one, std::uint64_t zero,
                                 float weight) noexcept {
  for (unsigned half = 0; half < 64; half += 32) {
    const auto in_one = static_cast<std::uint32_t>(one >> half), in_zero = static_cast<std::uint32_t>(zero >> half);
    if ((in_one | in_zero) == 0) // such as the destination of a set's members
      continue;
    for (std::uint32_t bit = 0; bit < 32; ++bit) {
      const auto is_one = static_cast<float>(static_cast<std::int32_t>(in_one >> bit & 1)),
                 is_zero = static_cast<float>(static_cast<std::int32_t>(in_zero >> bit & 1));
      separated[half + bit] += weight * (is_one * zeros[half + bit] + is_zero * ones[half + bit]);
      ones[half + bit] += is_one;
      zeros[half + bit] += is_zero;
    }
  }
}

GLOCAL_FOR_ANY_SET bit_gains add_rules(const sampled_word& word, const std::uint32_t* members,
                                       std::span<const member_range> groups, const float* weights,
                                       float open_penalty) noexcept {
  bit_gains out;
  for (const auto& group : groups) {
    alignas(64) std::array<float, 64> ones{}, zeros{}, separated{};
    float packets = 0;
    for (auto i = group.begin; i < group.end; ++i) {
      const auto rule = members[i];
      const auto value = word.value[rule * word.stride], care = word.care[rule * word.stride];
      add_rule(ones.data(), zeros.data(), separated.data(), value & care, ~value & care, weights[rule]);
      packets += weights[rule];
    }
    const auto size = static_cast<float>(group.end - group.begin), penalty = open_penalty * packets;
    for (std::size_t bit = 0; bit < 64; ++bit) {
      out.separated[bit] += separated[bit];
      out.score[bit] += separated[bit] - penalty * (size - ones[bit] - zeros[bit]);
    }
  }
  return out;
}

#undef GLOCAL_FOR_ANY_SET

bit_gains gains_by_loop(const sampled_word& word, const std::uint32_t* members, std::span<const member_range> groups,
                        const float* weights, float open_penalty) noexcept {
  return add_rules(word, members, groups, weights, open_penalty);
}

__attribute__((target("avx2"))) bit_gains gains_by_avx2(const sampled_word& word, const std::uint32_t* members,
                                                        std::span<const member_range> groups, const float* weights,
                                                        float open_penalty) noexcept {
  return add_rules(word, members, groups, weights, open_penalty);
}

/// All sums stay in registers: five times as fast.
__attribute__((target("avx512f"))) bit_gains gains_by_avx512(const sampled_word& word, const std::uint32_t* members,
                                                             std::span<const member_range> groups, const float* weights,
                                                             float open_penalty) noexcept {
  constexpr int parts = 4;
  __m512 all_separated[parts], all_scores[parts];
  for (int part = 0; part < parts; ++part)
    all_separated[part] = all_scores[part] = _mm512_setzero_ps();
  const auto unit = _mm512_set1_ps(1);
  for (const auto& group : groups) {
    __m512 ones[parts], zeros[parts], separated[parts];
    for (int part = 0; part < parts; ++part)
      ones[part] = zeros[part] = separated[part] = _mm512_setzero_ps();
    float packets = 0;
    for (auto i = group.begin; i < group.end; ++i) {
      const auto rule = members[i];
      const auto value = word.value[rule * word.stride], care = word.care[rule * word.stride];
      const auto one = value & care, zero = ~value & care;
      const auto weight = _mm512_set1_ps(weights[rule]);
      packets += weights[rule];
      for (int part = 0; part < parts; ++part) {
        const auto is_one = static_cast<__mmask16>(one >> (16 * part)),
                   is_zero = static_cast<__mmask16>(zero >> (16 * part));
        separated[part] = _mm512_mask3_fmadd_ps(zeros[part], weight, separated[part], is_one);
        separated[part] = _mm512_mask3_fmadd_ps(ones[part], weight, separated[part], is_zero);
        ones[part] = _mm512_mask_add_ps(ones[part], is_one, ones[part], unit);
        zeros[part] = _mm512_mask_add_ps(zeros[part], is_zero, zeros[part], unit);
      }
    }
    const auto size = _mm512_set1_ps(static_cast<float>(group.end - group.begin)),
               penalty = _mm512_set1_ps(open_penalty * packets);
    for (int part = 0; part < parts; ++part) {
      const auto open = _mm512_sub_ps(size, _mm512_add_ps(ones[part], zeros[part]));
      all_separated[part] = _mm512_add_ps(all_separated[part], separated[part]);
      all_scores[part] = _mm512_add_ps(all_scores[part], _mm512_fnmadd_ps(penalty, open, separated[part]));
    }
  }
  bit_gains out;
  for (int part = 0; part < parts; ++part) {
    _mm512_store_ps(out.separated.data() + 16 * part, all_separated[part]);
    _mm512_store_ps(out.score.data() + 16 * part, all_scores[part]);
  }
  return out;
}

} // namespace

bit_gains gains_of(const sampled_word& word, std::span<const std::uint32_t> members,
                   std::span<const member_range> groups, std::span<const float> weights, float open_penalty) noexcept {
  static const gains_function best = __builtin_cpu_supports("avx512f") ? gains_by_avx512
                                     : __builtin_cpu_supports("avx2")  ? gains_by_avx2
                                                                       : gains_by_loop;
  return best(word, members.data(), groups, weights.data(), open_penalty);
}

} // namespace glocal::dataplane
