#pragma once
// A watcher of all keys of another store. Each runs a `load` that fills `out`, and then replaces its times by those
// from a put to its delivery, or says in `out.refused` why there are none.

#include "benchmarks/bench_store/load.hpp"

#include <functional>

namespace glocal::bench {

/// Now, as a key_of().
[[nodiscard]] std::string time_stamp();

/// REQUIRES: the load puts time stamps as values.
void watch_etcd(const std::vector<std::string>& endpoints, const std::function<void()>& load, load_result& out);
/// By keyspace notifications, which have no values and can't be resumed. redis-benchmark writes no times, so they are
/// those of one more client. REQUIRES: the server has `notify-keyspace-events E$`.
void watch_redis(const std::string& socket, const std::function<void()>& load, load_result& out);

} // namespace glocal::bench
