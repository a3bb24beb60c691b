#pragma once
// The cluster of a story, by lot: edges "a" and "b" with subscribers, "dc" with none, "net" before the Internet; a
// service for TCP and one for UDP.

#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

namespace glocal::edges {

inline const std::vector<std::string> all_edges{"a", "b", "dc", "net"};
/// So many of the hosts are at "a" or "b". One more is in the Internet.
inline constexpr std::size_t roamers = 3;
/// No story has more at once.
inline constexpr std::size_t enough_flows = 1024;

template <class Value>
const Value& any(sim::dice& dice, const std::vector<Value>& of) {
  return of[dice.below(of.size())];
}

/// Its text is logged at level debug.
[[nodiscard]] node::cluster_config draw_cluster(sim::dice& dice);
[[nodiscard]] simulated_cluster::tuning draw_tuning(sim::dice& dice);
/// Of class names.
[[nodiscard]] std::vector<std::string> draw_chain(sim::dice& dice);
[[nodiscard]] std::vector<host> hosts_of(const node::cluster_config& config);

} // namespace glocal::edges
