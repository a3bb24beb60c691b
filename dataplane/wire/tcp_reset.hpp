#pragma once
// The segments without data by which an edge ends a TCP connection.
//
// Threading: pure functions. Sources: RFC 9293 sections 3.5.2 and 3.10.7; RFC 5961 section 3.

#include "dataplane/wire/packet.hpp"
#include "dataplane/wire/parse.hpp"

namespace glocal::dataplane {

struct bare_segment {
  five_tuple tuple;
  std::uint8_t flags = 0;
  std::uint32_t sequence = 0, acknowledged = 0;
};

/// It is TCP, has its header, and is no reset: a reset is never answered.
[[nodiscard]] bool may_be_reset(const parsed_packet& parsed) noexcept;

/// The reset that the segment's sender takes, and the one that its receiver takes in its place. REQUIRES:
/// may_be_reset(parsed), which is of `frame`.
[[nodiscard]] bare_segment reset_of_sender(const std::byte* frame, const parsed_packet& parsed) noexcept;
[[nodiscard]] bare_segment reset_of_receiver(const std::byte* frame, const parsed_packet& parsed) noexcept;

/// Is almost surely outside its receiver's window, so that answers with the sequence numbers that a reset needs.
[[nodiscard]] bare_segment probe_of(const five_tuple& to_receiver) noexcept;

/// Makes `frame` that segment, with an Ethernet header whose addresses are zero. False when it has no room.
[[nodiscard]] bool write_segment(packet& frame, const bare_segment& segment) noexcept;

} // namespace glocal::dataplane
