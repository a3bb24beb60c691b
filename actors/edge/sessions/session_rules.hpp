#pragma once
// The rules by which carrying sessions opens nothing. All hold in the product. The simulation removes one at a time,
// and must notice (tests/edges/sessions_test.cpp).

#include "actors/edge/shared/bypass_rules.hpp"

namespace glocal::actors {

struct session_rules {
  /// The row of an entry that has ended is erased.
  bool erases_ended = true;
  /// A row is restored only while the row of its flow stands for the same connection.
  bool checks_flow = true;
  /// It is restored only into an instance of its class.
  bool checks_class = true;
  /// An entry whose zone is its path's tag gets the zone of that path at the new instance, and so of its tenant.
  bool follows_tags = true;
  /// An instance forgets the sessions of a path that has left it.
  bool lets_go = true;
  /// A NAT keeps clear of the tuples that others hold for it.
  bool reserves_tuples = true;
  bypass_rules bypass{};
};

} // namespace glocal::actors
