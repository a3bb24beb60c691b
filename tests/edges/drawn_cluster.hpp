#pragma once
// The cluster of a story, by lot: edges "a" and "b" with subscribers, "dc" with none, "net" before the Internet; a
// service for TCP and one for UDP.

#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

namespace glocal::edges {

inline const std::vector<std::string> all_edges{"a", "b", "dc", "net"};
/// So many of the hosts are at "a" or "b". One more is in the Internet.
inline constexpr std::size_t roamers = 3;
/// No story has more at once, but for its crowds.
inline constexpr std::size_t enough_flows = 1024;

/// Classes have two or three instances; or up to 130, so that some are dealt in hands, and crowds of connections make
/// more paths than a service is meant to have.
enum class size : std::uint8_t { small, large };

template <class Value>
const Value& any(sim::dice& dice, const std::vector<Value>& of) {
  return of[dice.below(of.size())];
}

/// Its text is logged at level debug.
[[nodiscard]] node::cluster_config draw_cluster(sim::dice& dice, size of);
[[nodiscard]] simulated_cluster::tuning draw_tuning(sim::dice& dice, size of);
/// Of class names.
[[nodiscard]] std::vector<std::string> draw_chain(sim::dice& dice);
[[nodiscard]] std::vector<host> hosts_of(const node::cluster_config& config);

} // namespace glocal::edges
