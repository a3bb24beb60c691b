#pragma once
// hash_places for any number of values and for somebody who must not stand still: it never moves more than one part's.
// As one table, a slot of the store kept all writers waiting for 5 ms at 100,000 rows, and twice as long with each
// doubling.
//
// Extendible hashing (Fagin et al., ACM TODS 4(3), 1979) without a directory. The upper half of a hash is the number of
// its part, as far as that has been divided from others; else its highest bits do not count. Threading: none.

#include "base/hash_places.hpp"

#include <bit>
#include <cstdint>
#include <utility>
#include <vector>

namespace glocal {

/// The methods are those of hash_places. `PartPlaces`: a power of two; the default is divided in some 0.1 ms.
template <class Value, std::size_t PartPlaces = 16384>
class hash_parts {
public:
  template <class Predicate>
  [[nodiscard]] Value find(std::uint32_t hash, Predicate&& is_it) const {
    return at(number_of(hash)).places.find(hash, is_it);
  }
  [[nodiscard]] const void* line_of(std::uint32_t hash) const noexcept {
    return at(number_of(hash)).places.line_of(hash);
  }

  /// Cost: O(PartPlaces) at most, while hashes are random and fewer than 2^15 times as many.
  void insert(std::uint32_t hash, Value value) {
    auto* into = &at(number_of(hash));
    if (into->places.is_full() && into->places.capacity() >= PartPlaces && into->bits < most_bits) [[unlikely]] {
      divide(number_of(hash));
      into = &at(number_of(hash));
    }
    into->places.insert(hash, value);
    ++size_;
  }
  void erase(std::uint32_t hash, const Value& value) noexcept {
    at(number_of(hash)).places.erase(hash, value);
    --size_;
  }

  [[nodiscard]] std::size_t size() const noexcept { return size_; }

private:
  static constexpr unsigned most_bits = 16, place_bits = 32 - most_bits;
  static_assert(std::has_single_bit(PartPlaces) && PartPlaces <= std::size_t{1} << place_bits);

  struct part {
    hash_places<Value> places;
    /// Of its number, which all its hashes have. Beside the first part, 0 says that it is not there yet.
    unsigned bits = 0;
  };

  [[nodiscard]] const part& at(std::size_t number) const noexcept { return number == 0 ? first_ : others_[number - 1]; }
  [[nodiscard]] part& at(std::size_t number) noexcept { return number == 0 ? first_ : others_[number - 1]; }
  [[nodiscard]] std::size_t number_of(std::uint32_t hash) const noexcept {
    auto number = hash >> place_bits & others_.size();
    while (number != 0 && at(number).bits == 0)
      number -= std::bit_floor(number);
    return number;
  }

  void divide(std::size_t number) {
    const auto bit = std::uint32_t{1} << at(number).bits;
    if (bit > others_.size())
      others_.resize(2 * others_.size() + 1);
    auto &kept = at(number), &made = at(number + bit);
    made.places = kept.places.split_off(bit << place_bits);
    made.bits = ++kept.bits;
  }

  /// Most tables have no other, and find it without a look at other memory.
  part first_;
  /// One less than a power of two.
  std::vector<part> others_;
  std::size_t size_ = 0;
};

} // namespace glocal
