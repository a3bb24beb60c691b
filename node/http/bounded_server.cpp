#include "node/http/bounded_server.hpp"

#include "base/os/thread.hpp"
#include "base/socket_address.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <utility>

#include <pwd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace glocal::node {
namespace {

using clock = std::chrono::steady_clock;

/// The library matches a Range header with std::regex before anybody can look at it. That recurses for each character,
/// of up to 8,192.
constexpr std::size_t stack_bytes = std::size_t{8} << 20;

/// Set while the accepting thread itself has to turn a connection away.
thread_local bool too_many = false;

/// Of the connection that this thread serves.
thread_local std::atomic<bool>* is_trusted_here = nullptr;

/// What a handler handed its connection to.
thread_local std::shared_ptr<event_stream> taken;

/// A thread a connection, made when none is idle; one that was idle for a while ends. httplib's own pool makes all of
/// them at once and takes whatever comes; this one turns away what is too much.
class bounded_queue : public httplib::TaskQueue {
public:
  /// @param waits for room, because some of those that it has taken are about to end.
  bounded_queue(std::size_t threads, std::size_t most, bool waits)
      : most_threads_{threads}, most_{most}, waits_{waits} {}

  /// Nothing in httplib 0.11; in 0.18, whether the connection was taken.
  using taken_result = decltype(std::declval<httplib::TaskQueue&>().enqueue({}));

  taken_result enqueue(std::function<void()> serve) override {
    std::unique_lock lock{mutex_};
    if (waits_)
      room_.wait_for(lock, std::chrono::seconds{1}, [this] { return open_ < most_; });
    if (open_ >= most_) {
      lock.unlock();
      too_many = true;
      serve();
      too_many = false;
      return static_cast<taken_result>(true);
    }
    ++open_;
    jobs_.push_back(std::move(serve));
    for (auto& ended : std::exchange(ended_, {}))
      ended.join(); // it is on its last line
    if (idle_ < jobs_.size() && threads_.size() < most_threads_) {
      const auto place = threads_.emplace(threads_.end());
      *place = std::thread{[this, place] { work(place); }};
    } else {
      work_.notify_one();
    }
    return static_cast<taken_result>(true);
  }
  void shutdown() override {
    {
      const std::lock_guard lock{mutex_};
      ending_ = true;
    }
    work_.notify_all();
    // None is made any more: the accepting thread is the one that shuts down.
    for (auto& thread : threads_)
      thread.join();
    for (auto& thread : ended_)
      thread.join();
    threads_.clear();
    ended_.clear();
  }

private:
  static constexpr std::chrono::seconds idle_time{10};

  void work(std::list<std::thread>::iterator self) {
    std::unique_lock lock{mutex_};
    for (;;) {
      ++idle_;
      work_.wait_for(lock, idle_time, [this] { return ending_ || !jobs_.empty(); });
      --idle_;
      if (jobs_.empty()) {
        if (!ending_)
          ended_.splice(ended_.end(), threads_, self);
        return;
      }
      auto serve = std::move(jobs_.front());
      jobs_.pop_front();
      lock.unlock();
      serve();
      lock.lock();
      --open_;
      room_.notify_one();
    }
  }

