#pragma once
// What the fields of a Map-Request mean to the Map-Server. Pure functions.

#include "actors/lisp/datagram.hpp"
#include "dataplane/lisp/peer_profile.hpp"

#include <optional>

namespace glocal::lisp {

/// Where a Map-Request's answer goes, and what its sender survives.
struct asker {
  peer to;
  ip_address local;
  const peer_profile* profile = &plain_profile();
};

/// The plain EID of a Map-Request's record, host bits cleared; nothing for other kinds.
[[nodiscard]] inline std::optional<instance_prefix> wanted_prefix(const eid_prefix& eid) {
  const auto* plain = without_instance(eid.eid).get_if<ip_address>();
  if (plain == nullptr || eid.mask_length > plain->bits())
    return std::nullopt;
  return instance_prefix{instance_of(eid.eid), ip_prefix::make(*plain, eid.mask_length)};
}

/// The host's prefix of the source EID of a Map-Request; nothing where it says none.
[[nodiscard]] inline std::optional<instance_prefix> host_prefix(const address& eid) {
  const auto* plain = without_instance(eid).get_if<ip_address>();
  if (plain == nullptr || plain->is_unspecified() || plain->is_multicast())
    return std::nullopt;
  return instance_prefix{instance_of(eid), ip_prefix::make(*plain, plain->bits())};
}

/// A request without an ITR-RLOC ends its sender's subscription (RFC 9437 section 5).
[[nodiscard]] inline bool ends_subscription(const map_request& message) {
  return message.itr_rlocs.size() == 1 && message.itr_rlocs.front().is_none();
}

} // namespace glocal::lisp
