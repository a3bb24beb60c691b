// The client with a real etcd that has users. TLS, and whole nodes: tests/system/security/test_secured_etcd.py.

#include "store/etcd/etcd_client.hpp"
#include "store/etcd/etcd_codec.hpp"
#include "tests/etcd/etcd_cluster.hpp"

#include <catch2/catch.hpp>

#include <condition_variable>
#include <deque>
#include <future>

namespace glocal::store {

TEST_CASE("a stream whose token has ended gets another by itself, and its owner hears nothing of that") {
  using namespace std::chrono_literals;
  const test::etcd_cluster cluster{1};
  std::mutex mutex;
  std::condition_variable heard;
  std::deque<std::string> lines;
  const auto next_line = [&] {
    std::unique_lock lock{mutex};
    REQUIRE(heard.wait_for(lock, 60s, [&] { return !lines.empty(); }));
    auto out = std::move(lines.front());
    lines.pop_front();
    return out;
  };
  etcd_client client{{.endpoints = cluster.endpoints(),
                      .attempt_timeout = 30s,
                      .stream_time = 1h,
                      .access = {"", "", "", "root", "secret"}}};
  const auto order = [&](const std::string& path, const std::string& body) {
    const auto status = std::make_shared<std::promise<long>>();
    client.ask("/v3/auth/" + path, body, 60s, false,
               [status](const etcd_client::reply& got) { return status->set_value(got.status), true; });
    REQUIRE(status->get_future().get() == 200);
  };
  const std::string root = R"({"name":"root","password":"secret"})";
  order("user/add", root);
  order("user/grant", R"({"user":"root","role":"root"})");
  order("enable", "{}");
  const auto stream = client.stream(
      "/v3/watch", [] { return etcd::watch_request("/p/", 0); },
      [&](std::string_view line) {
        const std::lock_guard lock{mutex};
        lines.emplace_back(line);
        heard.notify_all();
        return true;
      });
  CHECK_THAT(next_line(), Catch::Contains("created") && !Catch::Contains("canceled"));
  order("user/changepw", root); // ends the user's tokens
  client.restart(stream, false);
  CHECK_THAT(next_line(), Catch::Contains("created") && !Catch::Contains("canceled"));
}

} // namespace glocal::store
