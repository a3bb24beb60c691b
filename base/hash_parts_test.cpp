#include "base/hash_parts.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <random>
#include <utility>

namespace glocal {
namespace {

TEST_CASE("values are found while their parts are divided, also where these are very uneven") {
  INFO("--rng-seed " << Catch::rngSeed());
  std::mt19937 random{Catch::rngSeed()};
  const auto used_bits = GENERATE(0xffff'ffffu, 0x8421'ffffu, 0x0000'ffffu);
  std::vector<std::uint32_t> hashes(3000);
  std::ranges::generate(hashes, [&] { return random() & used_bits; });
  std::vector<bool> is_there(hashes.size());
  hash_parts<std::size_t, 16> subject;
  for (int turn = 0; turn < 30'000; ++turn) {
    const std::size_t value = 1 + random() % (hashes.size() - 1);
    REQUIRE(subject.find(hashes[value], [&](auto other) { return other == value; }) == (is_there[value] ? value : 0));
    is_there[value] ? subject.erase(hashes[value], value) : subject.insert(hashes[value], value);
    is_there[value].flip();
  }
  CHECK(std::ssize(subject) == std::ranges::count(is_there, true));
}

TEST_CASE("no insert moves more than a small share of many values") {
  std::mt19937 random{1};
  hash_parts<std::size_t, 64> subject;
  std::vector<std::pair<std::uint32_t, const void*>> samples;
  for (std::size_t value = 1; value <= 10'000; ++value) {
    const auto hash = static_cast<std::uint32_t>(random());
    subject.insert(hash, value);
    if (samples.size() < 100)
      samples.emplace_back(hash, nullptr);
    int moved = 0;
    for (auto& [its, line] : samples)
      moved += std::exchange(line, subject.line_of(its)) != subject.line_of(its) ? 1 : 0;
    if (value > 2000)
      REQUIRE(moved < 15);
  }
}

} // namespace
} // namespace glocal
