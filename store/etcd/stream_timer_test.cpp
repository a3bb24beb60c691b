#include "store/etcd/stream_timer.hpp"

#include <catch2/catch.hpp>

namespace glocal::store {

TEST_CASE("a silent stream is left later each time, unless its endpoint has never spoken") {
  using std::chrono::seconds;
  stream_timer timer{seconds{3}};
  stream_timer::time_point now{seconds{1000}};
  timer.tick(now);
  const auto seconds_until_left = [&] {
    int passed = 0;
    do {
      timer.tick(now += seconds{1});
      ++passed;
    } while (!timer.leave());
    return passed;
  };
  for (const int expected_seconds : {4, 7, 13, 25, 49, 49}) {
    timer.hear_heartbeat(false);
    CHECK(seconds_until_left() == expected_seconds);
  }
  CHECK(seconds_until_left() == 4);

  timer.tick(now += seconds{121});
  timer.hear_heartbeat(false);
  CHECK(seconds_until_left() == 4);
}

TEST_CASE("on a reopened stream only a heartbeat or a change is a sign of life") {
  using std::chrono::seconds;
  stream_timer timer{seconds{3}};
  timer.tick(stream_timer::time_point{seconds{1000}});
  timer.reopen();
  timer.tick(stream_timer::time_point{seconds{1004}});
  timer.hear_heartbeat(true);
  timer.hear_watch_begin();
  CHECK(timer.is_silent());
  GENERATE(false, true) ? timer.hear() : timer.hear_heartbeat(false);
  CHECK_FALSE(timer.is_silent());
}

} // namespace glocal::store
