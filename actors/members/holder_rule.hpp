#pragma once
// The one rule that says who holds an address. Each source keeps its own claim, and the best one holds. Edges apply it
// to their sets (edge_sets::holder_of), and other nodes to the history (holder_history.hpp).
//
// Threading: plain values.

#include <cstdint>
#include <tuple>

namespace glocal::members {

/// From the weakest to the strongest. `file` is a label in a set, also one that a command has put there.
enum class claim_source : std::uint8_t { lease, file, record, session };

struct claim_rank {
  claim_source from = claim_source::lease;
  /// Of the prefix that is claimed.
  std::uint8_t length = 0;

  /// A live RADIUS session holds all of its prefix. Of other claims the longest prefix holds.
  [[nodiscard]] constexpr bool beats(const claim_rank& other) const noexcept {
    return std::tuple{from == claim_source::session, length, from} >
           std::tuple{other.from == claim_source::session, other.length, other.from};
  }
};

} // namespace glocal::members
