#include "dataplane/dpdk/socket_closer.hpp"

#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <future>
#include <list>
#include <map>

#include <sys/socket.h>

namespace glocal::dataplane {
namespace {

std::atomic<int> closer{-1};
std::atomic<std::uint64_t> tickets{0};

/// A ticket: with a descriptor, that is to be held; without, it is to be closed.
struct order {
  explicit order(std::uint64_t number = 0) noexcept : ticket{number} {}
  order(const order&) = delete;
  order& operator=(const order&) = delete;

  std::uint64_t ticket;
  iovec body{&ticket, sizeof ticket};
  alignas(cmsghdr) std::array<std::byte, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{nullptr, 0, &body, 1, control.data(), control.size(), 0};
};

void tell_closer(std::uint64_t ticket, int held = -1) noexcept {
  order out{ticket};
  if (held < 0)
    out.message.msg_controllen = 0;
  else {
    auto* rights = CMSG_FIRSTHDR(&out.message);
    rights->cmsg_len = CMSG_LEN(sizeof held);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    std::memcpy(CMSG_DATA(rights), &held, sizeof held);
  }
  while (closer >= 0 && sendmsg(closer, &out.message, MSG_NOSIGNAL) < 0 && errno == EINTR) {
  }
}

} // namespace

void run_socket_closer(int channel) {
  std::map<std::uint64_t, int> held;
  std::list<std::future<int>> closing;
  const auto begin_to_close = [&](int number) {
    closing.remove_if(
        [](const auto& each) { return each.wait_for(std::chrono::seconds{0}) == std::future_status::ready; });
    closing.push_back(std::async(std::launch::async, close, number));
  };
  for (;;) {
    order in;
    const auto bytes = recvmsg(channel, &in.message, MSG_CMSG_CLOEXEC);
    if (bytes < 0 && errno == EINTR)
      continue;
    if (bytes <= 0)
      break;
    if (const auto* rights = CMSG_FIRSTHDR(&in.message))
      std::memcpy(&held[in.ticket], CMSG_DATA(rights), sizeof(int));
    else if (const auto done = held.extract(in.ticket))
      begin_to_close(done.mapped());
  }
  for (const auto& [ticket, number] : held)
    begin_to_close(number);
}

void use_socket_closer(int channel) noexcept {
  closer = channel;
}

slow_descriptor::slow_descriptor(int number) noexcept : own_{number}, ticket_{++tickets} {
  tell_closer(ticket_, number);
}

slow_descriptor::~slow_descriptor() {
  own_.reset();
  tell_closer(ticket_);
}

} // namespace glocal::dataplane
