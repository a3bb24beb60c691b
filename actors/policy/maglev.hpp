#pragma once
// Maglev hashing: a table from hash to backend in which every backend has almost the same share, and in which few
// entries move when a backend comes or goes. Source: Eisenbud et al., "Maglev", NSDI 2016, section 3.4.
//
// The table depends on the set of names only, not on their order: edges that know the same candidates agree without
// talking. Immutable once built.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace glocal::policy {

class maglev_table {
public:
  /// Prime, as the permutations need. Shares differ by one entry at most: under 1 % for 64 backends, a quarter for
  /// 2,000. All classes of a chain look up the same entry, so there are no more chains than that.
  static constexpr std::size_t size = 8191;
  static constexpr std::uint16_t none = 0xffff;

  maglev_table() { entries_.fill(none); }
  /// REQUIRES: at most `size` names, all different. Cost: about 0.1 ms for 64.
  explicit maglev_table(const std::vector<std::string>& backends);

  /// Position in `backends` for a hash; `none` when there are no backends.
  [[nodiscard]] std::uint16_t find(std::uint64_t hash) const noexcept { return entries_[hash % size]; }
  [[nodiscard]] const std::array<std::uint16_t, size>& entries() const noexcept { return entries_; }

private:
  std::array<std::uint16_t, size> entries_;
};

} // namespace glocal::policy
