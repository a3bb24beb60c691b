#pragma once
// net_af_packet of DPDK 22.11 puts even a single socket into a fanout group with PACKET_FANOUT_FLAG_DEFRAG. The kernel
// then puts IPv4 fragments together, into packets that fit neither the ring nor any link: all are lost. The driver has
// no argument against it, and no socket can leave a group; so programs of ours have a setsockopt() of their own.

namespace glocal::dataplane {

/// While it lives, sockets that this thread puts into a fanout group stay out of it.
class without_fanout {
public:
  without_fanout() noexcept;
  ~without_fanout();
  without_fanout(const without_fanout&) = delete;
  without_fanout& operator=(const without_fanout&) = delete;
};

} // namespace glocal::dataplane
