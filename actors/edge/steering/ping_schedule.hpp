#pragma once
// Which of its links an edge pings in a period, so that its pings grow with what it uses and not with the network.
//
// An edge with few links pings them all. Of many, these are *steady*, pinged in every period: those that traffic
// needs, and the first `witnesses` by importance that are not silent, which tell whether this edge is cut off. A link
// is also pinged when it is new, and after a miss until it has answered or has missed `failures` pings.
//
// The rest take turns, one of each `queue` a period. So an edge that has restarted is found again soon, and the rows
// that policies read stay fresh, however many other edges there are and however many of those never answer.
//
// Pure functions of plain values. Cost: O(links) a period.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>

namespace glocal::actors {

/// Eight data centres and the landmarks.
inline constexpr std::size_t few_links = 16;
/// So many don't fail together, as a rule. If they do, others that answer stand in.
inline constexpr std::size_t witnesses = 4;

/// What the schedule knows of one link. The prober keeps the first group up to date.
struct link_pace {
  static constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

  /// The lower, the more important.
  std::size_t rank = 0;
  /// Traffic depends on its failure being noticed at once.
  bool is_needed = false;
  bool is_published = false;
  /// The edge's actors have been told that it does not answer.
  bool is_silent = false;
  /// Pings in a row without an answer, by the best of its ways.
  std::uint64_t missed = 0;
  /// Periods since an answer came.
  std::uint64_t unheard = never;

  /// Periods in a row, up to the latest, in which it was pinged; and in which it was not.
  std::uint64_t streak = 0, rested = never;
  bool is_steady = false;

  /// Call it once a period, first. @param is_heard an answer has come since the last time.
  void look(std::uint64_t missed_now, bool is_heard) noexcept {
    missed = missed_now;
    unheard = is_heard ? 0 : unheard + (unheard == never ? 0 : 1);
  }
  /// After choose_pings(): whether to ping it in this period.
  [[nodiscard]] bool is_due() const noexcept { return streak > 0; }
};

/// Begins a period: sets `streak`, `rested` and `is_steady` of each. @param failures so many misses make one silent.
void choose_pings(std::span<link_pace* const> links, std::uint32_t failures);

/// Whether those that were pinged in each of the last `pings` periods, of which there is one at least, have missed
/// them all, and no other has answered in that time.
[[nodiscard]] bool nobody_answers(std::span<link_pace* const> links, std::uint32_t pings);

} // namespace glocal::actors
