#pragma once
// Flows and VNF instances as EIDs: a flow leads to the instances it crosses, an instance's name to where it is.
//
// A flow that was decided has an explicit locator path (ELP, RFC 8060 section 4.6) for each locator of its destination:
// its instances' places, in the order in which the direction asked for crosses them, and the destination's. One that
// nobody has decided has its destination's locators.
//
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/chain_book.hpp"
#include "actors/lisp/mapping_answers.hpp"
#include "actors/lisp/pending_work.hpp"
#include "actors/lisp/request_fields.hpp"
#include "actors/lisp/smr_sender.hpp"
#include "actors/lisp/source_limits.hpp"

namespace glocal::lisp {

class chain_resolver {
public:
  /// @param projection of the keys of table `flows`.
  chain_resolver(dataplane::flow_projection projection, const site_table& sites, const mapping_answers& answers,
                 source_limits& limits, smr_sender& smrs, store_tokens& tokens, map_server_counters& counters)
      : projection_{projection}, sites_{sites}, answers_{answers}, limits_{limits}, smrs_{smrs}, counters_{counters},
        pending_{tokens} {}

  /// For a record of `message` whose EID is no IP prefix. A flow is answered when the store has been read.
  void on_request(const map_request& message, const map_request::record& about, const asker& who,
                  const datagram_view& in, time_point now, effects& out);
  /// @return whether the token was this part's.
  [[nodiscard]] bool written(std::uint64_t token, const write_result& result, time_point now, effects& out);

  /// Events of watches on tables `instances` and `paths`. Those who asked lately get an SMR.
  void instances_changed(const store::watch_event& event, time_point now, effects& out);
  void paths_changed(const store::watch_event& event, time_point now, effects& out);
  /// Forgets the askers whose answers have expired.
  void forget_old(time_point now) { chains_.forget_old(now); }

private:
  /// A flow, or an instance's name, on its way to an answer.
  struct question {
    std::uint64_t nonce = 0;
    eid_prefix eid;
    asker to;
    /// An EID of the asker's.
    std::optional<instance_prefix> own;
    five_tuple flow;
    std::optional<model::flow_record> decided;
  };

  /// @param found the flow's row. Its path's is read next.
  void on_flow(question&& asked, const std::optional<store::entry>& found, effects& out);
  void on_path(const question& asked, const model::flow_record& flow, const std::optional<store::entry>& found,
               time_point now, effects& out);
  [[nodiscard]] std::vector<locator> locators_behind(const question& asked, const std::vector<address>& hops) const;
  void answer(const question& asked, std::vector<locator> locators, effects& out);
  [[nodiscard]] static std::optional<chain_asker> asker_of(const question& asked, time_point now);
  void tell(const std::vector<chain_asker>& askers, time_point now, effects& out);

  dataplane::flow_projection projection_;
  const site_table& sites_;
  const mapping_answers& answers_;
  source_limits& limits_;
  smr_sender& smrs_;
  map_server_counters& counters_;
  pending_work<question> pending_;
  chain_book chains_;
};

} // namespace glocal::lisp
