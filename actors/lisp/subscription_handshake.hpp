#pragma once
// Makes, renews, moves and ends subscriptions (RFC 9437 section 5): a Map-Request becomes a claim, the subscriber's
// Map-Notify-Ack proves the claim, and only then its row is written. subscription_claims.hpp says why.
//
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/publisher.hpp"
#include "actors/lisp/request_fields.hpp"
#include "actors/lisp/subscription_claims.hpp"

namespace glocal::lisp {

class subscription_handshake {
public:
  subscription_handshake(const map_server_settings& settings, const site_table& sites, const mapping_answers& answers,
                         subscription_table& subscriptions, publisher& news, store_tokens& tokens,
                         map_server_counters& counters)
      : settings_{settings}, sites_{sites}, answers_{answers}, subscriptions_{subscriptions}, publisher_{news},
        counters_{counters}, pending_{tokens}, claims_{settings.notify_pause, settings.notify_tries} {}

  /// For a record of `message` that asks to be notified. @param identity the message's.
  /// @return false when the sender is nobody we could tell anything: it gets a Map-Reply then.
  [[nodiscard]] bool subscribe(const map_request& message, const xtr_identity& identity, const instance_prefix& wanted,
                               const asker& who, time_point now, effects& out);
  /// One that proves no claim is refused.
  void on_notify_ack(const map_notify_ack& message, const datagram_view& in, effects& out);
  /// @return whether the token was this part's.
  [[nodiscard]] bool written(std::uint64_t token, const write_result& result, effects& out);
  /// Takes the proven claim of that row, if there is one, a step further: writes it, or, once the table shows it, tells
  /// its subscriber what happened meanwhile.
  void advance(const std::string& key, effects& out);
  void advance_all(effects& out);

  void mapping_changed(const instance_prefix& changed) { claims_.note_change(changed); }
  /// Repeats the Map-Notifies of claims.
  void repeat(time_point now, effects& out) { claims_.repeat(now, out.datagrams, counters_); }
  [[nodiscard]] std::size_t unproven() const noexcept { return claims_.size(); }

private:
  /// A claim that its xTR has acknowledged. The xTR will not ask again, so it is written until that succeeds.
  struct proven_claim {
    subscription_claim claim;
    /// A write for its row is under way.
    bool busy = false;
    /// The version that its row got; 0: none yet.
    store::revision version = 0;
  };
  struct claim_write {
    std::string key;
    std::uint64_t nonce = 0;
  };

  /// Why a claim may not even be tried against the subscription that it would replace.
  [[nodiscard]] std::optional<refusal> objection_to(const subscription_claim& claim,
                                                    const model::lisp_subscription& known) const;

  const map_server_settings& settings_;
  const site_table& sites_;
  const mapping_answers& answers_;
  subscription_table& subscriptions_;
  publisher& publisher_;
  map_server_counters& counters_;
  pending_work<claim_write> pending_;
  subscription_claims claims_;
  /// By the key of their rows, until the watch has shown those.
  std::map<std::string, proven_claim> proven_;
};

} // namespace glocal::lisp
