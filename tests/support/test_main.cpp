#define CATCH_CONFIG_RUNNER
#include "tests/support/skip.hpp"

#include <catch2/catch.hpp>

#include <iostream>

namespace {

/// SKIP_RETURN_CODE in cmake/glocal.cmake.
constexpr int skipped_status = 77;
bool is_skipped = false;

} // namespace

void glocal::skip_test(std::string_view reason) {
  std::cout << "skipped: " << reason << '\n';
  is_skipped = true;
}

int main(int argc, char** argv) {
  Catch::Session session;
  // Without --rng-seed every run is the same; Catch2 v3 would draw a seed.
  session.configData().rngSeed = 0;
  // Catch2 returns the number of failures, which may be 77.
  if (session.run(argc, argv) != 0)
    return 1;
  return is_skipped ? skipped_status : 0;
}
