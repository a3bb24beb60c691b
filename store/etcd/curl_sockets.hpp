#pragma once
// The sockets that libcurl has open, known by its callbacks. Of one thread, and it outlives the handles.

#include "base/socket_address.hpp"

#include <curl/curl.h>

#include <vector>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace glocal::store {

class curl_sockets {
public:
  static int on_open(void* self, curl_socket_t socket, curlsocktype) {
    // Else the kernel goes on sending a call that was given up, for a minute and more: a write would arrive when the
    // link is back, after its row was written again and erased.
    const linger at_once{1, 0};
    (void)::setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    static_cast<curl_sockets*>(self)->all_.push_back({socket, POLLRDHUP, 0});
    return CURL_SOCKOPT_OK;
  }
  static int close(void* self, curl_socket_t socket) {
    std::erase_if(static_cast<curl_sockets*>(self)->all_, [&](const pollfd& each) { return each.fd == socket; });
    return ::close(socket);
  }

  /// Shuts those of this local port that their peer has ended. True when nothing can leave from it any more.
  bool shut_ended(int port) {
    if (::poll(all_.data(), all_.size(), 0) <= 0)
      return false;
    bool is_shut = false;
    for (const auto& each : all_) {
      sockaddr_storage name{};
      socklen_t size = sizeof name;
      auto* const local = reinterpret_cast<sockaddr*>(&name);
      if (::getsockname(each.fd, local, &size) != 0 || port_in(local) != port)
        continue;
      if (each.revents == 0)
        return false;
      (void)::shutdown(each.fd, SHUT_WR);
      is_shut = true;
    }
    return is_shut;
  }

private:
  std::vector<pollfd> all_;
};

} // namespace glocal::store
