#pragma once
// The first bytes of the messages that the Map-Server's fast paths write without the codec.

#include "base/bytes.hpp"
#include "dataplane/lisp/message.hpp"

#include <span>

namespace glocal::lisp {

/// Type, flags and a record count of 1, then the nonce: Map-Replies and Map-Notifies begin alike (RFC 9301 sections
/// 5.4, 5.7). REQUIRES: `to` has 12 bytes.
inline void write_message_head(std::span<std::byte> to, message_type type, std::uint64_t nonce) noexcept {
  store_be32(to.data(), static_cast<std::uint32_t>(type) << 28 | 1u);
  store_be64(to.data() + 4, nonce);
}

} // namespace glocal::lisp