  const std::size_t most_threads_, most_;
  const bool waits_;
  std::mutex mutex_;
  std::condition_variable work_, room_;
  /// Guarded by mutex_. Connections taken and not ended, those that wait, threads that do.
  std::size_t open_ = 0, idle_ = 0;
  std::deque<std::function<void()>> jobs_;
  std::list<std::thread> threads_, ended_;
  bool ending_ = false;
};

/// Who has connected to a Unix socket; empty for other sockets.
std::string unix_user_at(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (socket_address own; ::getsockname(socket, own.get(), &own.size) != 0 || own.storage.ss_family != AF_UNIX ||
                          ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
    return {};
  passwd entry{}, *found = nullptr;
  std::array<char, 4096> texts{};
  (void)::getpwuid_r(peer.uid, &entry, texts.data(), texts.size(), &found);
  return "Unix user " + (found != nullptr ? std::string{found->pw_name} + ' ' : "") + "(uid " +
         std::to_string(peer.uid) + ')';
}

/// A connection whose reads and writes end by a deadline for the whole request and the whole answer.
class deadline_stream : public httplib::Stream {
public:
  deadline_stream(api_socket& connection, const bounded_server::limits& limits)
      : connection_{connection}, limits_{limits} {}

  enum class trouble { none, late, too_large, no_tls };

  /// Waits for the first byte of the next request; false when none comes.
  bool await_request() {
    read_bytes_ = 0;
    most_bytes_ = limits_.max_head_bytes;
    head_bytes_ = 0;
    deadline_ = clock::now() + limits_.idle_time;
    if (begin_ == end_ && !fill())
      return false;
    trouble_ = trouble::none;
    deadline_ = clock::now() + limits_.request_time;
    read_bytes_ = end_ - begin_;
    written_bytes_ = 0;
    return true;
  }
  /// The head is in and a body may follow.
  void head_is_in() {
    most_bytes_ = read_bytes_ + limits_.max_body_bytes;
    head_bytes_ = consumed();
  }
  /// Of what follows the head, taken by the library.
  [[nodiscard]] std::size_t body_bytes() const { return consumed() - head_bytes_; }
  [[nodiscard]] bool has_head() const { return head_bytes_ > 0; }
  /// Debian 13's library gives up a line of that length by itself, without an answer.
  [[nodiscard]] bool has_endless_head() const { return !has_head() && consumed() >= most_bytes_; }
  [[nodiscard]] trouble what_was_wrong() const { return trouble_; }

  /// What has come and was not read.
  [[nodiscard]] byte_view unread() const { return std::as_bytes(std::span{buffer_}).subspan(begin_, end_ - begin_); }

  // Reads and writes wait by themselves.
  [[nodiscard]] bool is_readable() const override { return true; }
  [[nodiscard]] bool is_writable() const override { return true; }

  ssize_t read(char* to, size_t size) override {
    if (begin_ == end_ && !fill())
      return -1;
    const auto taken = std::min(size, end_ - begin_);
    std::memcpy(to, buffer_.data() + begin_, taken);
    begin_ += taken;
    return static_cast<ssize_t>(taken);
  }

  ssize_t write(const char* from, size_t size) override {
    // What httplib would answer to a request that broke off says less than what is known here.
    if (trouble_ != trouble::none)
      return -1;
    if (taken)
      return static_cast<ssize_t>(size); // the stream has its own head
    if (written_bytes_ == 0)
      write_start_ = clock::now();
    const auto until = write_start_ + limits_.write_grace +
                       std::chrono::milliseconds{written_bytes_ * 1000 / limits_.min_write_bytes_per_s};
    const auto sent = connection_.send({from, size}, until);
    if (!sent || !connection_.flush(until))
      return -1;
    written_bytes_ += *sent;
    return static_cast<ssize_t>(*sent);
  }

  void get_remote_ip_and_port(std::string& ip, int& port) const override { name(::getpeername, ip, port); }
  void get_local_ip_and_port(std::string& ip, int& port) const override { name(::getsockname, ip, port); }
  [[nodiscard]] socket_t socket() const override { return connection_.fd(); }

private:
  template <class Get>
  void name(Get get, std::string& ip, int& port) const {
    if (socket_address of; get(socket(), of.get(), &of.size) == 0 && of.storage.ss_family != AF_UNIX) {
      ip = to_string(address_in(of.get()));
      port = port_in(of.get());
    }
  }

  [[nodiscard]] std::size_t consumed() const { return read_bytes_ - (end_ - begin_); }

  /// More into the buffer, which is empty.
  bool fill() {
    if (read_bytes_ >= most_bytes_) {
      trouble_ = trouble::too_large;
      return false;
    }
    const auto got = connection_.receive(buffer_, deadline_);
    if (!got) {
      if (got.error() != socket_stop::ended)
        trouble_ = got.error() == socket_stop::late ? trouble::late : trouble::no_tls;
      return false;
    }
    begin_ = 0;
    end_ = *got;
    read_bytes_ += end_;
    return true;
  }

  api_socket& connection_;
  const bounded_server::limits& limits_;
  std::array<char, 4096> buffer_;
  std::size_t begin_ = 0, end_ = 0, read_bytes_ = 0, head_bytes_ = 0, most_bytes_ = 0, written_bytes_ = 0;
  clock::time_point deadline_, write_start_;
  trouble trouble_ = trouble::none;
};

/// What a client still sends while it is told that it is refused: closing with that unread would make its kernel throw
/// the answer away (RFC 9112, 9.6).
void drain(api_socket& connection) {
  constexpr auto patience = std::chrono::milliseconds{100};
  constexpr std::size_t most = std::size_t{4} << 20;
  connection.end_sending();
  std::array<char, 4096> ignored;
  const auto end = clock::now() + patience;
  for (std::size_t got = 0; got < most && clock::now() < end;) {
    const auto more = connection.receive(ignored, end);
    if (!more)
      return;
    got += *more;
  }
}

/// An answer that needs no request. Sent as far as the socket takes it: whoever gets it has no claim on our time.
void say(api_socket& connection, const char* status, const std::string& reason) {
  const auto body = R"({"error":")" + reason + R"("})";
  const auto text = std::string{"HTTP/1.1 "} + status + "\r\nContent-Type: application/json\r\nConnection: close\r\n" +
                    (std::string_view{status}.starts_with("503") ? "Retry-After: 1\r\n" : "") +
                    "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  (void)connection.send(text, api_socket::at_once);
}

/// Of a Content-Length; nothing when it is none.
std::optional<std::size_t> length_of(const std::string& header) {
  std::size_t out = 0;
  const auto [end, failure] = std::from_chars(header.data(), header.data() + header.size(), out);
  if (!header.empty() && (failure != std::errc{} || end != header.data() + header.size()))
    return std::nullopt;
  return out;
}

/// The library would copy an answer for each of thousands of ranges, inflate a body to any size, match the headers of a
/// form's parts by recursion, and compress at Brotli's slowest.
void ignore_unbounded_wishes(httplib::Request& request) {
  request.ranges.clear();
  request.headers.erase("Content-Encoding");
  if (request.is_multipart_form_data())
    request.headers.erase("Content-Type");
  const bool takes_gzip = request.get_header_value("Accept-Encoding").find("gzip") != std::string::npos;
  request.headers.erase("Accept-Encoding");
  if (takes_gzip)
    request.set_header("Accept-Encoding", "gzip");
}

} // namespace

bounded_server::bounded_server(const limits& bounds, event_streams* streams) : limits_{bounds}, streams_{streams} {
  widen_stacks(stack_bytes);
  set_payload_max_length(limits_.max_body_bytes);
  new_task_queue = [this] {
    const std::size_t spare = limits_.has_strangers ? 8 : 0; // for those that come to take a stranger's place
    return new bounded_queue{limits_.threads + spare, limits_.max_connections + spare, limits_.has_strangers};
  };
  // What its answers say of the connection.
  set_keep_alive_max_count(limits_.max_requests_per_connection);
  set_keep_alive_timeout(std::chrono::duration_cast<std::chrono::seconds>(limits_.idle_time).count());
  // The library would let a second process take a share of the port's connections (SO_REUSEPORT).
  set_socket_options([](socket_t sock) {
    const int yes = 1;
    ::setsockopt(sock, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  });
}

bounded_server::~bounded_server() {
  {
    const std::lock_guard lock{mutex_};
    ending_ = true;
    for (const auto& each : open_)
      ::shutdown(each.sock, SHUT_RDWR);
  }
  stop();
  if (acceptor_.joinable())
    acceptor_.join();
}

expected<std::uint16_t, std::string> bounded_server::start(const endpoint& where,
                                                           std::shared_ptr<const runtime::tls_context> certificate) {
  certificate_ = std::move(certificate);
  const auto host = to_string(where.address);
  errno = 0;
  int port = where.port;
  if (port == 0)
    port = bind_to_any_port(host);
  else if (!bind_to_port(host, port))
    port = -1;
  if (port <= 0)
    return unexpected{"the API can't listen on " + to_string(where) + ": " +
                      (errno == 0 ? "the address is not usable" : std::strerror(errno))};
  listen_on_a_thread();
  return static_cast<std::uint16_t>(port);
}

expected<void, std::string> bounded_server::start(const std::filesystem::path& socket) {
  if (socket.native().size() >= sizeof(sockaddr_un{}.sun_path))
    return unexpected{socket.string() + " is too long for a Unix socket path"};
  std::error_code ignored;
  std::filesystem::remove(socket, ignored);
  set_address_family(AF_UNIX);
  const auto former = ::umask(0177);
  // A Unix socket has no port; the library wants one that is not 0.
  const bool bound = bind_to_port(socket.string(), 80);
  const auto why = errno;
  ::umask(former);
  if (!bound)
    return unexpected{"can't listen on " + socket.string() + ": " + std::strerror(why)};
  listen_on_a_thread();
  return {};
}

void bounded_server::listen_on_a_thread() {
  // The library lets five wait to be accepted; a Unix socket refuses the sixth of those who can't wait, as curl can't.
  (void)::listen(svr_sock_, SOMAXCONN);
  acceptor_ = std::thread{[this] { listen_after_bind(); }};
  while (!is_running())
    std::this_thread::yield();
}

void bounded_server::hand_over(std::shared_ptr<event_stream> stream) {
  taken = std::move(stream);
}

void bounded_server::trust() {
  if (is_trusted_here != nullptr)
    *is_trusted_here = true;
}

bool bounded_server::make_room() {
  std::map<ip_address, std::size_t> strangers;
  for (const auto& each : open_)
    strangers[each.peer] += each.is_trusted || each.has_given_way ? 0 : 1;
  const auto rank = [&](const open_connection& one) {
    return one.is_trusted || one.has_given_way ? 0 : strangers.at(one.peer);
  };
  const auto victim = std::ranges::max_element(open_, {}, rank);
  if (victim == open_.end() || rank(*victim) == 0)
    return false;
  victim->has_given_way = true;
  ::shutdown(victim->sock, SHUT_RDWR);
  return true;
}

bool bounded_server::process_and_close_socket(socket_t sock) {
  std::unique_lock lock{mutex_};
  const auto staying = static_cast<std::size_t>(std::ranges::count(open_, false, &open_connection::has_given_way));
  const bool has_room = !too_many && (!limits_.has_strangers || staying < limits_.max_connections || make_room());
  api_socket connection{sock, has_room ? certificate_ : nullptr};
  if (!has_room) {
    lock.unlock();
    if (!certificate_) // a handshake would keep this thread from accepting
      say(connection, "503 Service Unavailable", "too many connections at once; try again");
    connection.end_sending();
    return true;
  }
  const auto own = open_.emplace(open_.end());
  own->sock = sock;
  if (socket_address peer; limits_.has_strangers && ::getpeername(sock, peer.get(), &peer.size) == 0)
    own->peer = address_in(peer.get());
  lock.unlock();
  is_trusted_here = &own->is_trusted;
  const bool ours = serve(connection);
  is_trusted_here = nullptr;
  lock.lock();
  open_.erase(own);
  lock.unlock();
  if (ours)
    connection.end_sending();
  else
    streams_->attach(std::exchange(taken, nullptr), std::move(connection));
  return true;
}

bool bounded_server::serve(api_socket& connection) {
  deadline_stream stream{connection, limits_};
  std::string user;
  const auto process = [&](bool is_last, bool& closed, const auto& prepare) {
    if constexpr (requires { this->process_request(stream, is_last, closed, prepare); }) {
      return this->process_request(stream, is_last, closed, prepare);
    } else { // httplib 0.18 no longer asks the stream for the client's address
      std::string address;
      int port = 0;
      stream.get_remote_ip_and_port(address, port);
      return this->process_request(stream, address, port, {}, 0, is_last, closed, prepare);
    }
  };
  for (std::size_t left = limits_.max_requests_per_connection; left > 0; --left) {
    {
      const std::lock_guard lock{mutex_};
      if (ending_)
        return true;
    }
    const bool is_asked = stream.await_request();
    if (stream.what_was_wrong() == deadline_stream::trouble::no_tls || runtime::looks_like_tls(stream.unread())) {
      say(connection, "400 Bad Request",
          certificate_ ? "this API needs TLS: use https://" : "this API does not use TLS: use http://");
      drain(connection);
      return true;
    }
    if (!is_asked)
      return true;
    std::optional<std::size_t> body;
    bool closed = false;
    const bool answered = process(left == 1, closed, [&](httplib::Request& request) {
      ignore_unbounded_wishes(request);
      // Only where it is logged: looking a user up may ask a directory service.
      if (request.remote_addr.empty() && request.method == "POST")
        request.remote_addr = user.empty() ? user = unix_user_at(connection.fd()) : user;
      if (!request.has_header("Transfer-Encoding"))
        body = length_of(request.get_header_value("Content-Length"));
      stream.head_is_in();
    });
    if (taken)
      return false;
    if (stream.what_was_wrong() == deadline_stream::trouble::late)
      say(connection, "408 Request Timeout", "the request did not arrive in time");
    if (stream.what_was_wrong() == deadline_stream::trouble::too_large || (!answered && stream.has_endless_head()))
      stream.has_head() ? say(connection, "413 Payload Too Large", "the body is too large")
                        : say(connection, "431 Request Header Fields Too Large", "the request is too large");
    // A body that a refusal left unread would be taken for the next request.
    if (!answered || !body || stream.body_bytes() != *body) {
      drain(connection);
      return true;
    }
    if (closed)
      return true;
  }
  return true;
}

} // namespace glocal::node
