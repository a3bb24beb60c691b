#include "base/os/socket_buffer.hpp"

#include "base/os/descriptor.hpp"

#include <tuple>

#include <sys/socket.h>

namespace glocal {

int size_socket_buffer(int socket, socket_buffer which, int bytes) noexcept {
  const bool receives = which == socket_buffer::receive;
  const int option = receives ? SO_RCVBUF : SO_SNDBUF;
  if (::setsockopt(socket, SOL_SOCKET, receives ? SO_RCVBUFFORCE : SO_SNDBUFFORCE, &bytes, sizeof bytes) != 0)
    (void)::setsockopt(socket, SOL_SOCKET, option, &bytes, sizeof bytes);
  int doubled = 0; // for the kernel's bookkeeping
  socklen_t size = sizeof doubled;
  (void)::getsockopt(socket, SOL_SOCKET, option, &doubled, &size);
  return doubled / 2;
}

std::optional<std::string> socket_buffer_shortfall(int receive_bytes, int send_bytes) {
  const descriptor probe{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  std::string sizes, settings;
  for (const auto& [which, wanted, name, limit] :
       {std::tuple{socket_buffer::receive, receive_bytes, "receive", "rmem_max"},
        {socket_buffer::send, send_bytes, "send", "wmem_max"}})
    if (const int granted = size_socket_buffer(probe.get(), which, wanted); granted < wanted) {
      sizes += std::string{name} + " buffers get " + std::to_string(granted >> 10) + " of " +
               std::to_string(wanted >> 10) + " KiB, ";
      settings += " net.core." + std::string{limit} + "=" + std::to_string(wanted);
    }
  if (sizes.empty())
    return std::nullopt;
  return sizes + "so bursts may be dropped; run as root, or: sysctl" + settings;
}

} // namespace glocal
