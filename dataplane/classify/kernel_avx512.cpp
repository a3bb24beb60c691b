// The kernel for AVX-512 (compiled with -mavx512f -mavx512bw -mavx512vl -mbmi2): the two rules of a line of IPv4 are
// one vector, and so is one rule of IPv6.

#include "base/prefetch.hpp"
#include "dataplane/classify/leaf_marks.hpp"
#include "dataplane/classify/lookup_kernel.hpp"

#include <algorithm>
#include <utility>

#include <immintrin.h>

namespace glocal::dataplane {
namespace {

#include "dataplane/classify/lookup_kernel.ipp"

constexpr std::uint64_t class_mask = 0xffffULL << payload::class_shift,
                        info_bits = entry::info_mask << entry::info_shift;

__m512i pair(const void* first, const void* second) noexcept {
  const auto low = _mm512_castsi256_si512(_mm256_load_si256(static_cast<const __m256i*>(first)));
  return _mm512_inserti64x4(low, _mm256_load_si256(static_cast<const __m256i*>(second)), 1);
}

__m512i all(std::uint64_t bits) noexcept {
  return _mm512_set1_epi64(static_cast<long long>(bits));
}

/// Appends those of eight items. Not compressed to memory: that is microcode on Zen 4 and 5.
void append(work_list& list, __mmask8 which, __m512i items) noexcept {
  _mm512_storeu_si512(list.item + list.count, _mm512_maskz_compress_epi64(which, items));
  list.count += static_cast<unsigned>(std::popcount(unsigned{which}));
}

/// The words of a vector, by way of memory: to take them out of the register is twice as many operations.
struct eight_words {
  explicit eight_words(__m512i of) noexcept {
    _mm512_store_si512(word, of);
    asm("" : "+m"(word));
  }
  alignas(64) std::uint64_t word[8];
};

/// Asks for a line at each of eight offsets.
void prefetch_all(bool is_cached, const std::byte* arena, __m512i offsets) noexcept {
  const eight_words at{offsets};
#pragma GCC unroll 8
  for (const auto one : at.word)
    send_for(is_cached, arena + one);
}

/// match_two() for eight leaves of IPv4. Has copies of what it needs of the burst: they would be read again after each
/// store.
class eight_leaves {
public:
  explicit eight_leaves(const burst<4>& of) noexcept
      : arena_{of.arena}, templates_{of.templates}, keys_{reinterpret_cast<const std::byte*>(of.keys)},
        live_{all(1ULL << of.live_bit)} {}

  struct outcome {
    __m512i rank, second_payload;
    /// Where neither rule matches and there are more; `rest` is the item of these.
    __mmask8 has_more;
    __m512i rest;
  };

  [[gnu::always_inline]] outcome match(__m512i items) const noexcept {
    const auto offset = offset_of(items);
    // A single rule is compared with twice: what lies behind it is another line's.
    const eight_words first{offset},
        second{_mm512_mask_add_epi64(offset, has_more_than(items, 1), offset, all(sizeof(packed_v4)))},
        key{_mm512_srli_epi64(items, packet_shift) << 5};
    __m512i of[8];
#pragma GCC unroll 8
    for (std::size_t k = 0; k < 8; ++k)
      of[k] = difference(keys_ + key.word[k], arena_ + first.word[k], arena_ + second.word[k]);
    const auto low = fold(fold_words(of[0], of[1]), fold_words(of[2], of[3]));
    const auto high = fold(fold_words(of[4], of[5]), fold_words(of[6], of[7]));
    const auto differs_1 = _mm512_shuffle_i64x2(low.differs, high.differs, 0x88),
               differs_2 = _mm512_shuffle_i64x2(low.differs, high.differs, 0xdd);
    const auto rule_1 = _mm512_shuffle_i64x2(low.payloads, high.payloads, 0x88),
               rule_2 = _mm512_shuffle_i64x2(low.payloads, high.payloads, 0xdd);
    const auto hit_1 = _mm512_mask_test_epi64_mask(_mm512_testn_epi64_mask(differs_1, differs_1), rule_1, live_);
    const auto hit_2 = _mm512_mask_test_epi64_mask(_mm512_testn_epi64_mask(differs_2, differs_2), rule_2, live_);
    return {_mm512_mask_mov_epi64(_mm512_maskz_mov_epi64(hit_2, rule_2), hit_1, rule_1) & all(payload::rank_mask),
            rule_2, static_cast<__mmask8>(has_more_than(items, 2) & ~(hit_1 | hit_2)),
            items + all(2 - (2ULL << entry::info_shift))};
  }

