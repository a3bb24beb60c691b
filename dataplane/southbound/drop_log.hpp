#pragma once
// The packets that an edge's lcores have dropped last, for a help desk. Each reason has its own places, so a scan
// pushes out only its like. Packets that differ only in their source port share one.
//
// Threading: any thread. A writer never waits: it leaves out what it would have to wait for.

#include "base/hash.hpp"
#include "base/net.hpp"
#include "dataplane/wire/drop_reason.hpp"

#include <atomic>
#include <vector>

namespace glocal::dataplane {

class drop_log {
public:
  static constexpr std::size_t of_reason = 256;
  /// How many drops one lcore notes in a millisecond.
  static constexpr std::uint32_t most_at_once = 32;

  struct entry {
    five_tuple tuple;
    drop_reason reason{};
    /// CLOCK_MONOTONIC of the latest.
    std::uint64_t at_ns = 0;
    std::uint64_t packets = 0;
  };

  void note(const five_tuple& tuple, drop_reason reason, std::uint64_t now_ns) noexcept {
    const auto ends = hash_bytes(tuple.source.octets.data(), tuple.source.octets.size(),
                                 hash_bytes(tuple.destination.octets.data(), tuple.destination.octets.size(),
                                            (std::uint64_t{tuple.protocol} << 16U) | tuple.destination_port));
    auto& its = places_[(static_cast<std::size_t>(reason) * of_reason) + (ends % of_reason)];
    if (its.is_taken.test_and_set(std::memory_order_acquire))
      return;
    its.said.tuple.source_port = tuple.source_port;
    its.said = {tuple, reason, now_ns, its.said.tuple == tuple ? its.said.packets + 1 : 1};
    its.is_taken.clear(std::memory_order_release);
  }

  [[nodiscard]] std::vector<entry> entries() {
    std::vector<entry> out;
    for (auto& each : places_) {
      while (each.is_taken.test_and_set(std::memory_order_acquire)) {
      }
      const auto said = each.said;
      each.is_taken.clear(std::memory_order_release);
      if (said.packets > 0)
        out.push_back(said);
    }
    return out;
  }

private:
  struct place {
    std::atomic_flag is_taken;
    entry said;
  };
  std::vector<place> places_ = std::vector<place>(drop_reason_count * of_reason);
};

} // namespace glocal::dataplane
