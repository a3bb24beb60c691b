#include "store/etcd/etcd_store.hpp"

#include "base/random.hpp"

namespace glocal::store {

etcd_store::etcd_store(std::shared_ptr<etcd_client> client, etcd_store_settings settings, executor in_owner)
    : settings_{std::move(settings)}, session_{std::move(client), settings_.cluster, std::move(in_owner)} {}

void etcd_store::execute(batch operations, std::chrono::milliseconds within, bool at_most_once, batch_callback done) {
  transactions_.execute(std::move(operations), within, at_most_once, std::move(done));
}

void etcd_store::scan(table from, std::string prefix, std::size_t limit, const std::string& continuation,
                      std::chrono::milliseconds within, page_callback done) {
  ranges_.scan(from, std::move(prefix), limit, continuation, within, std::move(done));
}

void etcd_store::grant_lease(lease_id id, std::chrono::milliseconds ttl, std::chrono::milliseconds within,
                             done_callback done) {
  leases_.grant(id, ttl, within, std::move(done));
}

void etcd_store::renew_lease(lease_id id, std::chrono::milliseconds within, done_callback done) {
  leases_.renew(id, within, std::move(done));
}

void etcd_store::revoke_lease(lease_id id, std::chrono::milliseconds within, done_callback done) {
  leases_.revoke(id, within, std::move(done));
}

watch_id etcd_store::watch(table of, std::string prefix, watch_callback on_event) {
  auto one_by_one = [this, shared = session_.shared(), id = watches_.next_id(),
                     on_event = std::move(on_event)](const std::vector<watch_event>& events) {
    for (const auto& event : events)
      if (!shared->has_ended() && watches_.contains(id)) // it may end itself
        on_event(event);
  };
  return watch(of, std::move(prefix), 0, std::move(one_by_one));
}

watch_id etcd_store::watch(table of, std::string prefix, revision from, events_callback on_events,
                           bool wants_progress) {
  return watches_.add(of, std::move(prefix), from, std::move(on_events), wants_progress);
}

void etcd_store::unwatch(watch_id id) {
  watches_.remove(id);
}

void etcd_store::tick(timestamp now) {
  identity_.tick();
  if (!settings_.heartbeat_as.empty())
    write_heartbeat();
  watches_.tick(now);
  transactions_.fail_late();
}

void etcd_store::write_heartbeat() {
  struct outcome {
    bool is_put = false, is_full = false;
  };
  const auto decode = [](etcd_session::context&, const etcd_client::reply& got) {
    return std::optional{outcome{got.status == 200, etcd::says_full(got.status, got.body)}};
  };
  session_.ask("/v3/kv/put", etcd::put_heartbeat_request(session_.space(), settings_.heartbeat_as, random_bits()),
               std::chrono::seconds{1}, true, decode, [this](outcome got) {
                 status_.answers = got.is_put || got.is_full;
                 status_.is_full = got.is_full || (status_.is_full && !got.is_put);
               });
}

} // namespace glocal::store
