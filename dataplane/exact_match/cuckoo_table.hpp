#pragma once
// From key to index: a cuckoo hash table of two candidate buckets of two keys each, the keys in the buckets.
//
// A bucket of IPv4 keys is one cache line: a hit in its first bucket reads one line, and so does a miss unless a key of
// that bucket had to go to its second one (the bucket counts those). IPv6 keys have two lines a bucket, the second read
// only when the first does not match. Inserting displaces keys along the shortest way to a vacancy, at most
// `max_displacements` deep, and is refused when there is none: at the load capacity implies that takes more than
// chance.
//
// Invariants: a key is in one of its two buckets, at most once between two calls; the header of a bucket counts the
// keys whose first bucket it is and that are in their second. Threading: one writer; any number of readers without
// locks. A bucket's header carries a version that is odd while the bucket changes; a reader that sees it change looks
// again. A key on its way between its buckets stands in both for a moment, and is never in none. All accesses are
// atomic words, so ThreadSanitizer can check it, but for what the writer reads of its own. Sources: Pagh and Rodler,
// "Cuckoo Hashing"; Dietzfelbinger and Weidling 2007 (two choices, buckets of two: threshold 0.897); Fan et al.,
// "MemC3", NSDI 2013 (versions and breadth-first displacement).

#include "base/bytes.hpp"
#include "base/prefetch.hpp"
#include "dataplane/classify/huge_memory.hpp"
#include "dataplane/exact_match/match_key.hpp"

#include <atomic>
#include <cstddef>

#include <smmintrin.h>

namespace glocal::dataplane {

/// A bucket of `count`, by the lower half of a hash.
struct bucket_choice {
  std::uint32_t count = 0;

