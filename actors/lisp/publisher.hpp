#pragma once
// Tells the subscribers that this node serves of changed mappings, by Map-Notifies (RFC 9437 section 6).
//
// A subscription's nonces are written to its row before they are used, so that a node that takes over goes on behind
// them. What it is given outlives it. Threading: one owner.

#include "actors/lisp/mapping_answers.hpp"
#include "actors/lisp/notify_retransmitter.hpp"
#include "actors/lisp/pending_work.hpp"
#include "actors/lisp/subscription_table.hpp"

namespace glocal::lisp {

class publisher {
public:
  /// @param node this one.
  publisher(std::string node, const site_table& sites, const mapping_database& database, const mapping_answers& answers,
            subscription_table& subscriptions, notify_retransmitter& notifies, store_tokens& tokens,
            map_server_counters& counters)
      : node_{std::move(node)}, sites_{sites}, database_{database}, answers_{answers}, subscriptions_{subscriptions},
        notifies_{notifies}, counters_{counters}, pending_{tokens} {}

  void mapping_changed(const instance_prefix& changed, effects& out);
  /// Tells one subscriber of prefixes that it has missed, and of its other news.
  void catch_up(const std::string& key, const std::vector<ip_prefix>& missed, effects& out);
  /// Makes an unacknowledged change news again if a later nonce than `nonce` has gone to its subscriber.
  /// @return whether it has.
  [[nodiscard]] bool publish_anew(const published_change& unheard, std::uint64_t nonce);
  /// Tries again what could not be written or sent.
  void tick(effects& out);
  /// @return whether the token was this part's.
  [[nodiscard]] bool written(std::uint64_t token, const write_result& result, time_point now, effects& out);

private:
  /// Of one subscriber.
  struct publication {
    std::string key;
    news_list news;
    std::uint64_t first_nonce = 0;
  };

  /// Reserves nonces for the news of `keys`; one round trip to the store is enough for many.
  void publish(const std::vector<std::string>& keys, effects& out);
  void send(const publication& reserved, subscription_state& to, time_point now, effects& out);

  std::string node_;
  const site_table& sites_;
  const mapping_database& database_;
  const mapping_answers& answers_;
  subscription_table& subscriptions_;
  notify_retransmitter& notifies_;
  map_server_counters& counters_;
  pending_work<std::vector<publication>> pending_;
  /// Subscriptions with news that could not be written, or sent.
  std::set<std::string> delayed_;
};

} // namespace glocal::lisp
