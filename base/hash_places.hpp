#pragma once
// A hash table of small values, that their owner tells apart: it keeps the hashes, and the keys are wherever the values
// lead to. A look mostly reads one line of memory, and growing reads nothing else.
//
// Open addressing: a value is at the first place from its hash on that was free. Threading: none.

#include <cstdint>
#include <utility>
#include <vector>

namespace glocal {

/// `Value{}` stands for nothing.
template <class Value>
class hash_places {
public:
  /// The value entered under `hash` for which `is_it(value)`; Value{} when there is none.
  template <class Predicate>
  [[nodiscard]] Value find(std::uint32_t hash, Predicate&& is_it) const {
    return places_.empty() ? Value{} : places_[place_of(hash, is_it)].value;
  }
  /// The line that find() begins with.
  [[nodiscard]] const void* line_of(std::uint32_t hash) const noexcept {
    return places_.empty() ? nullptr : &places_[hash & (places_.size() - 1)];
  }

  /// REQUIRES: `value` is neither there nor Value{}. Cost: constant on average; it doubles when it is between half and
  /// three quarters full.
  void insert(std::uint32_t hash, Value value) {
    if (is_full())
      grow(hash);
    put({hash, value});
  }

  /// REQUIRES: `value` is there, under `hash`.
  void erase(std::uint32_t hash, const Value& value) noexcept {
    const auto mask = places_.size() - 1;
    auto hole = place_of(hash, [&](const Value& other) { return other == value; });
    // Those behind it move up as far as their hashes allow: no place on the way to a value may be free.
    for (auto next = (hole + 1) & mask; places_[next].value != Value{}; next = (next + 1) & mask)
      if (((next - places_[next].hash) & mask) >= ((next - hole) & mask)) {
        places_[hole] = places_[next];
        hole = next;
      }
    places_[hole] = {};
    --used_;
  }

  /// Takes out the values whose hashes have `bit`, into a table of as many places. REQUIRES: there are places.
  [[nodiscard]] hash_places split_off(std::uint32_t bit) {
    hash_places halves[2];
    for (auto& half : halves) {
      half.places_.resize(places_.size());
      half.room_ = room_;
    }
    for (const auto& each : places_)
      if (each.value != Value{})
        halves[(each.hash & bit) != 0].put(each);
    *this = std::move(halves[0]);
    return std::move(halves[1]);
  }

  [[nodiscard]] std::size_t size() const noexcept { return used_; }
  [[nodiscard]] std::size_t capacity() const noexcept { return places_.size(); }
  /// The next insert() doubles it.
  [[nodiscard]] bool is_full() const noexcept { return used_ >= room_; }
  /// In no order.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const auto& each : places_)
      if (each.value != Value{})
        visit(each.value);
  }

private:
  struct place {
    std::uint32_t hash = 0;
    Value value{};
  };

  /// Where it is, or else the free place where it would be. REQUIRES: there are places.
  template <class Predicate>
  [[nodiscard]] std::size_t place_of(std::uint32_t hash, Predicate&& is_it) const {
    const auto mask = places_.size() - 1;
    auto at = hash & mask;
    while (places_[at].value != Value{} && (places_[at].hash != hash || !is_it(places_[at].value)))
      at = (at + 1) & mask;
    return at;
  }
  void put(const place& added) {
    places_[place_of(added.hash, [](const Value&) { return false; })] = added;
    ++used_;
  }
  /// Tables that share keys evenly, as a node's slots do, would all grow at the same moment: `chance` says when this
  /// one does again.
  void grow(std::uint32_t chance) {
    std::vector<place> smaller(places_.empty() ? 8 : places_.size() * 2);
    places_.swap(smaller);
    room_ = places_.size() / 2 + chance % (places_.size() / 4);
    used_ = 0;
    for (const auto& each : smaller)
      if (each.value != Value{})
        put(each);
  }

  std::vector<place> places_;
  std::size_t used_ = 0, room_ = 0;
};

} // namespace glocal
