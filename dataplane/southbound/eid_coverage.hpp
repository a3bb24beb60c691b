#pragma once
// Which addresses an eid_table is right for, at an edge that has only some of the mappings.
//
// The longest prefix decides. A tenant whose configured prefixes are there is covered as a whole, but for its *zones*:
// prefixes that may have host mappings. Inside a zone, only the answers to lookups are covered. A packet from or to any
// other address waits for a lookup, so no source check and no route rests on a row that was merely not cached.
//
// Threading: a value that shares immutable tables. Lcores set the marks, and the agent takes them.

#include "dataplane/southbound/eid_table.hpp"

#include <atomic>
#include <memory>
#include <vector>

namespace glocal::dataplane {

/// By eid_route::mark: a flow has needed that prefix.
using coverage_marks = std::vector<std::atomic<bool>>;

/// What eid_coverage::prefixes has of one. @param mark 0: its use is not followed.
[[nodiscard]] inline eid_route covered_prefix(std::uint32_t tenant, const ip_prefix& prefix, std::uint32_t mark = 0) {
  eid_route out{tenant, prefix, no_port, {}, far_end::unknown, 1};
  out.mark = mark;
  return out;
}
[[nodiscard]] inline eid_route uncovered_prefix(std::uint32_t tenant, const ip_prefix& prefix) {
  return {tenant, prefix, no_port, {}, far_end::unknown, 0};
}
[[nodiscard]] inline bool is_covered(const eid_route& of_coverage) noexcept {
  return of_coverage.stay != 0;
}

struct eid_coverage {
  /// Null: the edge has all mappings.
  std::shared_ptr<const eid_table> prefixes{};
  /// May be null.
  std::shared_ptr<coverage_marks> marks{};

  [[nodiscard]] bool is_whole() const noexcept { return prefixes == nullptr; }

  /// Also marks the prefix as used. Cost: a lookup.
  [[nodiscard]] bool covers(std::uint32_t tenant, const ip_address& address) const noexcept {
    if (is_whole()) [[likely]]
      return true;
    const auto* found = prefixes->lookup(tenant, address);
    if (found == nullptr || !is_covered(*found))
      return false;
    // Read first: lcores would take the cache line from each other.
    if (marks != nullptr && found->mark < marks->size() && !(*marks)[found->mark].load(std::memory_order_relaxed))
      (*marks)[found->mark].store(true, std::memory_order_relaxed);
    return true;
  }
  [[nodiscard]] bool covers(std::uint32_t tenant, const five_tuple& ends) const noexcept {
    return covers(tenant, ends.source) && covers(tenant, ends.destination);
  }
};

} // namespace glocal::dataplane