  [[nodiscard]] std::uint32_t operator()(std::uint64_t hash) const noexcept {
    return static_cast<std::uint32_t>((hash & 0xffff'ffffu) * count >> 32);
  }
};

template <std::size_t Words>
class cuckoo_table {
public:
  /// What stands beside a key: an index of the caller's and 16 bits more.
  struct content {
    std::uint32_t value = 0;
    std::uint16_t note = 0;

    bool operator==(const content&) const = default;
  };
  /// Longest chain of keys moved by one insert: 2 * 2^6 buckets are looked at before.
  static constexpr unsigned max_displacements = 6;

  cuckoo_table() = default;

  /// Room for `capacity` keys at a load of at most 0.7; false when there is no memory for it. Once.
  [[nodiscard]] bool reserve(std::size_t capacity) noexcept;
  /// Takes the memory for all of it now, not when a key first stands there.
  void populate() noexcept;

  /// Tells from a key's hash the bucket that find() reads first, and its line. The same from reserve() on.
  [[nodiscard]] bucket_choice first_of() const noexcept { return {bucket_count_}; }
  [[nodiscard]] const void* line_of(std::uint32_t first) const noexcept { return &buckets_[first]; }

  /// False if the key is not there. Any thread.
  [[nodiscard]] bool find(const key_words<Words>& key, std::uint64_t hash, content& out) const noexcept;

  // --- The writer's.
  /// find() in two steps, for bursts: whether the key is in its first bucket, which is on the line, and if not, whether
  /// it is in its second one, whose line can be sent for meanwhile. What `out` becomes is of no meaning where it is
  /// not.
  [[nodiscard]] static bool look_first(const void* line, const std::uint64_t* key, content& out) noexcept
    requires(Words == 3)
  {
    return compare_both(*static_cast<const bucket*>(line), key, out);
  }
  [[nodiscard]] static bool look_first(const void* line, const key_words<Words>& key, content& out) noexcept
    requires(Words != 3)
  {
    return look_in(*static_cast<const bucket*>(line), key, out);
  }
  /// Sends for all of a bucket: one of IPv6 keys has two lines.
  void prefetch(std::uint32_t number) const noexcept {
    for (std::size_t at = 0; at < sizeof(bucket); at += alignof(bucket))
      prefetch_far(reinterpret_cast<const std::byte*>(&buckets_[number]) + at);
  }
  /// Whether it is in the first slot on the line, as most keys of a nearly empty table are. By branches:
  /// `out` does not wait for the comparison.
  [[nodiscard]] static bool look_in_front(const void* line, const key_words<Words>& key, content& out) noexcept
    requires(Words == 3)
  {
    const auto* bytes = static_cast<const std::byte*>(line);
    const auto stored = [&](std::size_t i) {
      return load_native<std::uint64_t>(bytes + offsetof(bucket, keys) + bucket::place_of(0, i) * sizeof(word));
    };
    out = content_at(bytes, 0);
    return stored(0) == key[0] && stored(1) == key[1] && (stored(2) & ~key_word::note_mask) == key[2];
  }
  /// Only if the key may be there, or would go there. Reads the first one.
  void prefetch_second(std::uint64_t hash) const noexcept {
    const auto at = locate(hash);
    const auto& first = buckets_[at.first];
    const auto elsewhere = first.header.load(std::memory_order_relaxed) / one_elsewhere;
    const auto last_key = first.key(slots_per_bucket - 1, Words - 1).load(std::memory_order_relaxed);
    prefetch((elsewhere | last_key) != 0 ? at.second : at.first);
  }
  [[nodiscard]] bool look_second(const std::uint64_t* key, std::uint64_t hash, content& out) const noexcept
    requires(Words == 3);
  /// False, and no change, when there is no way to a vacancy. REQUIRES: the key is not there.
  [[nodiscard]] bool insert(const std::uint64_t* key, std::uint64_t hash, content with,
                            const hash_secret& secret) noexcept;
  /// False if the key was not there.
  bool erase(const key_words<Words>& key, std::uint64_t hash) noexcept;

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] std::size_t slots() const noexcept { return std::size_t{bucket_count_} * slots_per_bucket; }
  /// Keys moved by inserts since the start.
  [[nodiscard]] std::uint64_t displaced() const noexcept { return displaced_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return memory_.size(); }

private:
  static constexpr std::size_t slots_per_bucket = 2;
  static constexpr std::uint32_t odd = 1;
  /// In the header, above the version.
  static constexpr std::uint64_t one_elsewhere = std::uint64_t{1} << 32;

  using word = std::atomic<std::uint64_t>;
  struct alignas(64) bucket {
    /// Version 32 | keys in their second bucket 32, from the low end.
    word header{0};
    /// Values of both slots, 32 bits each.
    word values{0};
    word keys[slots_per_bucket * Words]{};

    /// Word `i` of the key in `slot`. IPv4 keys stand side by side, word by word, so that look_first() compares both at
    /// once; IPv6 keys one after the other, so that the first has a line of its own.
    [[nodiscard]] word& key(std::size_t slot, std::size_t i) noexcept { return keys[place_of(slot, i)]; }
    [[nodiscard]] const word& key(std::size_t slot, std::size_t i) const noexcept { return keys[place_of(slot, i)]; }
    static constexpr std::size_t place_of(std::size_t slot, std::size_t i) noexcept {
      return Words == 3 ? i * slots_per_bucket + slot : slot * Words + i;
    }
  };
  static_assert(sizeof(bucket) == (Words == 3 ? 64 : 128));

  /// Buckets a key may stand in.
  struct position {
    std::uint32_t first = 0, second = 0;
  };
  struct slot {
    std::uint32_t bucket = 0, index = 0;
  };
  /// A bucket on a way to a vacancy: the key of `from` would move here.
  struct step {
    std::uint32_t bucket = 0;
    slot from;
    std::int32_t before = -1;
  };

  [[nodiscard]] position locate(std::uint64_t hash) const noexcept {
    position out{first_of()(hash), first_of()(hash >> 32)};
    if (out.second == out.first)
      out.second = out.first + 1 == bucket_count_ ? 0 : out.first + 1;
    return out;
  }

  static bool matches(const bucket& in, std::size_t slot, const key_words<Words>& key, std::uint64_t& last) noexcept {
    last = in.key(slot, Words - 1).load(std::memory_order_acquire);
    auto difference = (last & ~key_word::note_mask) ^ key[Words - 1];
    for (std::size_t i = 0; i + 1 < Words; ++i)
      difference |= in.key(slot, i).load(std::memory_order_acquire) ^ key[i];
    return difference == 0;
  }
  /// Which of two slots a key has is a matter of chance, which no branch predictor knows: both are compared.
  static bool look_in(const bucket& in, const key_words<Words>& key, content& out) noexcept {
    static_assert(slots_per_bucket == 2);
    std::uint64_t first = 0, second = 0;
    const bool is_first = matches(in, 0, key, first), is_second = matches(in, 1, key, second);
    const auto values = in.values.load(std::memory_order_acquire);
    out.value = static_cast<std::uint32_t>(values >> (32 * static_cast<unsigned>(is_second)));
    out.note = static_cast<std::uint16_t>((is_second ? second : first) >> key_word::note_shift);
    return is_first | is_second;
  }
  static bool compare_both(const bucket& in, const std::uint64_t* key, content& out) noexcept;
  /// The writer's. @param bytes of a bucket.
  static content content_at(const std::byte* bytes, std::size_t slot) noexcept {
    const auto* last_word = bytes + offsetof(bucket, keys) + bucket::place_of(slot, Words - 1) * sizeof(word);
    return {load_native<std::uint32_t>(bytes + offsetof(bucket, values) + slot * sizeof(content::value)),
            load_native<std::uint16_t>(last_word + key_word::note_shift / 8)};
  }
  static std::uint32_t vacant_in(const bucket& in) noexcept {
    std::uint32_t i = 0;
    while (i < slots_per_bucket && in.key(i, Words - 1).load(std::memory_order_relaxed) != 0)
      ++i;
    return i;
  }

  [[nodiscard]] key_words<Words> key_at(slot at) const noexcept {
    key_words<Words> out;
    for (std::size_t i = 0; i < Words; ++i)
      out[i] = buckets_[at.bucket].key(at.index, i).load(std::memory_order_relaxed);
    return out;
  }
  [[nodiscard]] std::uint32_t value_at(slot at) const noexcept {
    return static_cast<std::uint32_t>(buckets_[at.bucket].values.load(std::memory_order_relaxed) >> (32 * at.index));
  }
  /// Changes a bucket under an odd version; `elsewhere` is added to its count.
  template <class Change>
  static void change(bucket& in, std::int64_t elsewhere, Change&& how) noexcept;
  void write(slot at, const std::uint64_t* key, content with, std::int64_t elsewhere) noexcept;
  void clear(slot at, std::int64_t elsewhere) noexcept;
  void move(slot from, slot to, const hash_secret& secret) noexcept;
  [[nodiscard]] bool make_room(const position& at, slot& out, const hash_secret& secret) noexcept;

  huge_memory memory_;
  bucket* buckets_ = nullptr;
  std::uint32_t bucket_count_ = 0;
  std::size_t size_ = 0;
  std::uint64_t displaced_ = 0;
};

template <std::size_t Words>
inline bool cuckoo_table<Words>::find(const key_words<Words>& key, std::uint64_t hash, content& out) const noexcept {
  const auto at = locate(hash);
  const auto& first = buckets_[at.first];
  for (;;) {
    const auto header = first.header.load(std::memory_order_acquire);
    if ((header & odd) != 0) [[unlikely]] {
      __builtin_ia32_pause();
      continue;
    }
    const bool is_here = look_in(first, key, out);
    if (!is_here && header < one_elsewhere) {
      if (first.header.load(std::memory_order_relaxed) == header) [[likely]]
        return false;
      continue;
    }
    if (is_here) {
      if (first.header.load(std::memory_order_relaxed) == header) [[likely]]
        return true;
      continue;
    }
    const auto& second = buckets_[at.second];
    const auto other = second.header.load(std::memory_order_acquire);
    const bool is_there = look_in(second, key, out);
    // Moving home changes the first bucket, so that unchanged both were seen at one moment.
    if ((other & odd) == 0 && second.header.load(std::memory_order_acquire) == other &&
        first.header.load(std::memory_order_relaxed) == header) [[likely]]
      return is_there;
  }
}

/// Only the caller writes, so it reads as if nobody did: half the instructions of find(), of which each packet of a
/// known flow has one.
template <std::size_t Words>
inline bool cuckoo_table<Words>::compare_both(const bucket& in, const std::uint64_t* key, content& out) noexcept {
  static_assert(sizeof(word) == sizeof(std::uint64_t) && slots_per_bucket == 2);
  const auto differs = [&](std::size_t i) { // in both slots
    return _mm_xor_si128(_mm_set1_epi64x(static_cast<long long>(key[i])),
                         _mm_load_si128(reinterpret_cast<const __m128i*>(&in.keys[i * slots_per_bucket])));
  };
  const auto but_notes = _mm_set1_epi64x(~static_cast<long long>(key_word::note_mask));
  const auto all = _mm_or_si128(_mm_or_si128(differs(0), differs(1)), _mm_and_si128(differs(2), but_notes));
  const auto matching = _mm_movemask_pd(_mm_castsi128_pd(_mm_cmpeq_epi64(all, _mm_setzero_si128())));
  out = content_at(reinterpret_cast<const std::byte*>(&in), static_cast<std::size_t>(matching >> 1));
  return matching != 0;
}

template <std::size_t Words>
inline bool cuckoo_table<Words>::look_second(const std::uint64_t* key, std::uint64_t hash, content& out) const noexcept
  requires(Words == 3)
{
  const auto at = locate(hash);
  return buckets_[at.first].header.load(std::memory_order_relaxed) >= one_elsewhere &&
         compare_both(buckets_[at.second], key, out);
}

extern template class cuckoo_table<3>;
extern template class cuckoo_table<6>;

} // namespace glocal::dataplane
