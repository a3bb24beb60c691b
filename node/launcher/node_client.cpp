#include "node/launcher/node_client.hpp"

#include <httplib.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <functional>
#include <utility>

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

namespace glocal::node {
namespace {

/// A machine that is off says nothing, and the next node is to be asked in time. Long enough for a second SYN.
constexpr std::chrono::milliseconds tcp_connect_time{1500};

httplib::Headers headers_for(const node_address& where) {
  httplib::Headers out{{"Host", where.tcp ? to_string(*where.tcp) : "glocal"}};
  if (!where.token.empty())
    out.emplace("Authorization", "Bearer " + where.token);
  return out;
}

struct http_client : httplib::Client {
  http_client(const node_address& where, std::chrono::milliseconds timeout)
      : Client{where.tcp ? to_string(where.tcp->address) : where.socket.string(), where.tcp ? where.tcp->port : 0} {
    if (where.tcp)
      set_tcp_nodelay(true);
    else
      set_address_family(AF_UNIX);
    set_connection_timeout(where.tcp ? std::min(timeout, tcp_connect_time) : timeout);
    set_read_timeout(timeout);
    set_write_timeout(timeout);
  }
};

call_failure meaning(httplib::Error why) {
  return why == httplib::Error::Connection || why == httplib::Error::ConnectionTimeout ? call_failure::not_sent
                                                                                       : call_failure::unknown;
}

/// Of a head or of a refusal: no node says more.
constexpr std::size_t most_said = std::size_t{64} << 10;

/// @param how asks, and leaves what the node says in the string or in the result.
expected<std::string, ask_error>
talk(const node_address& where, const std::string& target, std::chrono::milliseconds timeout,
     const std::function<httplib::Result(httplib::Client&, const httplib::Headers&, std::string&)>& how) {
  if (!where.obstacle.empty())
    return unexpected{ask_error{ask_error::kind::unreachable, 0, where.obstacle}};
  http_client client{where, timeout};
  std::string body;
  const auto answer = how(client, headers_for(where), body);
  if (!answer)
    return unexpected{
        ask_error{ask_error::kind::unreachable, 0, to_string(where) + ": " + httplib::to_string(answer.error())}};
  if (answer->status == 401)
    return unexpected{ask_error{ask_error::kind::unreachable, 0, to_string(where) + ": it does not take the token"}};
  if (answer->status != 200)
    return unexpected{ask_error{ask_error::kind::refused, answer->status,
                                target + ": HTTP status " + std::to_string(answer->status) +
                                    (body.empty() ? "" : ": " + body.substr(0, 400))}};
  return body;
}

using clock = std::chrono::steady_clock;

/// A connection to a node.
class connection {
public:
  explicit connection(const node_address& where) {
    if (where.tcp)
      connect(*where.tcp);
    else if (!where.socket.empty())
      connect(where.socket.native());
  }
  ~connection() {
    if (fd_ >= 0)
      ::close(fd_);
  }
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  [[nodiscard]] bool is_connected() const { return connected_; }
  [[nodiscard]] bool send(std::string_view text) const {
    return ::send(fd_, text.data(), text.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(text.size());
  }
  /// Appends to `into` what comes within `patience`. False at the end of the stream.
  [[nodiscard]] bool receive(std::string& into, std::chrono::milliseconds patience) const {
    pollfd watched{fd_, POLLIN, 0};
    if (::poll(&watched, 1, static_cast<int>(patience.count())) <= 0)
      return true;
    char buffer[65536];
    const auto got = ::recv(fd_, buffer, sizeof buffer, MSG_DONTWAIT);
    if (got > 0)
      into.append(buffer, static_cast<std::size_t>(got));
    return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
  }

private:
  void connect(const std::string& path) {
    sockaddr_un to{};
    to.sun_family = AF_UNIX;
    if (path.size() >= sizeof to.sun_path)
      return;
    path.copy(to.sun_path, path.size());
    connect(*reinterpret_cast<const sockaddr*>(&to), sizeof to);
  }
  void connect(const endpoint& to) {
    addrinfo wanted{}, *found = nullptr;
    wanted.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    if (::getaddrinfo(to_string(to.address).c_str(), std::to_string(to.port).c_str(), &wanted, &found) != 0)
      return;
    connect(*found->ai_addr, found->ai_addrlen);
    ::freeaddrinfo(found);
  }
  void connect(const sockaddr& to, socklen_t size) {
    fd_ = ::socket(to.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    // It waits while others wait to be taken, and not for ever: the node may be stopped.
    const timeval patience{3, 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    connected_ = ::connect(fd_, &to, size) == 0;
  }

  int fd_ = -1;
  bool connected_ = false;
};

} // namespace

expected<node_answer, call_failure> call_node(const node_address& where, const std::string& target,
                                              const std::optional<std::string>& body,
                                              std::chrono::milliseconds timeout) {
  if (!where.obstacle.empty())
    return unexpected{call_failure::not_sent};
  http_client client{where, timeout};
  const auto headers = headers_for(where);
  auto answer = body ? client.Post(target, headers, *body, "application/json") : client.Get(target, headers);
  if (answer)
    return node_answer{answer->status, std::move(answer->body)};
  return unexpected{meaning(answer.error())};
}

expected<node_answer, call_failure> fetch_from_node(const node_address& where, const std::string& target,
                                                    std::chrono::milliseconds silence,
                                                    const std::function<bool(std::string_view)>& take) {
  if (!where.obstacle.empty())
    return unexpected{call_failure::not_sent};
  node_answer out;
  const auto answer = http_client{where, silence}.Get(
      target, headers_for(where),
      [&](const httplib::Response& head) {
        out.status = head.status;
        return true;
      },
      [&](const char* from, std::size_t size) {
        return out.status == 200 ? take({from, size}) : out.body.append(from, size).size() <= most_said;
      });
  if (!answer)
    return unexpected{meaning(answer.error())};
  return out;
}

expected<node_answer, call_failure> stream_node(const node_address& where, const std::string& target,
                                                std::chrono::milliseconds silence,
                                                const std::function<bool(std::string_view)>& take,
                                                const std::function<bool()>& go_on) {
  constexpr std::chrono::milliseconds step{100};
  const connection node{where};
  auto request = "GET " + target + " HTTP/1.1\r\n";
  for (const auto& [name, value] : headers_for(where))
    request.append(name).append(": ").append(value).append("\r\n");
  if (!node.is_connected() || !node.send(request + "Connection: close\r\n\r\n"))
    return unexpected{call_failure::not_sent};
  std::string text;
  node_answer out;
  auto heard = clock::now();
  for (bool more = true; more && go_on() && clock::now() - heard < silence;) {
    const auto had = text.size();
    more = node.receive(text, step);
    if (text.size() > had)
      heard = clock::now();
    if (out.status == 0) {
      const auto end = text.find("\r\n\r\n");
      if (end == std::string::npos && text.size() < most_said)
        continue;
      if (end == std::string::npos || text.size() < 12 || !text.starts_with("HTTP/1."))
        return unexpected{call_failure::unknown};
      std::from_chars(text.data() + 9, text.data() + 12, out.status);
      text.erase(0, end + 4);
    }
    if (out.status == 200 && !text.empty() && !take(std::exchange(text, {})))
      return out;
    if (text.size() > most_said)
      return unexpected{call_failure::unknown};
  }
  if (out.status == 0)
    return unexpected{call_failure::unknown};
  out.body = std::move(text);
  return out;
}

expected<std::string, ask_error> ask_node(const node_address& where, const std::string& target,
                                          std::chrono::milliseconds timeout) {
  return talk(where, target, timeout, [&](auto& client, const auto& headers, std::string& body) {
    // Into one allocation: an answer may have megabytes, and growing by doubling would touch several times its pages.
    constexpr std::size_t most_reserved = std::size_t{64} << 20;
    return client.Get(
        target, headers,
        [&](const httplib::Response& head) {
          body.reserve(std::min(most_reserved, head.get_header_value<std::uint64_t>("Content-Length")));
          return true;
        },
        [&](const char* from, std::size_t size) {
          body.append(from, size);
          return true;
        });
  });
}

expected<std::string, ask_error> tell_node(const node_address& where, const std::string& target,
                                           const std::string& post_body, std::chrono::milliseconds timeout) {
  return talk(where, target, timeout, [&](auto& client, const auto& headers, std::string& body) {
    auto result = client.Post(target, headers, post_body, "application/json");
    if (result)
      body = std::move(result->body);
    return result;
  });
}

} // namespace glocal::node