  /// Asks for the next line of those leaves, and for the one behind where they have it.
  [[gnu::always_inline]] void ask_for_rest(bool is_cached, __mmask8 which, __m512i rest) const noexcept {
    prefetch_all(is_cached, arena_, _mm512_maskz_mov_epi64(which, offset_of(rest)));
    prefetch_all(is_cached, arena_, _mm512_maskz_add_epi64(which & has_more_than(rest, 2), offset_of(rest), all(64)));
  }

private:
  struct folded {
    __m512i differs, payloads;
  };

  static __m512i offset_of(__m512i items) noexcept { return _mm512_mul_epu32(items, all(sizeof(packed_v4))); }
  static __mmask8 has_more_than(__m512i items, std::uint64_t rules) noexcept {
    return _mm512_cmpgt_epu64_mask(items & all(info_bits), all(rules << entry::info_shift));
  }

  /// For each rule three words that are 0 where it matches (see isa::lanes), and its payload, since a packet has none.
  __m512i difference(const std::byte* key, const std::byte* first, const std::byte* second) const noexcept {
    const auto packet = _mm512_broadcast_i64x4(_mm256_load_si256(reinterpret_cast<const __m256i*>(key)));
    const auto mask = pair(templates_ + payload::template_of(load_payload<4>(first)),
                           templates_ + payload::template_of(load_payload<4>(second)));
    const auto rules = pair(first, second);
    return _mm512_mask_max_epu16(rules, 0x0f00'0f00, rules, packet) ^ (packet & mask);
  }
  /// Of two leaves. Each half is about one rule of both: in `differs` the words to be joined, in `payloads` at its end.
  static folded fold_words(__m512i one, __m512i two) noexcept {
    const auto even = _mm512_unpacklo_epi64(one, two), odd = _mm512_unpackhi_epi64(one, two);
    return {_mm512_mask_or_epi64(even, 0x33, even, odd), odd};
  }
  /// Of four leaves, a quarter each for: the first rules of two, their second rules, and the same of the other two.
  static folded fold(const folded& one, const folded& two) noexcept {
    return {_mm512_shuffle_i64x2(one.differs, two.differs, 0x88) | _mm512_shuffle_i64x2(one.differs, two.differs, 0xdd),
            _mm512_shuffle_i64x2(one.payloads, two.payloads, 0xdd)};
  }

  const std::byte* arena_;
  const packed_v4* templates_;
  const std::byte* keys_;
  __m512i live_;
};

/// settle() of eight, one by one: the same packet may be there twice. Ties, which are rare, are looked for without a
/// branch for each, and then all eight are done again (acl1 grown to 100,000 rules: 58 to 65 M lookups/s).
template <bool Exact>
void settle_eight(burst<4>& of, const eight_words& packets, const eight_words& ranks) noexcept {
  std::uint64_t before[8], ties = 0;
#pragma GCC unroll 8
  for (std::size_t k = 0; k < 8; ++k) {
    const auto old = before[k] = of.best[packets.word[k]];
    of.best[packets.word[k]] = std::max(ranks.word[k], old);
    if constexpr (!Exact)
      ties |= static_cast<std::uint64_t>((ranks.word[k] ^ old) >> payload::class_shift == 0) & (ranks.word[k] != 0);
  }
  if (Exact || ties == 0) [[likely]]
    return;
  for (std::size_t k = 8; k-- > 0;)
    of.best[packets.word[k]] = before[k];
  for (std::size_t k = 0; k < 8; ++k)
    (void)of.settle<false>(packets.word[k], ranks.word[k]);
}

/// As compare_one_by_one().
template <bool Exact>
void compare_by_eights(burst<4>& of, work_list& leaves) noexcept {
  const eight_leaves rules{of};
  const auto count = std::exchange(leaves.count, 0);
  _mm512_storeu_si512(leaves.item + count, _mm512_setzero_si512());
  for (std::size_t i = 0; i < count; i += 8) {
    const auto items = _mm512_loadu_si512(leaves.item + i);
    const eight_words packets{_mm512_srli_epi64(items, packet_shift)};
    const auto found = rules.match(items);
    settle_eight<Exact>(of, packets, eight_words{found.rank});
    if (found.has_more == 0)
      continue;
    // Those behind rank lower than the second: when that can't win, nothing behind can.
    const auto best = _mm512_i64gather_epi64(_mm512_srli_epi64(items, packet_shift), of.best, 8) & all(class_mask);
    const auto goes_on = _mm512_mask_cmpge_epu64_mask(found.has_more, found.second_payload, best);
    append(leaves, goes_on, found.rest);
    rules.ask_for_rest(of.forest.is_cached, goes_on, found.rest);
  }
}

/// As stream_one_by_one(). To ask for each line whether the forest is cached took a tenth of the time where it is.
template <bool IsCached, class Ask>
[[gnu::noinline]] void stream_by_eights(burst<4>& of, const Ask& asks, work_list& entries,
                                        pending_places& to) noexcept {
  constexpr std::size_t ahead = IsCached ? 24 : 64; // 32 takes 4 % longer among a million rules
  const auto ask = asks;                            // a copy stays in registers
  const auto packets = of.packets;
  const auto* arena = of.arena;
  const eight_leaves rules{of};
  alignas(64) std::uint64_t words[max_classify_burst];
  _mm512_storeu_si512(entries.item + packets, all(0));
  const auto ask_eight = [&](std::size_t from) {
    if (from + 8 <= packets) {
#pragma GCC unroll 8
      for (std::size_t k = 0; k < 8; ++k)
        entries.item[from + k] = ask(IsCached, from + k);
    } else {
      for (; from < packets; ++from)
        entries.item[from] = ask(IsCached, from);
    }
  };
  // No gather: it is microcode. Only a leaf's first line: among a million rules each costs 10 ns, read or not.
  const auto follow_eight = [&](std::size_t from) {
#pragma GCC unroll 8
    for (std::size_t k = 0; k < 8; ++k) {
      const auto word = entry::load(reinterpret_cast<const std::uint64_t*>(arena) + (entries.item[from + k] >> 8));
      words[from + k] = word;
      send_for(IsCached, arena + std::uint64_t{entry::base(word)} * sizeof(packed_v4));
    }
  };
  // Each packet has a leaf: one without rules where its entry leads elsewhere.
  const auto compare_eight = [&](std::size_t from) {
    const auto word = _mm512_load_si512(words + from);
    const auto packet = _mm512_loadu_si512(entries.item + from) & all(0xff);
    const auto item = (word & all(entry::place_mask)) | packet << packet_shift;
    append(to.nodes, _mm512_test_epi64_mask(word, all(entry::is_node)), item);
    append(to.marked, _mm512_test_epi64_mask(word, all(entry::is_marked)), item);
    const auto found = rules.match(_mm512_maskz_mov_epi64(_mm512_testn_epi64_mask(word, all(entry::kind_mask)), item));
    _mm512_storeu_si512(of.best + from, found.rank);
    append(to.leaves, found.has_more, found.rest);
    if constexpr (!IsCached)
      rules.ask_for_rest(IsCached, found.has_more, found.rest);
  };
  for (std::size_t i = 0; i < packets + 2 * ahead; i += 8) {
    if (i < packets)
      ask_eight(i);
    if (i >= ahead && i - ahead < packets)
      follow_eight(i - ahead);
    if (i >= 2 * ahead)
      compare_eight(i - 2 * ahead);
  }
}

struct isa {
  template <std::size_t Words, class Ask>
  static void stream(burst<Words>& of, const Ask& ask, work_list& entries, pending_places& to) noexcept {
    if constexpr (Words == 4)
      of.forest.is_cached ? stream_by_eights<true>(of, ask, entries, to)
                          : stream_by_eights<false>(of, ask, entries, to);
    else
      stream_one_by_one<Words, isa>(of, ask, entries, to);
  }

