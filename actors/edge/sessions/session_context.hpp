#pragma once
// What the parts of the session keeper share. Threading: used only from within the keeper, but for `post`.

#include "actors/edge/sessions/session_rules.hpp"
#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/ended_addresses.hpp"
#include "actors/edge/shared/path_tags.hpp"
#include "actors/model/bypass.hpp"
#include "dataplane/wire/flow_projection.hpp"
#include "runtime/transport/transport.hpp"
#include "store/api/store.hpp"
#include "store/protocol/codec.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace glocal::actors {

struct session_keeper_settings {
  std::string node;
  /// Of this process. Rows outlive it by about `lease_ttl`.
  store::lease_id lease = 0;
  std::chrono::milliseconds lease_ttl = std::chrono::hours{2};
  dataplane::flow_projection projection = dataplane::flow_projection::five_tuple;
  /// The switch agent's. Not null.
  std::shared_ptr<path_tags> tags = std::make_shared<path_tags>();
  /// The edge's. Not null.
  std::shared_ptr<edge_sets> sets = std::make_shared<edge_sets>();
  session_rules rules{};
  /// To the edges that use grants of bypass. Without it there are none.
  runtime::transport transport{};
};

struct session_counts {
  /// Sessions that instances here have got from others, and those that they could not take.
  std::uint64_t restored = 0, lost = 0;
  /// Calls that the store has not answered.
  std::uint64_t store_failures = 0;
};

class nat_heart;

struct session_context {
  using time_point = std::chrono::steady_clock::time_point;

  const session_keeper_settings& settings;
  store::store& store;
  session_counts& counts;
  /// By tenant, those of the last minute or two.
  const std::map<model::tenant_id, ended_addresses>& lately_ended;
  std::function<time_point()> now;
  std::function<void(std::string)> note_error;
  /// Has the keeper run this, unless it has ended. Any thread may call it, and a copy of it, at any time.
  std::function<void(std::function<void()>)> post;
  /// Has the keeper call look() of all instances, when it has handled what waits; and after a pause.
  std::function<void()> look_soon, look_later;
  /// The store has said that the lease is not there.
  std::function<void()> grant_lease;
  /// To the switch agent of that edge.
  std::function<void(const std::string&, const model::bypass_news&)> tell_edge;
  /// Has another actor write its heartbeats, until it is stopped.
  std::function<void(std::shared_ptr<nat_heart>)> keep_beating;
};

/// Makes callbacks do nothing once their owner, which has this as a member, is gone.
class callback_guard {
public:
  callback_guard() = default;
  callback_guard(const callback_guard&) = delete;
  callback_guard& operator=(const callback_guard&) = delete;
  ~callback_guard() = default;

  template <class Callback>
  [[nodiscard]] auto operator()(Callback callback) const {
    return [owner = std::weak_ptr{life_}, callback = std::move(callback)]<class... Values>(Values&&... values) mutable {
      if (!owner.expired())
        callback(std::forward<Values>(values)...);
    };
  }

  /// The same for a callback of another thread: it runs in the keeper.
  template <class Value, class Callback>
  [[nodiscard]] std::function<void(Value)> posted(const session_context& context, Callback callback) const {
    return [post = context.post, guarded = (*this)(std::move(callback))](Value value) {
      post([guarded = guarded, value = std::move(value)]() mutable { guarded(std::move(value)); });
    };
  }

private:
  std::shared_ptr<char> life_ = std::make_shared<char>();
};

} // namespace glocal::actors
