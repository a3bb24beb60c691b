#include "base/os/shared_turn.hpp"

#include <catch2/catch.hpp>

#include <future>

TEST_CASE("who finds all turns taken waits until any of them ends") {
  using namespace std::chrono_literals;
  const auto file = std::filesystem::temp_directory_path() / ("glocal-turns-" + std::to_string(::getpid()));
  auto first = glocal::take_shared_turn(file, 2), second = glocal::take_shared_turn(file, 2);
  auto third = std::async(std::launch::async, [&] { return glocal::take_shared_turn(file, 2); });
  CHECK(third.wait_for(50ms) == std::future_status::timeout);
  second.reset();
  CHECK(third.get());
  std::filesystem::remove(file);
}

TEST_CASE("nobody waits for turns whose file can't be made") {
  CHECK_FALSE(glocal::take_shared_turn("/dev/null/turns", 1));
}
