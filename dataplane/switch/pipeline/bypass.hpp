#pragma once
// Leads the packets of a connection past the functions that have granted it (docs/bypass.md).
//
// A shortcut begins where a packet enters its path or comes out of a function, and covers the next functions in a row.
// The packet then goes on as if the last of them had given it back: with that step's SI, and translated. So each edge
// may know other grants, or none, and every function that is crossed sees what it always saw.
//
// Now and then a packet crosses the functions all the same. That keeps their entries and their edges' flows alive.
//
// Threading: one thread, the lcore. Nothing allocates.

#include "dataplane/switch/pipeline/flow_cache.hpp"
#include "dataplane/switch/pipeline/resolve.hpp"

#include <chrono>
#include <optional>

namespace glocal::dataplane {

/// What becomes of a packet that takes a shortcut.
struct shortcut_way {
  /// With the step and the route behind the functions.
  forwarding_query query;
  five_tuple leaves_as;
  bool translates = false;
  /// How many functions, and whether those are all of its path.
  std::uint8_t skips = 0;
  bool skips_all = false;
  /// The flow whose tally it goes into, or `none`.
  std::uint32_t tally = none;
  /// The answer holds until then at most.
  std::uint64_t until_ns = 0;

  /// The addresses by which its sender's and its receiver's meters are found.
  [[nodiscard]] five_tuple ends(five_tuple as_it_came) const noexcept {
    as_it_came.destination = leaves_as.destination;
    return as_it_came;
  }
};

class bypass {
public:
  /// Of a flow at this edge, before its functions are asked: more than a request and its answer take.
  static constexpr std::uint64_t least_packets = 16;
  /// Between two packets of a direction that cross the functions.
  static constexpr std::chrono::seconds longest_refresh{10};

  bypass(switch_context& context, const forwarding_tables& tables, flow_cache& flows)
      : context_{context}, tables_{tables}, flows_{flows.table()} {}

  /// Whether the calls below have anything to do.
  [[nodiscard]] static bool concerns(const forwarding_query& query) noexcept {
    return query.path != nullptr && query.path->skippable != 0;
  }
  /// All other packets take the whole chain, and are none of its business.
  [[nodiscard]] static bool is_plain(std::uint8_t protocol, std::uint8_t tcp_flags) noexcept {
    constexpr auto judged = tcp_flag::syn | tcp_flag::fin | tcp_flag::rst | tcp_flag::ack;
    return protocol == ip_protocol::udp || (protocol == ip_protocol::tcp && (tcp_flags & judged) == tcp_flag::ack);
  }
  [[nodiscard]] static bool is_plain(const parsed_packet& parsed) noexcept;

  // Of a plain packet of a fresh flow, which has come by this port to take the step of `query`. REQUIRES: concerns().

  /// Nothing when it goes to the next function.
  [[nodiscard]] std::optional<shortcut_way> find(std::uint32_t flow, const forwarding_query& query,
                                                 port_id came_by) const noexcept;
  /// Whether it is the one that keeps the functions' entries alive.
  [[nodiscard]] bool is_refresh(std::uint32_t flow, const forwarding_query& query, port_id came_by) const noexcept;
  /// It has been sent on.
  void note(std::uint32_t flow, const forwarding_query& query, port_id came_by, bool has_skipped) noexcept;
  /// In place of flow_cache::count_on_path().
  void count(std::uint32_t flow, const forwarding_query& query, const shortcut_way& taken,
             std::uint32_t ip_bytes) noexcept;

  /// As flow_usage::skipped. REQUIRES: the flow is on a path.
  [[nodiscard]] std::array<std::uint16_t, 2> skipped_by(std::uint32_t flow) const noexcept;

  void execute(const set_shortcut& order) noexcept;
  void execute(const lease_shortcuts& order) noexcept { lease_ = order; }

private:
  [[nodiscard]] bool holds(const shortcut& it) const noexcept {
    return it.skips != 0 && it.epoch == lease_.epoch && context_.now_ns < lease_.until_ns;
  }
  [[nodiscard]] const shortcut* granted(std::uint32_t flow, const forwarding_query& query,
                                        port_id came_by) const noexcept;
  [[nodiscard]] std::optional<shortcut_way> way_of(std::uint32_t flow, const shortcut& it,
                                                   const forwarding_query& query) const noexcept;
  [[nodiscard]] five_tuple tuple_of(std::uint32_t flow, direction way) const noexcept;
  void tell(std::uint32_t flow, shortcut& it, const path_program& path) noexcept;

  switch_context& context_;
  const forwarding_tables& tables_;
  flow_table& flows_;
  lease_shortcuts lease_;
  std::uint64_t last_id_ = 0;
};

} // namespace glocal::dataplane
