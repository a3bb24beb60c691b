#pragma once
// Requests to make, renew, move or end a subscription (RFC 9437) whose senders have yet to prove who they are.
//
// A Map-Request has no authentication data, so anybody can send one in an xTR's name. The Map-Notify that answers it
// must be acknowledged with the site's key, and only that acknowledgement makes the request count. Until then it is a
// claim, which is kept here and changes nothing.
//
// Soft state of one node, bounded: beyond `max_claims` the oldest is forgotten. A real xTR acknowledges within a round
// trip, long before a flood pushes its claim out. Threading: one owner.

#include "actors/lisp/datagram.hpp"
#include "actors/lisp/map_server_counters.hpp"
#include "actors/lisp/mapping_database.hpp"
#include "actors/lisp/settings.hpp"

#include <deque>
#include <map>

namespace glocal::lisp {

struct subscription_claim {
  /// Of its row in table `subscriptions`.
  std::string key;
  /// The row as requested. Its RLOC is where the Map-Notify went, also for a request to end.
  model::lisp_subscription what;
  bool ends = false;
  /// Whose key proves it.
  const site* of = nullptr;
  /// The record of the Map-Notify.
  eid_prefix about;
  /// Of the subscription that it would replace, if there is one.
  std::optional<ip_address> former_rloc{};
  /// How many changes of mappings there had been before its Map-Notify; set by add().
  std::uint64_t changes_before = 0;
};

class subscription_claims {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::size_t max_claims = 100'000;
  /// For one RLOC and nonce: a Map-Request has at most 255 records. Bounds the work for an acknowledgement.
  static constexpr std::size_t max_alike = 255;
  /// Changes of mappings that are remembered; a claim waits a few seconds at most.
  static constexpr std::size_t max_changes = 65'536;

  subscription_claims(std::chrono::milliseconds pause, std::uint32_t tries) : pause_{pause}, tries_{tries} {}

  /// @param notify is being sent for it now. @return why it is not taken.
  [[nodiscard]] std::optional<refusal> add(subscription_claim claim, datagram notify, time_point now);
  /// Removes and returns the claim that the acknowledgement proves. @error `unsolicited` if none waits for it,
  /// `authentication_failed` if the key is wrong.
  [[nodiscard]] expected<subscription_claim, refusal> prove(const map_notify_ack& ack, const datagram_view& in);
  /// Sends Map-Notifies again, and forgets the claims that have had all their tries.
  void repeat(time_point now, datagram_batch& out, map_server_counters& counters);

  void note_change(const instance_prefix& changed);
  /// What its subscriber has missed since the Map-Notify, as the prefixes to tell it about.
  [[nodiscard]] std::vector<ip_prefix> missed_by(const subscription_claim& claim) const;

  [[nodiscard]] std::size_t size() const noexcept { return by_age_.size(); }

private:
  /// By RLOC and nonce, to the claim's number.
  using index = std::multimap<std::pair<ip_address, std::uint64_t>, std::uint64_t>;
  struct waiting {
    subscription_claim claim;
    datagram notify;
    index::iterator indexed;
    time_point again;
    std::uint32_t sent = 1;
  };
  using claims = std::map<std::uint64_t, waiting>;

  claims::iterator forget(claims::iterator one);

  std::chrono::milliseconds pause_;
  std::uint32_t tries_;
  claims by_age_;
  index by_receiver_;
  std::uint64_t next_number_ = 0;
  /// The last of `change_count_` changes.
  std::deque<instance_prefix> changes_;
  std::uint64_t change_count_ = 0;
};

} // namespace glocal::lisp
