// The kernel for AVX2 (compiled with -mavx2 -mbmi2): one rule of IPv4 is one vector. Once with PEXT, once without for
// processors that have it in microcode only (AMD before Zen 3: some 250 cycles).

#include "base/prefetch.hpp"
#include "dataplane/classify/leaf_marks.hpp"
#include "dataplane/classify/lookup_kernel.hpp"

#include <algorithm>
#include <utility>

#include <immintrin.h>

namespace glocal::dataplane {
namespace {

#include "dataplane/classify/lookup_kernel.ipp"

// The steps of IPv4, four leaves at a time: one by one, a lookup among 1,000 rules took 14 ns instead of 8.

__m256i load(const void* at) noexcept {
  return _mm256_load_si256(static_cast<const __m256i*>(at));
}
__m256i load_four(const std::uint64_t* at) noexcept {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at));
}
void store_four(std::uint64_t* at, __m256i words) noexcept {
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(at), words);
}
__m256i all(std::uint64_t bits) noexcept {
  return _mm256_set1_epi64x(static_cast<long long>(bits));
}
// All ones in the words for which it holds.
__m256i is_above(__m256i left, __m256i right) noexcept {
  return _mm256_cmpgt_epi64(left, right);
}
__m256i is_zero(__m256i words) noexcept {
  return _mm256_cmpeq_epi64(words, all(0));
}

// Of four items: where the leaves are in the arena, and how many rules they have.
__m256i offset_of(__m256i items) noexcept {
  return _mm256_mul_epu32(items, all(sizeof(packed_v4)));
}
__m256i rules_of(__m256i items) noexcept {
  return _mm256_srli_epi64(items, entry::info_shift) & all(entry::info_mask);
}

/// The words of a vector, by way of memory: to take them out of the register is twice as many operations.
struct four_words {
  explicit four_words(__m256i of) noexcept {
    store_four(word, of);
    asm("" : "+m"(word));
  }
  alignas(32) std::uint64_t word[4];
};

/// For each choice of four words, the permutation of their halves that has the chosen ones in front.
alignas(32) constexpr auto to_front = [] {
  std::array<std::array<std::uint32_t, 8>, 16> out{};
  for (std::uint32_t chosen = 0; chosen < out.size(); ++chosen)
    for (std::uint32_t half = 0, to = 0; half < 8; ++half)
      if ((chosen >> half / 2 & 1) != 0)
        out[chosen][to++] = half;
  return out;
}();

/// Appends the items whose word in `which` has its highest bit set. Writes four.
void append(std::uint64_t*& end, __m256i which, __m256i items) noexcept {
  const auto chosen = static_cast<unsigned>(_mm256_movemask_pd(_mm256_castsi256_pd(which)));
  store_four(end, _mm256_permutevar8x32_epi32(items, load(&to_front[chosen])));
  end += std::popcount(chosen);
}

/// match_two() for four leaves. Has copies of what it needs of the burst: they would be read again after each store.
class four_leaves {
public:
  four_leaves(const burst<4>& of, bool is_cached) noexcept
      : arena_{of.arena}, templates_{of.templates}, keys_{reinterpret_cast<const std::byte*>(of.keys)},
        live_{all(1ULL << of.live_bit)}, is_cached_{is_cached} {}

  struct outcome {
    __m256i rank, second_payload;
    /// All ones where neither rule matches and there are more; `rest` is the item of these.
    __m256i has_more, rest;
  };

  [[gnu::always_inline]] outcome match(__m256i items) const noexcept {
    const auto left = rules_of(items);
    const auto offset = offset_of(items);
    // A single rule is compared with twice: what lies behind it is another line's.
    const four_words first{offset}, second{offset + (is_above(left, all(1)) & all(sizeof(packed_v4)))},
        key{_mm256_srli_epi64(items, packet_shift) << 5};
    __m256i of_first[4], of_second[4];
#pragma GCC unroll 4
    for (std::size_t i = 0; i < 4; ++i) {
      const auto packet = load(keys_ + key.word[i]);
      of_first[i] = difference(packet, arena_ + first.word[i]);
      of_second[i] = difference(packet, arena_ + second.word[i]);
    }
    const auto one = judge(of_first), two = judge(of_second);
    return {_mm256_blendv_epi8(two.payload & two.hit, one.payload, one.hit) & all(payload::rank_mask), two.payload,
            ~(one.hit | two.hit) & is_above(left, all(2)), items + all(2 - (2ULL << entry::info_shift))};
  }

