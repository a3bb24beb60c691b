#pragma once
// What all contestants are asked to do, and what came of it.

#include "base/histogram.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace glocal::bench {

enum class operation : std::uint8_t {
  put_if_absent,
  put,
  get,
  watch,
  /// What edges do: flows on a lease, of which the oldest is erased for each that is put.
  churn,
};

struct load_plan {
  operation op = operation::put_if_absent;
  /// Requests under way at once, each with `batch` operations.
  std::size_t clients = 1024, batch = 1;
  /// Operations a second, begun on time whether or not earlier ones were answered, as long as a client is free; times
  /// are from when they were due. 0: each client goes on as soon as it has its answer. Not of etcd and Redis.
  std::size_t rate = 0;
  /// So often what has become due is begun.
  static constexpr std::chrono::milliseconds pace{1};
  std::chrono::milliseconds time{10'000};
  std::size_t value_bytes = 100;
  /// Keys that are put over again and got: few enough to be loaded at once. Of churn: flows at a time.
  std::size_t keys = 100'000;
};

/// The requests that were answered in one second of a load.
struct load_second {
  std::uint64_t requests = 0;
  double p50_us = 0, p99_us = 0, max_us = 0;
};

struct load_result {
  std::string name;
  double ops_per_s = 0;
  /// Of requests; 0 where the contestant does not tell.
  double p50_us = 0, p99_us = 0, p999_us = 0, max_us = 0;
  std::uint64_t operations = 0, failures = 0;
  /// CPU time an operation took, by who took it; empty where it is not known.
  std::vector<std::pair<std::string, double>> cpu_us_per_op;
  /// Of a store node's, what the threads beside its workers took: the mean of all nodes.
  std::vector<std::pair<std::string, double>> thread_cpu_us_per_op;
  /// Of glocal alone.
  std::vector<load_second> seconds;
  /// stolen_time::share, where it was looked at.
  std::optional<double> stolen_share;
  /// slow_syncs::share; of glocal alone.
  std::optional<double> slow_sync_share;
  /// Why there is no result; empty where there is.
  std::string refused;

  /// The rate of `operations`, and the times of requests. @param latency in nanoseconds.
  void set_times(const histogram& latency, std::chrono::duration<double> took);
  void set_times(const histogram& latency);
};

/// Key number `n`, 16 characters that are also the base64 of something: etcd takes it as it is.
[[nodiscard]] std::string key_of(std::uint64_t n);
/// Another one for each `n`, as to put what is there already changes no row. It compresses to a half, like db_bench's.
[[nodiscard]] std::string value_of(std::uint64_t n, std::size_t bytes);

} // namespace glocal::bench
