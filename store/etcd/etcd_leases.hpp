#pragma once
// An etcd_store's leases, as etcd's own. Those live whole seconds, two at least, and keep the time that they were first
// granted.
//
// It ends with its session, and `status` outlives it. Threading: the session's owner.

#include "store/api/store.hpp"
#include "store/etcd/etcd_session.hpp"

namespace glocal::store {

class etcd_leases {
public:
  etcd_leases(etcd_session& session, etcd_store_status& status) : session_{session}, status_{status} {}

  /// As store::grant_lease, renew_lease and revoke_lease. `done` is called later, never from here.
  void grant(lease_id id, std::chrono::milliseconds ttl, std::chrono::milliseconds within, store::done_callback done);
  void renew(lease_id id, std::chrono::milliseconds within, store::done_callback done);
  void revoke(lease_id id, std::chrono::milliseconds within, store::done_callback done);

private:
  etcd_session& session_;
  etcd_store_status& status_;
};

} // namespace glocal::store
