// Any bytes as a file of questions: they are refused with a line and a cause, or give questions that a node takes.

#include "tools/glocal/sets/nat_questions.hpp"

#include <cstdlib>
#include <sstream>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace glocal;
  const std::string text{reinterpret_cast<const char*>(data), size};
  for (const auto* start : {"", "ip,port,time,zone\n", "ip;time\n198.51.100.7;2027-01-08", "ip;time\n198.51.100.7;"}) {
    std::istringstream file{start + text};
    const auto read = cli::read_nat_questions(file, cli::clock_zone::named("+01:00").value());
    if (!read && (read.error().line == 0 || read.error().why.empty()))
      std::abort();
    for (const auto& each : read.value_or(std::vector<cli::nat_question>{}))
      if (each.from < cli::wall_ms{} || each.to < each.from || !parse_ip(each.outer.substr(0, each.outer.find(':'))))
        std::abort();
  }
  return 0;
}
