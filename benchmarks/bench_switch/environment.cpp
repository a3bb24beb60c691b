#include "benchmarks/bench_switch/environment.hpp"

#include "dataplane/classify/huge_memory.hpp"

#include <rte_eal.h>

#include <string>
#include <vector>

#include <unistd.h>

namespace glocal::bench {

bool has_huge_pages() {
  static const bool has = dataplane::expected_page_kind() == dataplane::page_kind::huge_tlb;
  return has;
}

bool start_environment(unsigned core, std::size_t megabytes) {
  std::vector<std::string> words{"bench_switch",  "-l", std::to_string(core),     "--no-pci", "--no-telemetry",
                                 "--log-level=1", "-m", std::to_string(megabytes)};
  if (has_huge_pages()) {
    words.insert(words.end(), {"--in-memory", "--single-file-segments"});
  } else {
    words.insert(words.end(), {"--no-huge", "--no-shconf", "--file-prefix=bench_switch" + std::to_string(::getpid())});
  }
  std::vector<char*> arguments;
  for (auto& word : words)
    arguments.push_back(word.data());
  return rte_eal_init(static_cast<int>(arguments.size()), arguments.data()) >= 0;
}

} // namespace glocal::bench
