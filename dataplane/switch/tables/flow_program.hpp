#pragma once
// Which exact-match entries one edge holds for one flow: a pure function of the flow, its path and the EID table, used
// by the agent's install_flow and by the lcore itself when a packet of a known path arrives first.
//
// In each direction an edge serves a flow at up to three sorts of places, and each place leads one step further along
// the path (forward steps k = 0..n for n hops; the reverse direction counts the hops from the end):
//   the attachment of a local source         (port, tuple)        → step 0
//   plain LISP, when the source is a site's  (site, tuple)        → step 0
//   a local hop k, where packets come out    (exit arm, tuple)    → step k + 1
//   an overlay arrival for a local hop k     (SPI, 255 - k, tuple) → step k, when hop k - 1 is elsewhere
//   an overlay arrival at the egress         (SPI, 255 - n, tuple) → step n, when the last hop is elsewhere
//   either of these behind a local hop that may be skipped
//   both of a hop that has moved away, for as long as its old arms are there
// A hop that rewrites gives packets back with its path's tag and any addresses: the switch takes them for an overlay
// arrival at the next step, so that is where their entry is, and a tuple nobody has seen installs itself there.
// Step k < n delivers to hop k; step n goes on by destination EID. Behind a bypassed class SIs are lower by one.
// Source: RFC 8300 section 3, RFC 7665 section 4.

#include "dataplane/southbound/eid_table.hpp"
#include "dataplane/southbound/path_program.hpp"
#include "dataplane/southbound/place.hpp"

#include <array>
#include <optional>
#include <span>

namespace glocal::dataplane {

/// A position on a path in one direction: "deliver to hop `position`", or to the destination EID behind the last one.
struct path_step {
  direction way = direction::forward;
  std::uint8_t position = 0;

  bool operator==(const path_step&) const = default;
};

/// Packets of the flow's `step.way` that are found at `where` take `step`.
struct flow_entry {
  place where;
  path_step step;

  bool operator==(const flow_entry&) const = default;
};

/// Per direction: one attachment, a leave and an arrival per hop, and the egress.
inline constexpr std::size_t max_flow_entries = 2 * (2 * max_path_hops + 2);

class flow_program {
public:
  /// The entries of a flow between the EIDs of these routes. REQUIRES: is_valid(path). Cost: O(hops).
  flow_program(std::uint32_t tenant, const eid_route* initiator, const eid_route* responder,
               const path_program& path) noexcept;
  /// Of the flow whose initiator sent `forward`.
  [[nodiscard]] static flow_program make(std::uint32_t tenant, const five_tuple& forward, const path_program& path,
                                         const eid_table& eids) noexcept {
    return {tenant, eids.lookup(tenant, forward.source), eids.lookup(tenant, forward.destination), path};
  }

  /// Refused on a temporary: a loop over it would outlive it.
  [[nodiscard]] std::span<const flow_entry> entries() const& noexcept {
    return {reinterpret_cast<const flow_entry*>(room_.data()), count_};
  }
  std::span<const flow_entry> entries() && = delete;

private:
  void add_direction(direction way, std::uint32_t tenant, const path_program& path, std::size_t first_hop,
                     const eid_route* source, const eid_route* destination) noexcept;

  /// Room, not entries: to clear all there could be is more work than to make the few there are.
  alignas(flow_entry) std::array<std::byte, max_flow_entries * sizeof(flow_entry)> room_;
  std::size_t count_ = 0;
};

/// Whether one of its functions may change addresses or ports.
[[nodiscard]] bool rewrites(const path_program& path) noexcept;

/// The hop `step` delivers to; nullptr at the egress. REQUIRES: step.position <= path.hops.size().
[[nodiscard]] inline const path_hop* hop_at(const path_program& path, path_step step) noexcept {
  const auto count = path.hops.size();
  if (step.position >= count)
    return nullptr;
  return &path.hops[step.way == direction::forward ? step.position : count - 1 - step.position];
}

/// The bit of the hop that `step` delivers to, as of path_program::skippable; 0 at the egress.
[[nodiscard]] inline std::uint16_t bit_of_hop(const path_program& path, path_step step) noexcept {
  const auto* hop = hop_at(path, step);
  return hop != nullptr ? static_cast<std::uint16_t>(1U << (hop - path.hops.data())) : std::uint16_t{0};
}
[[nodiscard]] inline bool is_skippable(const path_program& path, path_step step) noexcept {
  return (path.skippable & bit_of_hop(path, step)) != 0;
}

/// How many classes are bypassed before the hop of `step`.
[[nodiscard]] std::size_t bypassed_before(const path_program& path, path_step step) noexcept;

/// The SI of a packet that is to take `step`. REQUIRES: step.position <= path.hops.size().
[[nodiscard]] inline std::uint8_t service_index_of(const path_program& path, path_step step) noexcept {
  const auto si = std::size_t{initial_service_index} - step.position;
  return static_cast<std::uint8_t>(path.bypassed == 0 ? si : si - bypassed_before(path, step));
}

/// The step of a packet that comes with `si`; nothing beyond the end of the path.
[[nodiscard]] std::optional<path_step> step_at(const path_program& path, direction way, std::uint8_t si) noexcept;

} // namespace glocal::dataplane
