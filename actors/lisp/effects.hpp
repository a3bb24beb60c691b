#pragma once
// What a step of the Map-Server leads to: datagrams to send, and requests to the store. Threading: values.

#include "actors/lisp/datagram.hpp"
#include "base/expected.hpp"
#include "store/api/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace glocal::lisp {

using time_point = std::chrono::steady_clock::time_point;

/// Run the operations; when they hang on a lease, grant it first. Answer with map_server::written().
struct store_request {
  std::uint64_t token = 0;
  store::lease_id lease = 0;
  std::chrono::milliseconds ttl{};
  store::batch operations;
};
/// Renew the lease. Answer with map_server::renewed().
struct lease_renewal {
  std::uint64_t token = 0;
  store::lease_id lease = 0;
};
struct effects {
  datagram_batch datagrams;
  std::vector<store_request> requests;
  std::vector<lease_renewal> renewals;
};

/// The store's answer to a store_request.
using write_result = expected<std::vector<store::op_result>, store::store_error>;

[[nodiscard]] inline bool all_done(const write_result& result) {
  return result && std::ranges::all_of(*result, [](const auto& one) { return one.ok(); });
}

} // namespace glocal::lisp
