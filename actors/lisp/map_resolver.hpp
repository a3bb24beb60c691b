#pragma once
// Map-Request to Map-Reply, or to the ETR that is to answer: RFC 9301 sections 5.2 to 5.5, 8.1 and 8.3. Records that
// name a flow or an instance go to the chain_resolver, and those that subscribe to the subscription_handshake.
//
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/chain_resolver.hpp"
#include "actors/lisp/subscription_handshake.hpp"

namespace glocal::lisp {

class map_resolver {
public:
  map_resolver(const site_table& sites, const mapping_database& database, const mapping_answers& answers,
               source_limits& limits, smr_sender& smrs, chain_resolver& chains, subscription_handshake& handshake,
               map_server_counters& counters)
      : sites_{sites}, database_{database}, answers_{answers}, limits_{limits}, smrs_{smrs}, chains_{chains},
        handshake_{handshake}, counters_{counters} {}

  /// The fast path, for a request of one plain record whose answer stands ready as bytes. It answers and counts as
  /// on_request() would. @return false if the datagram is anything else; nothing was done then.
  [[nodiscard]] bool answer_simply(const datagram_view& in, time_point now, effects& out);
  /// @param outer what the request came in; null if it was not encapsulated.
  void on_request(const map_request& message, const datagram_view& in, const encapsulated_message* outer,
                  time_point now, effects& out);

private:
  /// Nothing if it has no ITR-RLOC that can be answered.
  [[nodiscard]] std::optional<asker> who_asks(const map_request& message, const datagram_view& in,
                                              const encapsulated_message* outer) const;
  void answer_probe(const map_request& message, const datagram_view& in, effects& out);
  void forward(const map_request& message, const map_request::record& about, const mapped_eid& to,
               const datagram_view& in, const encapsulated_message* outer, effects& out);

  const site_table& sites_;
  const mapping_database& database_;
  const mapping_answers& answers_;
  source_limits& limits_;
  smr_sender& smrs_;
  chain_resolver& chains_;
  subscription_handshake& handshake_;
  map_server_counters& counters_;
};

} // namespace glocal::lisp
