#include "actors/edge/records/collector.hpp"

#include "base/os/socket_buffer.hpp"
#include "base/socket_address.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <linux/errqueue.h>

namespace glocal::actors {

std::string collector::name() const {
  const auto host = to_string(address_);
  return (address_.is_v4() ? host : "[" + host + "]") + ":" + std::to_string(port_);
}

bool collector::connect() {
  constexpr int on = 1;
  const bool is_v4 = address_.is_v4();
  descriptor made{::socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  socket_address to{address_, port_};
  // Without RECVERR the kernel keeps to itself that a host is unreachable.
  if (!made ||
      ::setsockopt(made.get(), is_v4 ? SOL_IP : SOL_IPV6, is_v4 ? IP_RECVERR : IPV6_RECVERR, &on, sizeof on) != 0 ||
      ::connect(made.get(), to.get(), to.size) != 0) {
    failure_ = errno;
    return false;
  }
  size_socket_buffer(made.get(), socket_buffer::send, largest_send_buffer_bytes);
  socket_ = std::move(made);
  return true;
}

void collector::send(const ipfix::message& message) {
  sent_ += message.records;
  // The first try may fail for an earlier datagram's sake.
  for (int tries = 0; tries < 2 && (socket_ || connect()); ++tries) {
    if (::send(socket_.get(), message.data.data(), message.data.size(), 0) >= 0) {
      recent_.front() += message.records;
      return;
    }
    if (tries > 0)
      failure_ = errno;
    read_refusals();
  }
  lost_ += message.records;
}

void collector::read_refusals() {
  while (socket_) {
    alignas(cmsghdr) std::array<char, 256> control{};
    msghdr header{};
    header.msg_control = control.data();
    header.msg_controllen = control.size();
    if (::recvmsg(socket_.get(), &header, MSG_ERRQUEUE) < 0)
      return;
    if (const auto* part = CMSG_FIRSTHDR(&header)) {
      sock_extended_err error{};
      std::memcpy(&error, CMSG_DATA(part), sizeof error);
      refusal_ = static_cast<int>(error.ee_errno);
    }
  }
}

std::string collector::end_period() {
  read_refusals();
  const std::size_t periods = refusal_ == 0 ? 0 : refusal_ == EHOSTUNREACH ? recent_.size() : 1;
  for (auto& records : std::span{recent_}.first(periods))
    lost_ += std::exchange(records, 0);
  std::shift_right(recent_.begin(), recent_.end(), 1);
  recent_.front() = 0;
  const auto why = refusal_ != 0 ? refusal_ : failure_;
  refusal_ = failure_ = 0;
  return why == 0 ? std::string{} : std::generic_category().message(why);
}

} // namespace glocal::actors