  static std::uint64_t extract(std::uint64_t value, std::uint64_t mask) noexcept { return _pext_u64(value, mask); }

  /// A bit for each lane that matches; the comparison is that of kernel_avx2.cpp.
  static __mmask32 lanes(__m512i rule, __m512i ports, __m512i packet, __m512i mask) noexcept {
    return _mm512_cmpeq_epi16_mask(_mm512_max_epu16(rule, ports), _mm512_and_si512(packet, mask));
  }

  /// steps_one_by_one::choose(), eight packets at a time.
  template <std::size_t Words>
  static void choose(const burst<Words>& of, std::uint64_t rank, work_list& out) noexcept {
    const auto most = all(((rank + 1) << payload::class_shift) - 1);
    auto packet = _mm512_set_epi64(7, 6, 5, 4, 3, 2, 1, 0);
    for (std::size_t i = 0; i < of.packets; i += 8) {
      const auto there = static_cast<__mmask8>(0xff >> (8 - std::min<std::size_t>(of.packets - i, 8)));
      append(out, _mm512_mask_cmple_epu64_mask(there, _mm512_loadu_si512(of.best + i), most), packet);
      packet = _mm512_add_epi64(packet, all(8));
    }
  }

  /// follow_one_by_one(), eight entries at a time.
  template <std::size_t Words>
  static void follow(const burst<Words>& of, work_list& entries, pending_places& to) noexcept {
    const auto zero = _mm512_setzero_si512();
    _mm512_storeu_si512(entries.item + entries.count, zero);
    for (std::size_t i = 0; i < entries.count; i += 8) {
      const auto item = _mm512_loadu_si512(entries.item + i);
      const auto packet = _mm512_and_si512(item, all(0xff));
      const auto word = _mm512_i64gather_epi64(_mm512_srli_epi64(item, 8), of.arena, 8);
      const auto found = _mm512_i64gather_epi64(packet, of.best, 8);
      const auto alive = _mm512_cmpge_epu64_mask(word, _mm512_and_si512(found, all(class_mask)));
      const auto is_node = _mm512_mask_test_epi64_mask(alive, word, all(entry::is_node));
      const auto is_marked = _mm512_mask_test_epi64_mask(alive, word, all(entry::is_marked));
      const auto is_leaf = _mm512_mask_test_epi64_mask(_mm512_mask_testn_epi64_mask(alive, word, all(entry::kind_mask)),
                                                       word, all(info_bits));
      const auto place =
          _mm512_or_si512(_mm512_and_si512(word, all(entry::place_mask)), _mm512_slli_epi64(packet, packet_shift));
      append(to.leaves, is_leaf, place);
      append(to.nodes, is_node, place);
      append(to.marked, is_marked, place);
      const auto slot = _mm512_maskz_and_epi64(is_leaf | is_marked, word, all(0xffff'ffff));
      const auto line = _mm512_slli_epi64(slot, Words == 4 ? 5 : 6);
      prefetch_all(of.forest.is_cached, of.arena, line);
      if (!of.asks_for_second_line())
        continue;
      const auto has_second = _mm512_mask_cmpgt_epu64_mask(is_leaf, _mm512_and_si512(word, all(info_bits)),
                                                           all(rules_of_line<Words> << entry::info_shift));
      prefetch_all(of.forest.is_cached, of.arena, _mm512_mask_add_epi64(line, has_second, line, all(64)));
    }
  }

  template <std::size_t Words, bool Exact>
  static void compare(burst<Words>& of, work_list& leaves) noexcept {
    if constexpr (Words == 4)
      compare_by_eights<Exact>(of, leaves);
    else
      compare_one_by_one<Words, isa, Exact>(of, leaves);
  }

  template <std::size_t Words>
  struct key {
    explicit key(const packed_words<Words>& of) noexcept {
      if constexpr (Words == 4) {
        packet = _mm512_broadcast_i64x4(_mm256_load_si256(reinterpret_cast<const __m256i*>(&of)));
        ports = _mm512_maskz_mov_epi64(0x44, packet);
      } else {
        packet = _mm512_load_si512(&of);
        ports = _mm512_maskz_mov_epi64(0x20, packet);
      }
    }

    unsigned matches(const std::byte* first, const packed_words<Words>* first_mask, const std::byte* second,
                     const packed_words<Words>* second_mask) const noexcept {
      if constexpr (Words == 4) {
        constexpr std::uint32_t fields = 0x0fff;
        const auto equal = lanes(pair(first, second), ports, packet, pair(first_mask, second_mask));
        return static_cast<unsigned>((equal & fields) == fields) |
               static_cast<unsigned>((equal >> 16 & fields) == fields) << 1;
      } else {
        constexpr std::uint32_t fields = 0x0fff'ffff;
        const auto one = lanes(_mm512_load_si512(first), ports, packet, _mm512_load_si512(first_mask));
        const auto two = lanes(_mm512_load_si512(second), ports, packet, _mm512_load_si512(second_mask));
        return static_cast<unsigned>((one & fields) == fields) | static_cast<unsigned>((two & fields) == fields) << 1;
      }
    }

    unsigned matches(const std::byte* slot, const packed_words<Words>* mask) const noexcept {
      return matches(slot, mask, slot, mask) & 1;
    }

    __m512i packet, ports;
  };
};

} // namespace

const lookup_kernel kernels::avx512{"avx512", lookup_burst<4, isa>, lookup_burst<8, isa>};

} // namespace glocal::dataplane
