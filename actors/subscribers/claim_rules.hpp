#pragma once
// What a store or MANO node has to know of its cluster to say whose an address is.
//
// Threading: thread-safe.

#include "actors/edge/shared/edge_sets.hpp"

namespace glocal::actors {

struct claim_rules {
  members::name_rule names{};
  /// Of the services in force. It may block, and throw set_error.
  std::function<set_uses()> uses = [] { return set_uses{}; };
  /// Those that the RADIUS accounting of any node may change.
  std::set<std::string> sets_of_gateways{};
};

} // namespace glocal::actors
