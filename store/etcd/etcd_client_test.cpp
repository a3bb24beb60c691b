#include "store/etcd/etcd_client.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <future>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace glocal::store;
using namespace std::chrono_literals;

TEST_CASE("what is unsent of a call that was given up is never sent") {
  // Takes in little, as does one behind a link that is down.
  const int listener = socket(AF_INET, SOCK_STREAM, 0), least = 1;
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t length = sizeof address;
  REQUIRE(setsockopt(listener, SOL_SOCKET, SO_RCVBUF, &least, sizeof least) == 0);
  REQUIRE(bind(listener, reinterpret_cast<sockaddr*>(&address), length) == 0);
  REQUIRE(listen(listener, 8) == 0);
  REQUIRE(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &length) == 0);

  const std::string body(12'000, 'x');
  std::promise<bool> may_have_happened;
  etcd_client client{{.endpoints = {"http://127.0.0.1:" + std::to_string(ntohs(address.sin_port))}}};
  client.ask("/v3/kv/txn", body, 20s, true, [&](const etcd_client::reply& got) {
    may_have_happened.set_value(got.may_have_happened);
    return true;
  });
  REQUIRE(may_have_happened.get_future().get());

  const int connection = accept(listener, nullptr, nullptr);
  std::size_t arrived = 0;
  std::array<char, 4096> room;
  for (ssize_t got = 0; (got = read(connection, room.data(), room.size())) > 0;)
    arrived += static_cast<std::size_t>(got);
  CHECK(arrived < body.size());
  close(connection);
  close(listener);
}
