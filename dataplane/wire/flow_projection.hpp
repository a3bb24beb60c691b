#pragma once
// What of a packet's tuple tells one flow from another. It is one for the whole cluster: the keys of every exact-match
// stage and those of the store's table `flows` are the same projection, or a flow could have two chains.

#include "base/net.hpp"

#include <cstdint>

namespace glocal::dataplane {

enum class flow_projection : std::uint8_t {
  /// A flow is a connection.
  five_tuple,
  /// Addresses and protocol: a flow is all connections of one protocol between two hosts.
  three_tuple
};

/// The tuple of the flow that a packet with `tuple` is of; what does not count is 0.
[[nodiscard]] inline five_tuple project(flow_projection by, const five_tuple& tuple) noexcept {
  if (by == flow_projection::three_tuple)
    return {tuple.source, tuple.destination, 0, 0, tuple.protocol};
  return tuple;
}

} // namespace glocal::dataplane
