#include "tests/support/child_process.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <set>

#include <filesystem>

using glocal::test::child_process;

namespace {

/// Four threads that never sleep, and share one core with a main thread that does.
child_process busy_child() {
  return child_process{"/usr/bin/python3", {"-c", R"(
import hashlib, os, sys, threading
os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
for _ in range(4):
    threading.Thread(target=hashlib.pbkdf2_hmac, args=("sha1", b"", b"", 2**30), daemon=True).start()
print("busy", flush=True)
sys.stdin.read()
os._exit(0)
)"}};
}

/// The letters of proc(5): R runs, S sleeps, T stands still, Z has ended.
std::set<char> states_of_threads(pid_t pid) {
  std::set<char> states;
  for (const auto& thread : std::filesystem::directory_iterator{"/proc/" + std::to_string(pid) + "/task"}) {
    std::string line;
    if (std::getline(std::ifstream{thread.path() / "stat"}, line))
      states.insert(line.at(line.rfind(')') + 2));
  }
  return states;
}

} // namespace

TEST_CASE("no thread of a child runs once it is stopped or killed") {
  auto child = busy_child();
  REQUIRE(child.read_line() == "busy");
  for (int round = 0; round < 200; ++round) {
    child.stop();
    REQUIRE(states_of_threads(child.pid()) == std::set{'T'});
    child.stop(); // once more does no harm
    child.resume();
  }
  child.kill();
  CHECK(states_of_threads(child.pid()) == std::set{'Z'});
  child.stop(); // nor does it wait for one that has ended
}
