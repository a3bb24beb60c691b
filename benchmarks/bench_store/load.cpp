#include "benchmarks/bench_store/load.hpp"

#include <algorithm>
#include <cstring>

namespace glocal::bench {

void load_result::set_times(const histogram& latency, std::chrono::duration<double> took) {
  ops_per_s = static_cast<double>(operations) / took.count();
  set_times(latency);
}

void load_result::set_times(const histogram& latency) {
  const auto at = [&](double quantile) { return static_cast<double>(latency.quantile(quantile)) / 1e3; };
  p50_us = at(0.5);
  p99_us = at(0.99);
  p999_us = at(0.999);
  max_us = static_cast<double>(latency.max()) / 1e3;
}

std::string key_of(std::uint64_t n) {
  std::string out(16, '0');
  for (auto at = out.rbegin(); n != 0 && at != out.rend(); n /= 10)
    *at++ = static_cast<char>('0' + n % 10);
  return out;
}

std::string value_of(std::uint64_t n, std::size_t bytes) {
  std::string out(bytes, 'v');
  for (std::size_t at = 0, half = (bytes + 1) / 2; at < half; at += sizeof n) {
    n = (n + 1) * 0x9e3779b97f4a7c15U;
    n ^= n >> 32;
    std::memcpy(out.data() + at, &n, std::min(sizeof n, half - at));
  }
  return out;
}

} // namespace glocal::bench
