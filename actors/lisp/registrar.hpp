#pragma once
// Map-Register to Map-Notify: writes registrations to the store, keeps their leases alive, and acknowledges them (RFC
// 9301 sections 5.6, 5.7 and 8.2).
//
// A refresh that changes nothing is a renewal of its lease, and that only when a third of the lifetime has passed.
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/effects.hpp"
#include "actors/lisp/notify_retransmitter.hpp"
#include "actors/lisp/pending_work.hpp"
#include "actors/lisp/registration.hpp"

#include <random>
#include <unordered_map>

namespace glocal::lisp {

class registrar {
public:
  /// @param lifetime of a registration that does not say its own. @param database only its nonces are changed here.
  registrar(std::chrono::milliseconds lifetime, const site_table& sites, mapping_database& database,
            notify_retransmitter& notifies, store_tokens& tokens, std::mt19937_64& nonces,
            map_server_counters& counters)
      : lifetime_{lifetime}, sites_{sites}, database_{database}, notifies_{notifies}, nonces_{nonces},
        counters_{counters}, pending_{tokens} {}

  /// The fast path, for a refresh of one record whose lease need not be renewed yet: bytes are compared and copied. It
  /// answers and counts as on_register() would. @return false if the datagram is anything else; nothing was done then.
  [[nodiscard]] bool refresh_simply(const datagram_view& in, time_point now, effects& out);
  void on_register(const map_register& message, const datagram_view& in, time_point now, effects& out);

  /// @return whether the token was this part's.
  [[nodiscard]] bool written(std::uint64_t token, const write_result& result, time_point now, effects& out);
  void renewed(std::uint64_t token, const expected<void, store::store_error>& result, time_point now, effects& out);
  /// Forgets the leases that nobody renews any more. Cost: O(leases).
  void forget_old(time_point now);

private:
  struct held_lease {
    std::chrono::milliseconds ttl{};
    time_point renewed_at{};
  };

  /// Whether it was renewed so lately that a refresh need not go to the store.
  [[nodiscard]] bool is_fresh(store::lease_id lease, std::chrono::milliseconds lifetime, time_point now) const;
  [[nodiscard]] std::uint64_t start(registration&& made);
  [[nodiscard]] std::optional<registration> take(std::uint64_t token);
  void start_write(registration&& made, effects& out);
  /// If it has asked for that.
  void acknowledge(const registration& done, effects& out);
  /// Tells the other registrants of its merged records.
  void notify_merged(const registration& done, time_point now, effects& out);

  std::chrono::milliseconds lifetime_;
  const site_table& sites_;
  mapping_database& database_;
  notify_retransmitter& notifies_;
  std::mt19937_64& nonces_;
  map_server_counters& counters_;
  pending_work<registration> pending_;
  /// The token of the latest registration on each lease, while it is pending.
  std::unordered_map<store::lease_id, std::uint64_t> under_way_;
  std::unordered_map<store::lease_id, held_lease> leases_;
};

} // namespace glocal::lisp
