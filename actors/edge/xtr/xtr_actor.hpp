#pragma once
// An edge as an ITR towards mapping systems that are not ours: finds out where the EIDs are that the edge sends to, and
// hears when they move (RFC 9437). Table `mappings` says which EIDs those systems know (actors/model/delegation.hpp).
//
// What it hears it publishes in the same table, so that all edges know it and our Map-Servers answer for it. When
// the edge dies its lease takes that away, and the next edge that sends there asks by itself.
//
// State: lisp::map_cache. After a restart it asks again for all that this edge has published, which stays meanwhile.
// Every second it compares its rows with what it knows: a row that was wrong would be so for as long as the edge runs.

#include "actors/edge/shared/messages.hpp"
#include "actors/lisp/datagram_port.hpp"
#include "actors/lisp/map_cache.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/client/paced_calls.hpp"
#include "actors/store/shared/names.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

struct xtr_settings {
  std::string node;
  /// The edge's: what is published hangs on it.
  store::lease_id lease = 0;
  lisp::map_cache_settings cache;
  /// UDP 4342 of this node, wanted as soon as there is another mapping system. @error why it can't be had.
  std::function<expected<std::shared_ptr<lisp::datagram_port>, std::string>()> open_port;
};

/// From the port's thread.
struct xtr_datagrams {
  std::vector<lisp::datagram> all;
};

class xtr_actor : public runtime::observed_actor {
public:
  xtr_actor(caf::actor_config& config, xtr_settings settings, caf::actor store_client,
            std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void follow(const state_event& event);
  void ask_again();
  /// Hands the cache something and carries out what it leads to.
  template <class Step>
  void step(Step what);
  void send_datagrams(const lisp::datagram_batch& datagrams);
  void take(const lisp::map_cache_effects::news& news);
  /// Makes the row say what is known, or erases it, unless it is of an edge, a site or an operator.
  void publish(const std::string& key);
  /// @param row what the store had last.
  void replace(const std::string& key, const std::optional<store::entry>& row);
  void call(const std::string& lane, store::operation op, std::function<void(const store::batch_reply&)> done);
  void mend_rows();

  const xtr_settings settings_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  state_client state_{*this, directory_->find(store_cache_name)};
  paced_calls paced_{store_, [this] { return clock().now(); }};
  lisp::map_cache cache_;
  std::shared_ptr<lisp::datagram_port> port_;
  /// Keys of table `mappings` that are delegations.
  std::map<std::string, lisp::instance_prefix> delegations_;
  /// What a former self had found out, until all delegations are known and it can be asked for.
  std::vector<lisp::instance_prefix> found_before_;
  bool is_live_ = false;
  /// Until then the rows of a former self stay.
  std::chrono::steady_clock::time_point asks_until_ = std::chrono::steady_clock::time_point::max();
  /// By key: the values that rows should have; the rows of this edge that the store has; and those that it may lack.
  std::map<std::string, std::string> known_;
  std::map<std::string, store::entry> rows_;
  std::set<std::string> unpublished_;
  /// The key of each call that has no answer yet.
  std::multiset<std::string> writing_;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::xtr_datagrams)
