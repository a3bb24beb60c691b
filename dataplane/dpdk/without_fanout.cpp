#include "dataplane/dpdk/without_fanout.hpp"

#include <linux/if_packet.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

thread_local bool skips_fanout = false;

} // namespace

/// In place of the C library's, also for drivers that DPDK loads.
extern "C" int setsockopt(int fd, int level, int optname, const void* optval, socklen_t optlen) noexcept {
  if (skips_fanout && level == SOL_PACKET && optname == PACKET_FANOUT)
    return 0;
  return static_cast<int>(syscall(SYS_setsockopt, fd, level, optname, optval, optlen));
}

namespace glocal::dataplane {

without_fanout::without_fanout() noexcept {
  skips_fanout = true;
}

without_fanout::~without_fanout() {
  skips_fanout = false;
}

} // namespace glocal::dataplane
