#pragma once
// Gives a packet other addresses and ports, as a NAT does. Source: RFC 3022 section 4.2.

#include "base/net.hpp"

#include <cstddef>

namespace glocal::dataplane {

/// Updates the checksums too: a wrong one stays wrong, and UDP without one gets none.
/// REQUIRES: `ip` is a whole TCP or UDP packet of the version and protocol of `to`, without options or extension
/// headers.
void translate(std::byte* ip, const five_tuple& to) noexcept;

} // namespace glocal::dataplane