  /// Asks for a line of each of four leaves; of an item of 0 for one that is in the cache. Among a million rules each
  /// line costs 10 ns, read or not: so a second one only of leaves whose first has been in vain.
  [[gnu::always_inline]] void ask_for(__m256i items, std::size_t line) const noexcept {
    const four_words offsets{offset_of(items)};
#pragma GCC unroll 4
    for (const auto offset : offsets.word)
      send_for(is_cached_, arena_ + offset + 64 * line);
  }
  [[gnu::always_inline]] void ask_for_rest(__m256i items) const noexcept {
    ask_for(items, 0);
    ask_for(items & is_above(rules_of(items), all(2)), 1);
  }

private:
  struct verdict {
    __m256i hit, payload;
  };

  /// Three words that are 0 where the rule matches (see isa::lanes), and its payload, since a packet has none.
  __m256i difference(__m256i packet, const std::byte* slot) const noexcept {
    const auto ports = _mm256_blend_epi32(_mm256_setzero_si256(), packet, 0x30);
    const auto mask = load(templates_ + payload::template_of(load_payload<4>(slot)));
    return _mm256_max_epu16(ports, load(slot)) ^ (packet & mask);
  }
  [[gnu::always_inline]] verdict judge(const __m256i (&of)[4]) const noexcept {
    const auto odd_01 = _mm256_unpackhi_epi64(of[0], of[1]), odd_23 = _mm256_unpackhi_epi64(of[2], of[3]);
    const auto even_01 = _mm256_unpacklo_epi64(of[0], of[1]), even_23 = _mm256_unpacklo_epi64(of[2], of[3]);
    const auto differs = _mm256_inserti128_si256(even_01 | odd_01, _mm256_castsi256_si128(even_23 | odd_23), 1) |
                         _mm256_permute2x128_si256(even_01, even_23, 0x31);
    const auto payloads = _mm256_permute2x128_si256(odd_01, odd_23, 0x31);
    return {is_zero(differs | (~payloads & live_)), payloads};
  }

  const std::byte* arena_;
  const packed_v4* templates_;
  const std::byte* keys_;
  __m256i live_;
  bool is_cached_;
};

/// As compare_one_by_one().
template <bool Exact>
void compare_by_fours(burst<4>& of, work_list& leaves) noexcept {
  const four_leaves rules{of, of.forest.is_cached};
  const auto count = leaves.count;
  store_four(leaves.item + count, all(0));
  auto* remaining = leaves.item;
  for (std::size_t i = 0; i < count; i += 4) {
    const auto found = rules.match(load_four(leaves.item + i));
    const four_words rank{found.rank};
    const auto settle = [&](std::size_t k) { // one by one: a packet may be there twice
      return static_cast<long long>(of.settle<Exact>(leaves.item[i + k] >> packet_shift, rank.word[k]));
    };
    const __m256i best{settle(0), settle(1), settle(2), settle(3)};
    const auto goes_on = found.has_more & ~is_above(_mm256_srli_epi64(best, payload::class_shift),
                                                    _mm256_srli_epi64(found.second_payload, payload::class_shift));
    append(remaining, goes_on, found.rest);
    rules.ask_for_rest(goes_on & found.rest);
  }
  leaves.count = static_cast<std::size_t>(remaining - leaves.item);
}

/// As stream_one_by_one().
template <bool IsCached, class Ask>
[[gnu::noinline]] void stream_by_fours(burst<4>& of, const Ask& asks, work_list& entries, pending_places& to) noexcept {
  constexpr std::size_t ahead = 32; // 8: 7 % slower among 100,000 rules; 64: a tenth among a million
  const auto ask = asks;            // a copy stays in registers
  const auto packets = of.packets;
  const auto* arena = of.arena;
#pragma GCC unroll 2
  for (std::size_t i = 0; i < packets; ++i)
    entries.item[i] = ask(IsCached, i);
  store_four(entries.item + packets, all(0));

  const four_leaves rules{of, IsCached};
  auto *nodes = to.nodes.item, *marked = to.marked.item, *remaining = to.leaves.item;
  // Each packet has a leaf: one without rules where its entry leads elsewhere.
  const auto follow = [&](std::size_t i) {
    const auto read = [&](std::size_t k) {
      return static_cast<long long>(
          entry::load(reinterpret_cast<const std::uint64_t*>(arena) + (entries.item[i + k] >> 8)));
    };
    const __m256i word{read(0), read(1), read(2), read(3)};
    const auto item = (word & all(entry::place_mask)) | (load_four(entries.item + i) & all(0xff)) << packet_shift;
    append(nodes, _mm256_slli_epi64(word, std::countl_zero(entry::is_node)), item);
    append(marked, _mm256_slli_epi64(word, std::countl_zero(entry::is_marked)), item);
    const auto leaf = item & is_zero(word & all(entry::kind_mask));
    store_four(to.leaves.item + i, leaf);
    rules.ask_for(word & is_zero(word & all(entry::is_node)), 0);
  };
  for (std::size_t i = 0; i < packets + ahead; i += 4) {
    if (i < packets)
      follow(i);
    if (i < ahead)
      continue;
    const auto found = rules.match(load_four(to.leaves.item + i - ahead));
    store_four(of.best + i - ahead, found.rank);
    append(remaining, found.has_more, found.rest);
    rules.ask_for_rest(found.has_more & found.rest);
  }
  to.nodes.count = static_cast<std::size_t>(nodes - to.nodes.item);
  to.marked.count = static_cast<std::size_t>(marked - to.marked.item);
  to.leaves.count = static_cast<std::size_t>(remaining - to.leaves.item);
}

