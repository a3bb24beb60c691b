#include "store/etcd/etcd_session.hpp"

namespace glocal::store {

bool etcd_session::context::is_ours(std::uint64_t etcd_cluster) {
  std::uint64_t first = 0;
  return etcd_cluster != 0 && (etcd_cluster_.compare_exchange_strong(first, etcd_cluster) || first == etcd_cluster);
}

void etcd_session::context::post(std::function<void()> what) {
  in_owner_([self = shared_from_this(), what = std::move(what)] {
    if (!self->has_ended_)
      what();
  });
}

store_error error_of(const etcd_client::reply& got) {
  if (got.status == 0)
    return got.may_have_happened ? store_error::timeout : store_error::unavailable;
  if (etcd::says_full(got.status, got.body))
    return got.may_have_happened ? store_error::timeout : store_error::unavailable;
  if (got.status == 429)
    return got.may_have_happened ? store_error::timeout : store_error::overloaded;
  return got.status == etcd_client::too_large ? store_error::too_large : store_error::invalid;
}

std::chrono::milliseconds left_until(std::chrono::steady_clock::time_point deadline) {
  return std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
}

} // namespace glocal::store
