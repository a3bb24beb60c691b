#include "actors/lisp/store_driver.hpp"

#include <utility>

namespace glocal::lisp {

void store_driver::watch() {
  using change = void (map_server::*)(const store::watch_event&, map_server::time_point, effects&);
  const auto follow = [this](store::table table, change heard) {
    watches_.push_back(store_.watch(table, "", [this, heard](const store::watch_event& event) {
      step([&](map_server& server, effects& out) { (server.*heard)(event, now_(), out); });
    }));
  };
  follow(store::table::mappings, &map_server::mappings_changed);
  follow(store::table::subscriptions, &map_server::subscriptions_changed);
  follow(store::table::instances, &map_server::instances_changed);
  follow(store::table::paths, &map_server::paths_changed);
}

void store_driver::unwatch() {
  for (const auto id : std::exchange(watches_, {}))
    store_.unwatch(id);
}

void store_driver::carry_out(effects&& what) {
  if (!what.datagrams.empty())
    send_(what.datagrams);
  for (auto& order : what.requests)
    write(std::move(order));
  for (const auto& order : what.renewals)
    paced_.renew_lease("renewals", order.lease,
                       [this, token = order.token](const expected<void, store::store_error>& result) {
                         step([&](map_server& server, effects& out) { server.renewed(token, result, now_(), out); });
                       });
}

void store_driver::write(store_request&& order) {
  if (order.lease == 0)
    return execute(std::move(order));
  const auto lease = order.lease;
  const auto ttl = order.ttl;
  paced_.grant_lease("grants", lease, ttl,
                     [this, order = std::move(order)](const expected<void, store::store_error>& granted) mutable {
                       if (granted)
                         return execute(std::move(order));
                       step([&](map_server& server, effects& out) {
                         server.written(order.token, unexpected{granted.error()}, now_(), out);
                       });
                     });
}

void store_driver::execute(store_request&& order) {
  const std::string lane{order.operations.empty() ? "" : store::name(table_of(order.operations.front()))};
  paced_.execute(lane, std::move(order.operations), [this, token = order.token](const write_result& result) {
    step([&](map_server& server, effects& out) { server.written(token, result, now_(), out); });
  });
}

} // namespace glocal::lisp
