#include "actors/subscribers/retention_clock.hpp"

#include <catch2/catch.hpp>

#include <unistd.h>

namespace glocal::actors {
namespace {

using namespace std::chrono_literals;

struct retaining_node {
  retaining_node() = default;
  retaining_node(const retaining_node&) = delete;
  retaining_node& operator=(const retaining_node&) = delete;
  ~retaining_node() {
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
  }

  /// The clock's error stays as it is. @return how far the time of erasing is ahead of the truth then.
  std::chrono::seconds run_for(std::chrono::hours time) {
    auto said = clock->follow(truth + error, now);
    for (const auto until = now + time; now < until;)
      said = clock->follow((truth += 1h) + error, now += 1h);
    return said - truth;
  }
  void restart() { clock.emplace(file); }

  const std::filesystem::path file =
      std::filesystem::temp_directory_path() / ("glocal-retention-" + std::to_string(::getpid()));
  std::optional<retention_clock> clock{std::in_place, file};
  std::chrono::sys_seconds truth = std::chrono::sys_days{2027y / 1 / 10};
  std::chrono::seconds error{};
  std::chrono::steady_clock::time_point now{};
};

} // namespace

TEST_CASE_METHOD(retaining_node, "a clock that is a year ahead erases an hour too much for each hour that it runs") {
  CHECK(run_for(2h) == 0s);
  error = std::chrono::days{365};
  if (GENERATE(false, true))
    restart();
  CHECK(run_for(0h) == 0s);
  CHECK(run_for(3h) == 3h);
  error = {};
  CHECK(run_for(0h) == 0s);
}

TEST_CASE_METHOD(retaining_node, "a node catches up with the time that it was off") {
  CHECK(run_for(1h) == 0s);
  truth += 5h;
  restart();
  CHECK(run_for(2h) == -3h);
  CHECK(run_for(4h) == 0s);
}

TEST_CASE_METHOD(retaining_node, "a clock that begins in 1970 does not keep history for ever") {
  error = -truth.time_since_epoch();
  CHECK(run_for(1h) == error);
  error = {};
  CHECK(run_for(0h) == 0s);
}

} // namespace glocal::actors
