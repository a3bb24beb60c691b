// Any bytes as a set's head: they are refused, or are written and read back as the same.

#include "actors/sets/set_head.hpp"

#include <algorithm>
#include <cstdlib>

using namespace glocal::actors;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto head = decode_set_head({reinterpret_cast<const char*>(data), size});
  if (head && decode_set_head(encode(*head)) != head)
    std::abort();
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const auto row = encode({{7, 0, 9}, 1000, {1, 2, 300'000}, {2, 1, 14}, 64, {{3, 1, 4096}}, "+tail"});
  const auto size = index == 0 ? std::min(capacity, row.size()) : 0;
  std::copy_n(row.begin(), size, out);
  return size;
}
