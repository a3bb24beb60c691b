#include "node/http/api_socket.hpp"

#include "base/socket_address.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <netinet/tcp.h>
#include <poll.h>
#include <sys/time.h>
#include <sys/un.h>

namespace glocal::node {
namespace {

using clock = std::chrono::steady_clock;

/// Of plaintext (RFC 8446, section 5.1).
constexpr std::size_t record_bytes = std::size_t{16} << 10;
/// A record, or a flight of the handshake, with room to spare: more are answers to one who only asks.
constexpr std::size_t max_unsent_bytes = 4 * record_bytes;

bool await(int fd, short what, api_socket::deadline until) {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock::now()).count();
    if (left <= 0)
      return false;
    pollfd watched{fd, what, 0};
    if (const int ready = ::poll(&watched, 1, static_cast<int>(left)); ready > 0 || (ready < 0 && errno != EINTR))
      return ready > 0;
  }
}

bool may_be_repeated(int error) {
  return error == EAGAIN || error == EINTR;
}

expected<api_socket, std::string> connected(const sockaddr* to, socklen_t size, std::chrono::milliseconds timeout) {
  api_socket out{::socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  // A Unix socket that does not block would not wait its turn to be accepted.
  const auto micros = std::max<long>(std::chrono::microseconds{timeout}.count(), 1);
  const timeval patience{micros / 1'000'000, micros % 1'000'000};
  if (out.fd() < 0 || ::setsockopt(out.fd(), SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0 ||
      ::connect(out.fd(), to, size) != 0)
    return unexpected{std::string{errno == EINPROGRESS || errno == EAGAIN ? "no answer" : std::strerror(errno)}};
  return out;
}

} // namespace

api_socket::api_socket(int fd, std::shared_ptr<const runtime::tls_context> certificate) : fd_{fd} {
  // Head and body are two writes: the second would wait 40 ms for the first one's delayed acknowledgement.
  if (const int yes = 1; fd_)
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  if (certificate)
    tls_.emplace(std::move(certificate), runtime::tls_session::side::server_of_anybody, unsent_);
}

expected<api_socket, std::string> api_socket::connect(const endpoint& to, std::chrono::milliseconds timeout) {
  socket_address name{to.address, to.port};
  return connected(name.get(), name.size, timeout);
}

expected<api_socket, std::string> api_socket::connect(const std::filesystem::path& to,
                                                      std::chrono::milliseconds timeout) {
  sockaddr_un name{AF_UNIX, {}};
  if (to.native().size() >= sizeof name.sun_path)
    return unexpected{std::string{"the path is too long for a Unix socket"}};
  to.native().copy(name.sun_path, sizeof name.sun_path);
  return connected(reinterpret_cast<const sockaddr*>(&name), sizeof name, timeout);
}

expected<void, std::string> api_socket::shake_hands(std::shared_ptr<const runtime::tls_context> authority,
                                                    std::string_view node, deadline until) {
  tls_.emplace(std::move(authority), runtime::tls_session::side::client, unsent_);
  while (!tls_->established()) {
    std::array<std::byte, 1> unasked{};
    const auto came = read_records(until);
    const auto opened = came ? open_records(unasked) : unexpected{came.error()};
    if (opened && *opened > 0)
      return unexpected{std::string{"the server sent data before the request"}};
    if (!opened && opened.error() == socket_stop::no_tls)
      return unexpected{std::string{"the server does not use TLS; its cluster file or version differs from ours"}};
    if (!opened && opened.error() == socket_stop::ended)
      return unexpected{failure_};
    if (!tls_->established() && clock::now() >= until)
      return unexpected{std::string{"no answer"}};
  }
  if (!tls_->certifies(node))
    return unexpected{"the server's certificate is for " + tls_->peer_names() + ", not for " + std::string{node}};
  return {};
}

expected<std::size_t, socket_stop> api_socket::receive(std::span<char> into, deadline until) {
  if (!tls_)
    return read(std::as_writable_bytes(into), until);
  // Records without data may come without end: the deadline counts while there is something to read, too.
  for (bool has_read = false;; has_read = true) {
    if (auto opened = open_records(std::as_writable_bytes(into)); !opened || *opened > 0)
      return opened;
    if (has_read && clock::now() >= until)
      return unexpected{socket_stop::late};
    if (const auto came = read_records(until); !came)
      return unexpected{came.error()};
  }
}

expected<std::size_t, socket_stop> api_socket::send(std::string_view text, deadline until) {
  const auto plain = std::as_bytes(std::span{text});
  if (!tls_)
    return write(plain, until);
  if (!tls_->established())
    return end("TLS is not established");
  if (const auto room = flush(until); !room)
    return unexpected{room.error()};
  const auto taken = std::min(plain.size(), record_bytes);
  tls_->send(plain.first(taken), unsent_);
  return taken;
}

expected<void, socket_stop> api_socket::flush(deadline until) {
  while (!unsent_.empty()) {
    const auto sent = write(unsent_, until);
    if (!sent)
      return unexpected{sent.error()};
    unsent_.erase(unsent_.begin(), unsent_.begin() + static_cast<std::ptrdiff_t>(*sent));
  }
  return {};
}

void api_socket::end_sending() {
  if (tls_)
    tls_->close(unsent_);
  (void)flush(at_once);
  ::shutdown(fd(), SHUT_WR);
}

expected<std::size_t, socket_stop> api_socket::read(std::span<std::byte> into, deadline until) {
  do {
    const auto got = ::recv(fd(), into.data(), into.size(), MSG_DONTWAIT);
    if (got > 0)
      return static_cast<std::size_t>(got);
    if (got == 0 || !may_be_repeated(errno))
      return end(got == 0 ? "the peer closed the connection" : std::strerror(errno));
  } while (await(fd(), POLLIN, until));
  return unexpected{socket_stop::late};
}

expected<std::size_t, socket_stop> api_socket::write(byte_view from, deadline until) {
  do {
    const auto sent = ::send(fd(), from.data(), from.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0)
      return static_cast<std::size_t>(sent);
    if (!may_be_repeated(errno))
      return end(std::strerror(errno));
  } while (await(fd(), POLLOUT, until));
  return unexpected{socket_stop::late};
}

expected<std::size_t, socket_stop> api_socket::open_records(std::span<std::byte> into) {
  auto plain = tls_->receive(unseen_, into, unsent_);
  if (!plain && plain.error().what == runtime::tls_error::kind::no_tls) {
    tls_.reset();
    return unexpected{socket_stop::no_tls};
  }
  if (!plain) {
    (void)flush(at_once); // the alert
    return end(std::move(plain.error().text));
  }
  if (unsent_.size() > max_unsent_bytes)
    return end("the peer has stopped reading");
  if (plain->empty() && tls_->peer_closed())
    return end("the peer closed the connection");
  return plain->size();
}

expected<void, socket_stop> api_socket::read_records(deadline until) {
  (void)flush(until); // what it may be waiting for; one who is gone is found by reading
  wire_.resize(record_bytes);
  const auto got = read(wire_, until);
  if (!got)
    return unexpected{got.error()};
  unseen_ = byte_view{wire_}.first(*got);
  return {};
}

unexpected<socket_stop> api_socket::end(std::string why) {
  failure_ = std::move(why);
  return unexpected{socket_stop::ended};
}

} // namespace glocal::node
