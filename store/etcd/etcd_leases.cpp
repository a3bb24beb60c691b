#include "store/etcd/etcd_leases.hpp"

namespace glocal::store {
namespace {

constexpr std::string_view lease_exists_text = "lease already exists";

struct lease_answer {
  etcd_client::reply got;
  /// In etcd's words, if it has refused.
  std::string fault;
};

std::optional<lease_answer> decode_lease_answer(etcd_session::context& shared, etcd_client::reply got) {
  if (got.status == 200 && !shared.is_ours(etcd::cluster_of(got.body)))
    return std::nullopt;
  auto fault = got.status == 0 || got.status == 200 ? std::string{} : etcd::fault_of(got.body);
  return lease_answer{std::move(got), std::move(fault)};
}

} // namespace

void etcd_leases::grant(lease_id id, std::chrono::milliseconds ttl, std::chrono::milliseconds within,
                        store::done_callback done) {
  const auto lease = session_.space().to_etcd(id);
  if (lease == 0 || ttl < limits::shortest_ttl || ttl > limits::longest_ttl)
    return session_.post([done = std::move(done)] { done(unexpected{store_error::invalid}); });
  const auto deadline = std::chrono::steady_clock::now() + within;
  const auto handle = [this, id, ttl, deadline, done](const lease_answer& answer) {
    status_.answers = answer.got.status != 0;
    if (answer.got.status == 200)
      return done({});
    if (answer.fault.find(lease_exists_text) == std::string::npos)
      return done(unexpected{error_of(answer.got)});
    renew(id, left_until(deadline), [this, id, ttl, deadline, done](expected<void, store_error> renewed) {
      // It ended between the two.
      if (!renewed && renewed.error() == store_error::no_such_lease)
        return grant(id, ttl, left_until(deadline), done);
      done(renewed);
    });
  };
  ++status_.counters.calls;
  session_.ask("/v3/lease/grant", etcd::grant_request(lease, std::chrono::ceil<std::chrono::seconds>(ttl)), within,
               false, decode_lease_answer, handle);
}

void etcd_leases::renew(lease_id id, std::chrono::milliseconds within, store::done_callback done) {
  struct renewal {
    bool is_answered = false;
    std::optional<store_error> fault;
  };
  const auto lease = session_.space().to_etcd(id);
  const auto decode = [lease](etcd_session::context& shared, const etcd_client::reply& got) -> std::optional<renewal> {
    if (got.status != 200)
      return renewal{got.status != 0, got.status == 404 ? store_error::no_such_lease : error_of(got)};
    const auto left = etcd::decode_keepalive(got.body, lease);
    if (!left || !shared.is_ours(left->cluster))
      return std::nullopt;
    return renewal{true, left->value == 0 ? std::optional{store_error::no_such_lease} : std::nullopt};
  };
  ++status_.counters.calls;
  session_.ask("/v3/lease/keepalive", etcd::lease_request(lease), within, false, decode,
               [this, done = std::move(done)](const renewal& got) {
                 status_.answers = got.is_answered;
                 got.fault ? done(unexpected{*got.fault}) : done({});
               });
}

void etcd_leases::revoke(lease_id id, std::chrono::milliseconds within, store::done_callback done) {
  ++status_.counters.calls;
  session_.ask("/v3/lease/revoke", etcd::lease_request(session_.space().to_etcd(id)), within, false,
               decode_lease_answer, [this, done = std::move(done)](const lease_answer& answer) {
                 status_.answers = answer.got.status != 0;
                 if (answer.got.status == 200 || answer.got.status == 404)
                   return done({});
                 done(unexpected{error_of(answer.got)});
               });
}

} // namespace glocal::store
