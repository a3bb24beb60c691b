#pragma once
// Finds the conntrack entries of addresses that have ended (actors/edge/shared/ended_addresses.hpp).
//
// Nothing lists entries by address, as each new connection would pay for that. So a round goes through all of them, in
// steps, and the orders that come meanwhile share the next one. Threading: one thread at a time.

#include "actors/edge/shared/ended_addresses.hpp"
#include "actors/model/nat_rows.hpp"
#include "node/drivers/session_tracker.hpp"

namespace glocal::node {

class conntrack_endings {
public:
  using clock = session_tracker::clock;

  /// As session_table::forget(). @param closed public sockets of a carrier-grade NAT by which nothing may come in any
  /// more. What has come in by them since the addresses ended is erased too.
  void add(const actors::ended_addresses& which, bool includes_tcp, const std::vector<model::nat_socket>& closed,
           clock::time_point now);
  /// Takes a step of about a millisecond, if one is due. @return the original tuples of the entries to erase.
  [[nodiscard]] std::vector<model::zoned_tuple> take_some(const session_tracker& entries, clock::time_point now);
  [[nodiscard]] std::optional<clock::time_point> next_due() const;

private:
  struct orders {
    /// The second is a part of the first.
    actors::ended_addresses all{}, with_tcp{};
    /// With when each was closed.
    std::map<model::nat_socket, clock::time_point> closed{};

    [[nodiscard]] bool end(const session_tracker::open_entry& entry) const;
  };

  orders waiting_, in_round_;
  session_tracker::place place_;
  clock::time_point round_began_{}, next_round_{};
};

} // namespace glocal::node
