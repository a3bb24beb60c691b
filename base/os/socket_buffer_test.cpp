#include "base/os/socket_buffer.hpp"

#include "base/os/descriptor.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <fstream>
#include <future>

#include <linux/capability.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace glocal {
namespace {

int machine_limit(const std::string& name) {
  int bytes = 0;
  REQUIRE(std::ifstream{"/proc/sys/net/core/" + name} >> bytes);
  return bytes;
}

/// Capabilities belong to a thread.
template <class Work>
auto without_capabilities(const Work& work) {
  const auto drop_and_work = [&] {
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> none{};
    ::syscall(SYS_capset, &header, none.data());
    return work();
  };
  return std::async(std::launch::async, drop_and_work).get();
}

TEST_CASE("a socket buffer passes the machine's limit if the process may, and its real size is told") {
  const auto which = GENERATE(socket_buffer::receive, socket_buffer::send);
  const int limit = machine_limit(which == socket_buffer::receive ? "rmem_max" : "wmem_max"), wanted = limit + 4096;
  const descriptor socket{::socket(AF_INET, SOCK_DGRAM, 0)}, other{::socket(AF_INET, SOCK_DGRAM, 0)};
  const bool may_force = ::setsockopt(other.get(), SOL_SOCKET, SO_RCVBUFFORCE, &wanted, sizeof wanted) == 0;
  CHECK(size_socket_buffer(socket.get(), which, wanted) == (may_force ? wanted : limit));
  CHECK(without_capabilities([&] { return size_socket_buffer(socket.get(), which, wanted); }) == limit);
}

TEST_CASE("a shortfall of socket buffers names the setting that is too low") {
  const int receive = machine_limit("rmem_max"), send = machine_limit("wmem_max");
  const auto shortfall = [](int receive_bytes, int send_bytes) {
    return without_capabilities([&] { return socket_buffer_shortfall(receive_bytes, send_bytes); }).value_or("none");
  };
  CHECK(shortfall(receive, send) == "none");
  CHECK_THAT(shortfall(receive + 1, send), Catch::EndsWith("sysctl net.core.rmem_max=" + std::to_string(receive + 1)));
  CHECK_THAT(shortfall(receive, send + 1), Catch::EndsWith("sysctl net.core.wmem_max=" + std::to_string(send + 1)));
}

} // namespace
} // namespace glocal
