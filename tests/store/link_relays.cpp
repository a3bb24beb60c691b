#include "tests/store/link_relays.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

namespace glocal::test {
namespace {

/// Under way on a long link: what Linux lets a connection have unacknowledged (net.ipv4.tcp_wmem).
constexpr std::size_t window_bytes = std::size_t{4} << 20;
/// What arrives together over a thin link.
constexpr std::size_t thin_piece_bytes = 8192;

sockaddr_in at(const std::string& address, std::uint16_t port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(port);
  ::inet_pton(AF_INET, address.c_str(), &out.sin_addr);
  return out;
}

[[noreturn]] void fail(const char* what) {
  throw std::system_error{errno, std::generic_category(), what};
}

} // namespace

bool link_relays::direction::takes_more(clock::time_point now) const {
  return !ended && !has_arrived(now) && size < window_bytes;
}

link_relays::link_relays(unsigned mbit_per_s)
    : mbit_per_s_{mbit_per_s}, wake_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)} {
  if (wake_ < 0)
    fail("eventfd");
  thread_ = std::thread{[this] { run(); }};
}

link_relays::~link_relays() {
  {
    const std::lock_guard guard{mutex_};
    ending_ = true;
  }
  wake();
  thread_.join();
  for (const auto& each : listeners_)
    ::close(each.socket);
  for (const auto& each : connections_)
    for (const int end : each.ends)
      ::close(end);
  ::close(wake_);
}

std::uint16_t link_relays::add(link which, const std::string& address, std::uint16_t port) {
  const int sock = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  auto own = at(address, 0);
  socklen_t size = sizeof own;
  if (sock < 0 || ::bind(sock, reinterpret_cast<sockaddr*>(&own), sizeof own) != 0 || ::listen(sock, 16) != 0 ||
      ::getsockname(sock, reinterpret_cast<sockaddr*>(&own), &size) != 0)
    fail("a relay's socket");
  {
    const std::lock_guard guard{mutex_};
    listeners_.push_back({which, sock, address, port});
  }
  wake();
  return ntohs(own.sin_port);
}

void link_relays::cut(std::size_t one, std::size_t other) {
  {
    const std::lock_guard guard{mutex_};
    cut_.insert({one, other});
    cut_.insert({other, one});
  }
  wake();
}

void link_relays::mend_all() {
  {
    const std::lock_guard guard{mutex_};
    cut_.clear();
  }
  wake();
}

void link_relays::set_round_trip(std::size_t one, std::size_t other, std::chrono::microseconds time) {
  {
    const std::lock_guard guard{mutex_};
    delays_[{one, other}] = delays_[{other, one}] = time / 2;
  }
  wake();
}

void link_relays::wake() const {
  const std::uint64_t one = 1;
  (void)!::write(wake_, &one, sizeof one);
}

bool link_relays::is_cut(const link& which) const {
  return cut_.contains(which);
}

void link_relays::run() {
  std::vector<pollfd> polled;
  std::vector<const listener*> at_listener;
  std::vector<std::pair<connection*, std::size_t>> at_end;
  for (;;) {
    polled.assign({{wake_, POLLIN, 0}});
    at_listener.clear();
    at_end.clear();
    const auto now = clock::now();
    auto next_due = now + std::chrono::hours{1};
    {
      const std::lock_guard guard{mutex_};
      if (ending_)
        return;
      for (const auto& each : listeners_)
        if (!is_cut(each.which)) {
          polled.push_back({each.socket, POLLIN, 0});
          at_listener.push_back(&each);
        }
      for (auto& each : connections_) {
        each.delay = delays_[each.which];
        for (std::size_t end = 0; end < 2; ++end) {
          const auto& out = each.passing[1 - end];
          const auto events = static_cast<short>((each.passing[end].takes_more(now) ? POLLIN : 0) |
                                                 (out.has_arrived(now) ? POLLOUT : 0));
          if (!out.pieces.empty() && !out.has_arrived(now))
            next_due = std::min(next_due, out.pieces.front().due);
          if (events != 0 && !is_cut(each.which)) {
            polled.push_back({each.ends[end], events, 0});
            at_end.emplace_back(&each, end);
          }
        }
      }
    }
    const auto wait = std::chrono::nanoseconds{next_due - now}.count();
    const timespec longest{wait / 1'000'000'000, wait % 1'000'000'000};
    if (::ppoll(polled.data(), polled.size(), &longest, nullptr) < 0 && errno != EINTR)
      return;
    std::uint64_t ignored = 0;
    (void)!::read(wake_, &ignored, sizeof ignored);
    std::size_t place = 1 + at_listener.size();
    for (const auto& [through, end] : at_end)
      if (const auto events = polled[place++].revents; events != 0 && !through->broken)
        pump(*through, end, events);
    for (std::size_t i = 0; i < at_listener.size(); ++i)
      if (polled[1 + i].revents != 0)
        take_on(*at_listener[i]);
    std::erase_if(connections_, [](const connection& each) {
      if (each.broken)
        for (const int end : each.ends)
          ::close(end);
      return each.broken;
    });
  }
}

void link_relays::take_on(const listener& from) {
  const int near = ::accept4(from.socket, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (near < 0)
    return;
  const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const auto there = at(from.address, from.port);
  // On loopback a connection is there or refused at once.
  if (far < 0 || ::connect(far, reinterpret_cast<const sockaddr*>(&there), sizeof there) != 0 ||
      ::fcntl(far, F_SETFL, O_NONBLOCK) != 0) {
    ::close(near);
    if (far >= 0)
      ::close(far);
    return;
  }
  const int on = 1;
  for (const int end : {near, far}) // or the relay would add waits for delayed acknowledgements
    (void)::setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  auto& made = connections_.emplace_back();
  made.which = from.which;
  made.ends = {near, far};
}

void link_relays::pump(connection& through, std::size_t end, short events) const {
  auto& in = through.passing[end];
  auto& out = through.passing[1 - end];
  const auto now = clock::now();
  while ((events & POLLOUT) != 0 && out.has_arrived(now)) {
    auto& bytes = out.pieces.front().bytes;
    const auto sent = ::send(through.ends[end], bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN)
      through.broken = true;
    if (sent < 0)
      break;
    out.size -= static_cast<std::size_t>(sent);
    if (bytes.erase(0, static_cast<std::size_t>(sent)).empty())
      out.pieces.pop_front();
  }
  if ((events & (POLLIN | POLLHUP | POLLERR)) != 0 && in.takes_more(now)) {
    std::array<char, 65536> room;
    const auto got = ::recv(through.ends[end], room.data(), mbit_per_s_ > 0 ? thin_piece_bytes : room.size(), 0);
    if (got < 0 && errno != EAGAIN)
      through.broken = true;
    if (got > 0) {
      in.busy_until =
          std::max(in.busy_until, now) + std::chrono::nanoseconds{mbit_per_s_ > 0 ? got * 8000 / mbit_per_s_ : 0};
      in.pieces.push_back({in.busy_until + through.delay, {room.data(), static_cast<std::size_t>(got)}});
      in.size += static_cast<std::size_t>(got);
    }
    in.ended = got == 0;
  }
  // An end that has closed and been read to the last byte closes the other too.
  const auto drained = [](const direction& each) { return each.ended && each.pieces.empty(); };
  if (drained(in) || drained(out))
    through.broken = true;
}

} // namespace glocal::test
