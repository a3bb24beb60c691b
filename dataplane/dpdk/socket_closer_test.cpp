#include "dataplane/dpdk/socket_closer.hpp"

#include <array>
#include <catch2/catch.hpp>
#include <thread>

#include <poll.h>
#include <sys/socket.h>

using namespace glocal::dataplane;
using glocal::descriptor;

namespace {

std::array<int, 2> connected_pair() {
  std::array<int, 2> out{};
  REQUIRE(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, out.data()) == 0);
  return out;
}

bool has_hung_up(const descriptor& peer, int patience_ms) {
  pollfd asked{peer.get(), POLLHUP, 0};
  return poll(&asked, 1, patience_ms) == 1;
}

} // namespace

TEST_CASE("the closer is the last to have a socket, and lets go when its owner has, or has ended") {
  const auto channel = connected_pair(), first = connected_pair(), second = connected_pair();
  const descriptor ours{channel[0]}, theirs{channel[1]}, first_peer{first[1]}, second_peer{second[1]};
  use_socket_closer(ours.get());
  std::optional<slow_descriptor> one{first[0]}, other{second[0]};
  one.reset();
  CHECK_FALSE(has_hung_up(first_peer, 0));

  std::thread closer{run_socket_closer, theirs.get()};
  CHECK(has_hung_up(first_peer, 60'000));
  use_socket_closer(-1); // as in a crash: it says no more
  other.reset();
  CHECK_FALSE(has_hung_up(second_peer, 0));
  shutdown(ours.get(), SHUT_WR);
  closer.join();
  CHECK(has_hung_up(second_peer, 60'000));
}
