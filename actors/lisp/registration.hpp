#pragma once
// One Map-Register: whether it is accepted, and what it writes into table `mappings` (RFC 9301 sections 5.6 and 8.2).
//
// All that one Map-Register names hangs on one lease, whose id is a hash of who registers and what. What an xTR
// registers no more therefore runs out by itself, whichever node it asked. Threading: values.

#include "actors/lisp/datagram.hpp"
#include "actors/lisp/map_server_counters.hpp"
#include "actors/lisp/mapping_database.hpp"
#include "actors/lisp/site_table.hpp"

#include <optional>
#include <span>

namespace glocal::lisp {

struct registration {
  const site* of = nullptr;
  auth_method method;
  /// One of the site's.
  const site_key* key = nullptr;
  std::string registrant;
  std::uint64_t nonce = 0;
  peer from;
  ip_address local;
  bool want_notify = false, merge = false;
  /// A later one of its lease says something else.
  bool is_superseded = false;
  std::vector<mapping_record> records;

  // Set by plan_writes().
  store::lease_id lease = 0;
  std::chrono::milliseconds lifetime{};
  store::batch operations;
  /// False if the table has all of it already, on that lease.
  bool changes_table = false;
};

/// Checks the message's site, key and nonce, notes the nonce as used, and fills in `made`. @return why it is refused.
[[nodiscard]] std::optional<refusal> admit(const map_register& message, const datagram_view& in,
                                           const site_table& sites, mapping_database& database, registration& made);
/// Adds the lease and the operations to an admitted one, and counts its withdrawals.
/// @param lifetime unless the message has its own. @return why it is refused: an EID is an edge's.
[[nodiscard]] std::optional<refusal> plan_writes(const map_register& message, std::chrono::milliseconds lifetime,
                                                 const mapping_database& database, map_server_counters& counters,
                                                 registration& made);

/// As the Map-Server answers it: nobody's own word (RFC 9301 section 5.4, A and L), about a prefix of its usual form.
/// REQUIRES: its EID is an IP prefix.
[[nodiscard]] mapping_record as_known(mapping_record record);
/// Whether the Map-Server is to answer for what is registered like this.
[[nodiscard]] bool is_proxied(const site& of, bool asked_for) noexcept;
/// The lease of one Map-Register: its id says who registers what, for how long.
[[nodiscard]] store::lease_id lease_of(const site& of, std::string_view registrant, std::chrono::milliseconds lifetime,
                                       bool merge, std::span<const instance_prefix> eids);
/// As registrants are kept: an address when the xTR has no other name.
[[nodiscard]] std::string_view bytes_of(const ip_address& address) noexcept;

} // namespace glocal::lisp
