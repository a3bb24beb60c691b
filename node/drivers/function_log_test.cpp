#include "node/drivers/function_log.hpp"

#include <catch2/catch.hpp>

#include <fstream>

#include <sys/stat.h>
#include <unistd.h>

namespace glocal::node {
namespace {

struct scratch_log {
  ~scratch_log() { std::filesystem::remove(path); }
  void write(const std::string& text) const { std::ofstream{path, std::ios::app} << text; }

  std::filesystem::path path = "/tmp/function_log_test." + std::to_string(::getpid());
};

TEST_CASE_METHOD(scratch_log, "the last output is that of the last step, on one harmless line") {
  CHECK(last_output_in(path).empty());
  write("of an earlier step, without a line's end");
  note_in_log(path, "step\n2");
  CHECK(last_output_in(path).empty());
  write("1\n2\nError: no such chain\r\n\nadd rule \x1b[2J\xff\n   ^^^^\n5\n");
  CHECK(last_output_in(path) == "2 | Error: no such chain | add rule \\u001b[2J\uFFFD | 5");
  CHECK_THAT(read_log(path), Catch::StartsWith("of an earlier step"));
}

TEST_CASE_METHOD(scratch_log, "a log that has grown gives its space back, and keeps its end") {
  write(std::string(20 * kept_log_bytes, 'x') + "the end");
  trim_log(path);
  struct stat status{};
  REQUIRE(::stat(path.c_str(), &status) == 0);
  CHECK(static_cast<std::size_t>(status.st_blocks) * S_BLKSIZE <= 2 * kept_log_bytes);
  CHECK(read_log(path) == std::string(kept_log_bytes - 7, 'x') + "the end");
}

} // namespace
} // namespace glocal::node
