#include "store/etcd/etcd_client.hpp"

#include "base/descriptor.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <future>
#include <thread>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace glocal::store;
using namespace std::chrono_literals;

namespace {

/// Where a client expects etcd.
struct listening {
  const glocal::descriptor listener{socket(AF_INET, SOCK_STREAM, 0)};
  std::string url;

  listening() {
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t length = sizeof address;
    REQUIRE(bind(listener.get(), reinterpret_cast<sockaddr*>(&address), length) == 0);
    REQUIRE(listen(listener.get(), 8) == 0);
    REQUIRE(getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &length) == 0);
    url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
};

} // namespace

TEST_CASE_METHOD(listening, "what is unsent of a call that was given up is never sent") {
  // Takes in little, as does one behind a link that is down.
  const int least = 1;
  REQUIRE(setsockopt(listener.get(), SOL_SOCKET, SO_RCVBUF, &least, sizeof least) == 0);

  const std::string body(12'000, 'x');
  std::promise<bool> may_have_happened;
  etcd_client client{{.endpoints = {url}}};
  client.ask("/v3/kv/txn", body, 20s, true, [&](const etcd_client::reply& got) {
    may_have_happened.set_value(got.may_have_happened);
    return true;
  });
  REQUIRE(may_have_happened.get_future().get());

  const int connection = accept(listener.get(), nullptr, nullptr);
  std::size_t arrived = 0;
  std::array<char, 4096> room;
  for (ssize_t got = 0; (got = read(connection, room.data(), room.size())) > 0;)
    arrived += static_cast<std::size_t>(got);
  CHECK(arrived < body.size());
  close(connection);
}

TEST_CASE_METHOD(listening, "a call whose connection was used before and ends unanswered is not repeated in secret") {
  const bool once = GENERATE(true, false);
  int arrived = 0;
  std::thread hangs_up_on_the_second{[&] {
    constexpr std::string_view ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    for (int one = 0; (one = accept(listener.get(), nullptr, nullptr)) >= 0; close(one))
      for (char letter = 0; read(one, &letter, 1) == 1;)
        if (letter == '}' && (++arrived == 2 || send(one, ok.data(), ok.size(), MSG_NOSIGNAL) < 0))
          break;
  }};
  {
    std::promise<etcd_client::reply> first, second;
    etcd_client client{{.endpoints = {url}, .attempt_timeout = 60s}};
    const auto ask = [&](auto& reply) {
      client.ask("/v3/kv/txn", "{}", 60s, once, [&reply](const etcd_client::reply& got) {
        reply.set_value(got);
        return true;
      });
      return reply.get_future().get();
    };
    CHECK(ask(first).status == 200);
    CHECK(ask(second).may_have_happened);
  }
  shutdown(listener.get(), SHUT_RDWR);
  hangs_up_on_the_second.join();
  CHECK(arrived == (once ? 2 : 3));
}
