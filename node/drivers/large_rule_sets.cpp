#include "node/drivers/large_rule_sets.hpp"

#include "base/os/descriptor.hpp"
#include "base/os/socket_buffer.hpp"

#include <array>
#include <bit>
#include <cerrno>
#include <cstddef>
#include <future>

#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace glocal::node {
namespace {

/// The kernel doubles it. It reserves nothing, and is enough for a set of several million addresses.
constexpr int transaction_bytes = 128 << 20;

/// Of the lower half of a system call's argument, for the filter.
constexpr std::uint32_t argument_offset(std::uint32_t number) {
  return offsetof(seccomp_data, args) + number * sizeof(std::uint64_t) +
         (std::endian::native == std::endian::big ? sizeof(std::uint32_t) : 0);
}

/// Reports each SO_SNDBUFFORCE of the calling thread and of all processes that it starts. It forbids nothing, so it
/// need not check the architecture.
descriptor intercept_buffer_requests() {
  std::array<sock_filter, 8> steps{{
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 5, SYS_setsockopt},
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, argument_offset(1)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 3, SOL_SOCKET},
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, argument_offset(2)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SO_SNDBUFFORCE},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_USER_NOTIF},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
  }};
  const sock_fprog program{steps.size(), steps.data()};
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return descriptor{
      static_cast<int>(::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                                 SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program))};
}

int socket_option(const descriptor& socket, int name) {
  int value = -1;
  socklen_t size = sizeof value;
  ::getsockopt(socket.get(), SOL_SOCKET, name, &value, &size);
  return value;
}

bool grow_buffer(int listener, const seccomp_notif& request) {
  const descriptor process{static_cast<int>(::syscall(SYS_pidfd_open, request.pid, 0))};
  // The process may have ended, and its id be another's by now.
  if (!process || ::ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &request.id) != 0)
    return false;
  const descriptor socket{static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), request.data.args[0], 0))};
  if (socket_option(socket, SO_DOMAIN) != AF_NETLINK || socket_option(socket, SO_PROTOCOL) != NETLINK_NETFILTER)
    return false;
  // An ordinary user's node gets as much as net.core.wmem_max.
  return size_socket_buffer(socket.get(), socket_buffer::send, transaction_bytes) > 0;
}

void answer_buffer_requests(const descriptor& listener, const descriptor& done) {
  std::array<pollfd, 2> watched{{{done.get(), POLLIN, 0}, {listener.get(), POLLIN, 0}}};
  while (watched[0].revents == 0) {
    seccomp_notif request{};
    if (::poll(watched.data(), watched.size(), -1) <= 0 || (watched[1].revents & POLLIN) == 0 ||
        ::ioctl(listener.get(), SECCOMP_IOCTL_NOTIF_RECV, &request) != 0)
      continue;
    seccomp_notif_resp answer{request.id, 0, grow_buffer(listener.get(), request) ? 0 : -EPERM, 0};
    ::ioctl(listener.get(), SECCOMP_IOCTL_NOTIF_SEND, &answer);
  }
}

} // namespace

expected<std::string, process_error> run_with_large_rule_sets(const command& what) {
  const descriptor done{::eventfd(0, EFD_CLOEXEC)};
  if (!done)
    return run_checked(what);
  std::promise<descriptor> listener;
  auto listening = listener.get_future();
  std::future<expected<std::string, process_error>> result;
  try {
    // A filter stays with its thread for good, so this one ends with the command.
    result = std::async(std::launch::async, [&] {
      listener.set_value(intercept_buffer_requests());
      auto out = run_checked(what);
      ::eventfd_write(done.get(), 1);
      return out;
    });
  } catch (const std::system_error&) {
    return run_checked(what);
  }
  answer_buffer_requests(listening.get(), done);
  return result.get();
}

} // namespace glocal::node
