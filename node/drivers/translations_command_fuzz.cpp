// What a class's `translations` command prints: any text leads to pairs that read the same when printed again.

#include "node/drivers/translations_command.hpp"

#include <cstdlib>

using namespace glocal;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto read = node::read_translations({reinterpret_cast<const char*>(data), size});
  std::string again;
  for (const auto& [original, translated] : read.pairs)
    again += to_string(original) + " = " + to_string(translated) + '\n';
  if (node::read_translations(again).pairs != read.pairs)
    std::abort();
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  constexpr std::string_view good = "tcp 10.1.0.7:51514 > 203.0.113.9:80 = tcp 198.51.100.1:7000 > 203.0.113.9:80\n"
                                    "udp [fd00::7]:53 > [2001:db8::9]:53 = udp [2001:db8::1]:9 > [2001:db8::9]:53\n";
  return index > 0 ? 0 : good.copy(reinterpret_cast<char*>(out), capacity);
}
