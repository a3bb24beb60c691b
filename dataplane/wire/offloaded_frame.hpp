#pragma once
// A frame that is not as on a wire: a container's veth or a guest's tap hands it over with its checksum left to a
// device that is not there, and up to 64 KiB of TCP or UDP under one header; so does GRO with the segments that it has
// merged. This makes of it the frames of a wire. What is said about the frame is as hostile as the frame.
//
// Threading: pure functions. Source: virtio 1.2 section 5.1.6.2.

#include "dataplane/wire/packet.hpp"
#include "dataplane/wire/parse.hpp"

namespace glocal::dataplane {

/// What is left to do: struct virtio_net_hdr, in the host's byte order.
struct offload_request {
  static constexpr std::uint8_t needs_checksum = 1;

  std::uint8_t flags = 0;
  /// 0: it is one packet.
  std::uint8_t gso_type = 0;
  std::uint16_t header_bytes = 0;
  /// Of payload.
  std::uint16_t segment_bytes = 0;
  /// The sum is from `checksum_start` on, and is put `checksum_offset` behind that.
  std::uint16_t checksum_start = 0, checksum_offset = 0;
};
static_assert(sizeof(offload_request) == 10);

class offloaded_frame {
public:
  /// @param frame outlives it.
  offloaded_frame(byte_view frame, const offload_request& request) noexcept;

  [[nodiscard]] bool is_done() const noexcept { return is_done_; }
  /// Writes the next frame into the empty buffer `out`. A packet in a tunnel of UDP, GRE or IP in IP is cut too, and
  /// each segment gets the outer headers. What can't be cut comes as one.
  /// @return mtu_exceeded when that does not fit; then nothing follows. REQUIRES: !is_done().
  [[nodiscard]] drop_verdict next(packet& out) noexcept;

private:
  [[nodiscard]] bool copy_whole(packet& out) const noexcept;
  [[nodiscard]] bool cut_segment(packet& out) noexcept;

  byte_view frame_;
  offload_request request_;
  /// Of one that is cut: the packet, and the one around it if it is in a tunnel.
  std::optional<parsed_packet> whole_, outer_;
  std::size_t segments_ = 0;
  bool is_done_ = false;
};

} // namespace glocal::dataplane