template <bool FastPext>
struct isa : steps_one_by_one<isa<FastPext>> {
  template <std::size_t Words, class Ask>
  static void stream(burst<Words>& of, const Ask& ask, work_list& entries, pending_places& to) noexcept {
    if constexpr (Words == 4)
      of.forest.is_cached ? stream_by_fours<true>(of, ask, entries, to) : stream_by_fours<false>(of, ask, entries, to);
    else
      stream_one_by_one<Words, isa>(of, ask, entries, to);
  }
  template <std::size_t Words, bool Exact>
  static void compare(burst<Words>& of, work_list& leaves) noexcept {
    if constexpr (Words == 4)
      compare_by_fours<Exact>(of, leaves);
    else
      compare_one_by_one<Words, isa, Exact>(of, leaves);
  }

  static std::uint64_t extract(std::uint64_t value, std::uint64_t mask) noexcept {
    if constexpr (FastPext)
      return _pext_u64(value, mask);
    else
      return extract_bits(value, mask);
  }

  /// A lane matches when (packet & mask) == rule; one of the ports word when packet >= rule, which is
  /// max(packet, rule) == packet. With the packet's ports alone in `ports`, max(rule, ports) == (packet & mask) says
  /// both.
  static __m256i lanes(__m256i rule, __m256i ports, __m256i packet, __m256i mask) noexcept {
    return _mm256_cmpeq_epi16(_mm256_max_epu16(rule, ports), _mm256_and_si256(packet, mask));
  }

  template <std::size_t Words>
  struct key {
    explicit key(const packed_words<Words>& packet) noexcept : low{load(&packet)} {
      if constexpr (Words == 4)
        ports = _mm256_blend_epi32(_mm256_setzero_si256(), low, 0x30);
      else {
        high = load(&packet.word[4]);
        ports = _mm256_blend_epi32(_mm256_setzero_si256(), high, 0x0c);
      }
    }

    unsigned matches(const std::byte* first, const packed_words<Words>* first_mask, const std::byte* second,
                     const packed_words<Words>* second_mask) const noexcept {
      return matches(first, first_mask) | matches(second, second_mask) << 1;
    }
    unsigned matches(const std::byte* slot, const packed_words<Words>* mask) const noexcept {
      if constexpr (Words == 4)
        return all_but_payload(lanes(load(slot), ports, low, load(mask)));
      else {
        const auto equal = _mm256_cmpeq_epi16(load(slot), _mm256_and_si256(low, load(mask)));
        return all_but_payload(
            _mm256_and_si256(equal_or_payload(equal), lanes(load(slot + 32), ports, high, load(&mask->word[4]))));
      }
    }

    /// 1 when all lanes but the payload's are all ones: the carry of adding 1, for a comparison may become a branch.
    static unsigned all_but_payload(__m256i equal) noexcept {
      const auto bytes = static_cast<std::uint32_t>(_mm256_movemask_epi8(equal)) | 0xff00'0000u;
      return static_cast<unsigned>((std::uint64_t{bytes} + 1) >> 32);
    }
    /// 0 in some lane of the low three words when any of the four words' lanes differ.
    static __m256i equal_or_payload(__m256i equal) noexcept {
      return _mm256_and_si256(equal, _mm256_permute4x64_epi64(equal, 0x03));
    }

    __m256i low, high = _mm256_setzero_si256(), ports;
  };
};

} // namespace

const lookup_kernel kernels::avx2{"avx2", lookup_burst<4, isa<true>>, lookup_burst<8, isa<true>>};
const lookup_kernel kernels::avx2_without_pext{"avx2-without-pext", lookup_burst<4, isa<false>>,
                                               lookup_burst<8, isa<false>>};

} // namespace glocal::dataplane
