#pragma once
// Tells those who asked for a mapping, and do not subscribe, that it has changed: by a Solicit-Map-Request (SMR, RFC
// 9301 section 6.1).
//
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/effects.hpp"
#include "actors/lisp/map_server_counters.hpp"
#include "actors/lisp/requester_book.hpp"
#include "actors/lisp/site_table.hpp"

#include <random>

namespace glocal::lisp {

class smr_sender {
public:
  /// @param pause between two SMRs to one receiver about one EID.
  smr_sender(std::chrono::milliseconds pause, const mapping_database& database, const site_table& sites,
             std::mt19937_64& nonces, map_server_counters& counters)
      : database_{database}, sites_{sites}, nonces_{nonces}, counters_{counters}, requesters_{pause} {}

  /// `who` was told about `about`, and will believe it until `until`.
  void note(const instance_prefix& about, const requester& who, time_point until) {
    requesters_.note(about, who, until);
  }
  void mapping_changed(const instance_prefix& changed, time_point now, effects& out);
  /// Sends those that had to wait for their pause.
  void tick(time_point now, effects& out);
  /// One SMR, at once. @param changed the EID to ask for again.
  void send(const requester& to, const address& changed, const peer_profile& profile, effects& out);

  [[nodiscard]] const requester_book& requesters() const noexcept { return requesters_; }

private:
  void send_all(const std::vector<requester_book::smr>& due, effects& out);

  const mapping_database& database_;
  const site_table& sites_;
  std::mt19937_64& nonces_;
  map_server_counters& counters_;
  requester_book requesters_;
};

} // namespace glocal::lisp
