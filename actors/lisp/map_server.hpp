#pragma once
// A LISP Map-Server and Map-Resolver as a pure step function: what comes in (datagrams, changes of tables, answers of
// the store, time) leads to effects (datagrams, requests to the store). No socket, actor, clock or random source in it.
//
// This class decodes what comes in, and passes it to the part whose job it is; each member's header describes its part.
// State that must outlive the node is in the store: registrations in table `mappings`, subscriptions in table
// `subscriptions`. The parts keep copies of both, and soft state.
//
// Sources: RFC 9301 (5.2 to 5.8, 6.1, 8), RFC 9437. Threading: one owner. Each part bounds its own buffers.

#include "actors/lisp/map_resolver.hpp"
#include "actors/lisp/registrar.hpp"
#include "actors/lisp/subscription_takeover.hpp"

#include <map>
#include <random>

namespace glocal::lisp {

class map_server {
public:
  using time_point = lisp::time_point;

  explicit map_server(map_server_settings settings);
  /// Its parts refer to each other.
  map_server(const map_server&) = delete;
  map_server& operator=(const map_server&) = delete;

  void receive(const datagram_view& in, time_point now, effects& out);
  /// A datagram that did not fit the receiver's buffer.
  void receive_oversized() noexcept { counters_.refuse(refusal::oversized); }
  /// An event of a watch on table `mappings`, or `subscriptions`.
  void mappings_changed(const store::watch_event& event, time_point now, effects& out);
  void subscriptions_changed(const store::watch_event& event, time_point now, effects& out);
  /// The same of tables `instances` and `paths`.
  void instances_changed(const store::watch_event& event, time_point now, effects& out);
  void paths_changed(const store::watch_event& event, time_point now, effects& out);
  void written(std::uint64_t token, const write_result& result, time_point now, effects& out);
  void renewed(std::uint64_t token, const expected<void, store::store_error>& result, time_point now, effects& out);
  /// Retransmissions, postponed SMRs, take-overs. About every 100 ms.
  void tick(time_point now, effects& out);

  [[nodiscard]] bool ready() const noexcept { return mappings_live_ && subscriptions_live_; }
  [[nodiscard]] const map_server_counters& counters() const noexcept { return counters_; }
  [[nodiscard]] const mapping_database& database() const noexcept { return database_; }
  [[nodiscard]] const std::map<std::string, subscription_state>& subscriptions() const noexcept {
    return subscriptions_.rows();
  }
  [[nodiscard]] const requester_book& requesters() const noexcept { return smrs_.requesters(); }
  /// Map-Notifies that wait for an acknowledgement.
  [[nodiscard]] std::size_t unacknowledged() const noexcept { return notifies_.size() + handshake_.unproven(); }
  /// Requests that wait for the store.
  [[nodiscard]] std::size_t pending() const noexcept { return tokens_.pending(); }

private:
  void on_notify_ack(const map_notify_ack& message, const datagram_view& in, effects& out);

  // A member refers only to members above it.
  const map_server_settings settings_;
  const site_table sites_{settings_.sites};
  map_server_counters counters_;
  std::mt19937_64 nonces_{settings_.seed};
  store_tokens tokens_;
  source_limits limits_{settings_.limits, settings_.seed};
  mapping_database database_;
  subscription_table subscriptions_;
  const mapping_answers answers_{database_, sites_};
  notify_retransmitter notifies_{settings_.notify_pause, settings_.notify_tries, counters_};
  smr_sender smrs_{settings_.smr_pause, database_, sites_, nonces_, counters_};
  registrar registrar_{settings_.registration_lifetime, sites_, database_, notifies_, tokens_, nonces_, counters_};
  chain_resolver chains_{settings_.projection, sites_, answers_, limits_, smrs_, tokens_, counters_};
  publisher publisher_{settings_.node, sites_, database_, answers_, subscriptions_, notifies_, tokens_, counters_};
  subscription_handshake handshake_{settings_, sites_, answers_, subscriptions_, publisher_, tokens_, counters_};
  subscription_takeover takeover_{settings_.node, subscriptions_, publisher_, tokens_, counters_};
  map_resolver resolver_{sites_, database_, answers_, limits_, smrs_, chains_, handshake_, counters_};

  bool mappings_live_ = false, subscriptions_live_ = false;
  time_point next_sweep_{};
};

} // namespace glocal::lisp
