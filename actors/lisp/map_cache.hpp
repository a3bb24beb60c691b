#pragma once
// An ITR's map-cache of EIDs that another mapping system knows: asks its Map-Resolver where they are, subscribes to the
// answers where that is spoken, and hears of changes. A pure step function like map_server, at the other end of the
// wire.
//
// A subscription (RFC 9437) needs a site that holds the EIDs, with a key and a profile that says so: without a key a
// Map-Notify could be anybody's. What is not subscribed to is asked for again when its TTL ends, or an SMR comes;
// a subscription is renewed then, in case the other side forgot it.
//
// Invariants: what is told is inside what was delegated and narrower than it, whatever an answer claims.
// Bounded: beyond `max_eids` what was asked about longest ago gives way. Threading: one owner.

#include "actors/lisp/datagram.hpp"
#include "actors/lisp/site_table.hpp"

#include <array>
#include <map>
#include <optional>
#include <random>

namespace glocal::lisp {

struct map_cache_settings {
  /// Our address, where Map-Replies and Map-Notifies come to.
  ip_address itr_rloc;
  /// Who subscribes, whatever its address.
  std::array<std::uint8_t, 16> xtr_id{};
  std::vector<site> sites;
  /// Above all nonces of a former life (RFC 9437 section 5): the time in milliseconds, times 2^23, is.
  std::uint64_t first_nonce = 0;
  std::uint64_t seed = 0;
  /// Without an answer a question is repeated after this, and so often in all.
  std::chrono::milliseconds pause{1000};
  std::uint32_t tries = 3;
};

struct map_cache_effects {
  datagram_batch datagrams;
  /// What is known of an EID prefix now; without a record it is nothing any more.
  struct news {
    instance_prefix eid;
    std::optional<mapping_record> record;
  };
  std::vector<news> known;
  /// Nobody is there, as far as can be found out now.
  std::vector<instance_prefix> absent;
};

struct map_cache_counters {
  std::uint64_t asked = 0, map_replies = 0, map_notifies = 0, smrs = 0, unanswered = 0, refused = 0;
};

class map_cache {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::size_t max_eids = 4096;

  explicit map_cache(map_cache_settings settings);

  /// From now on `map_resolver` is asked for EIDs in `eids`; without one nobody is, and what it said is forgotten.
  void delegate(const instance_prefix& eids, const std::optional<ip_address>& map_resolver, map_cache_effects& out);
  /// Somebody sends to a host. What is known of it is said, again if need be; else it is asked for.
  void find(const instance_prefix& host, time_point now, map_cache_effects& out);
  void receive(const datagram_view& in, time_point now, map_cache_effects& out);
  /// Repetitions and renewals. About every second.
  void tick(time_point now, map_cache_effects& out);

  [[nodiscard]] const map_cache_counters& counters() const noexcept { return counters_; }
  /// EID prefixes of which something is known.
  [[nodiscard]] std::size_t size() const noexcept;

private:
  /// A host that is asked for, or a prefix that somebody said something of.
  struct entry {
    instance_prefix delegated;
    /// Absent as long as nobody answered.
    std::optional<mapping_record> record;
    /// Of the latest question; the Map-Notifies of a subscription count on from there. 0: none was asked.
    std::uint64_t nonce = 0, last_heard = 0;
    bool is_open = false, is_subscribed = false;
    std::uint32_t tries = 0;
    time_point asked{}, again{};
  };
  using entries = std::map<instance_prefix, entry>;

  void ask(entries::value_type& about, time_point now, map_cache_effects& out);
  [[nodiscard]] bool can_subscribe(const instance_prefix& eid) const;
  /// The entry that `nonce` was asked for; with `counts_on` also when it is a later one of its subscription.
  [[nodiscard]] entries::value_type* find_question(std::uint64_t nonce, bool counts_on);
  void on_reply(const map_reply& message, time_point now, map_cache_effects& out);
  void on_notify(const map_notify& message, const datagram_view& in, time_point now, map_cache_effects& out);
  void on_smr(const map_request& message, time_point now, map_cache_effects& out);
  /// `answer` takes the place of the question `asked`, and is subscribed to unless that is done.
  void go_on_with(entries::value_type& answer, const instance_prefix& asked, bool is_new, time_point now,
                  map_cache_effects& out);
  /// Takes over what an answer to the question `about` says. @return the entry that holds for `about`, if one does.
  entries::value_type* learn(const instance_prefix& about, const std::vector<mapping_record>& records, time_point now,
                             map_cache_effects& out);
  void forget(const instance_prefix& eid, map_cache_effects& out);
  /// Cost: O(max_eids) for each that gives way.
  void trim(map_cache_effects& out);

  const map_cache_settings settings_;
  const site_table sites_;
  std::map<instance_prefix, ip_address> delegations_;
  entries entries_;
  /// By the nonces of their questions, which rise: the first was asked longest ago.
  std::map<std::uint64_t, instance_prefix> by_nonce_;
  std::uint64_t next_nonce_;
  std::mt19937_64 random_;
  map_cache_counters counters_;
};

} // namespace glocal::lisp
