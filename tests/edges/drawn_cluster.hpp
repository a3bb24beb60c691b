#pragma once
// The cluster of a story, by lot: edges "a" and "b" with subscribers, "dc" with none, "net" before the Internet; a
// service for TCP and one for UDP. Some have a second tenant, whose hosts are twins of the first one's: they have the
// same addresses and connections, and a service of their own through the same NATs.

#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

namespace glocal::edges {

inline const std::vector<std::string> all_edges{"a", "b", "dc", "net"};
/// So many of the hosts are at "a" or "b". One more is in the Internet.
inline constexpr std::size_t roamers = 3;
/// A host's twin is so far behind it, if there are any.
inline constexpr std::size_t twins = roamers + 1;
[[nodiscard]] inline bool may_roam(const host& who) {
  return who.edge == "a" || who.edge == "b";
}
/// The last one of the file.
inline const std::string twin_service = "twins";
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
/// What follows other keys of `store`. With the smallest cache, edges pull all their state on demand.
[[nodiscard]] std::string_view draw_cache(sim::dice& dice);
/// Of class names.
[[nodiscard]] std::vector<std::string> draw_chain(sim::dice& dice);
/// As a Map-Server would write it, of a LISP site with one host.
[[nodiscard]] model::eid_mapping site_of(const node::cluster_config& config);
[[nodiscard]] std::vector<host> hosts_of(const node::cluster_config& config);

} // namespace glocal::edges
