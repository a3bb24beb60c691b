#pragma once
// What an Accounting-Request says, in the terms of sessions. A node's backlog keeps these as JSON (docs/formats.md).
//
// Threading: plain values. Sources: RFC 2866 section 5, RFC 2869 sections 2.1 and 5.

#include "actors/radius/accounting_rules.hpp"
#include "actors/radius/gateway_clocks.hpp"
#include "actors/radius/radius_rates.hpp"

namespace glocal::actors::radius {

/// Whether two hashes, of which 0 is "not known", are known to differ.
[[nodiscard]] constexpr bool differ(std::uint64_t one, std::uint64_t other) noexcept {
  return one != 0 && other != 0 && one != other;
}

/// What may tell apart gateways that call themselves the same, as they do with the file that they were shipped with.
struct origin {
  /// Hashes of NAS-Identifier, and of the address that has sent the request unless that is a proxy; 0: not known.
  std::uint64_t name = 0, sender = 0;

  [[nodiscard]] bool may_be(const origin& other) const noexcept {
    return !differ(name, other.name) && !differ(sender, other.sender);
  }
  bool operator==(const origin&) const = default;
};

struct named_address {
  /// Of the attribute.
  std::uint8_t type = 0;
  ip_prefix prefix{};
};

struct report {
  std::uint32_t status = 0;
  /// Hashes of the gateway's name, of Acct-Session-Id, and of the whole request.
  std::uint64_t gateway = 0, session = 0, packet = 0;
  origin from{};
  /// Hashes of User-Name in any case, and of NAS-Port or else NAS-Port-Id; 0: it has none.
  std::uint64_t user = 0, port = 0;
  /// Ids of the sessions that it may be linked to.
  std::vector<std::uint64_t> possible_parents{};

  /// By this cluster's clock: when it happened, and how much later than that it may seem.
  unix_ms when = 0, blur = 0;
  /// When its session began, if it says so.
  std::optional<unix_ms> began{};
  /// When it came, and how much later than `when` its arrival and its Acct-Delay-Time say that it happened.
  unix_ms received = 0, clock_offset = 0;
  /// Acct-Interim-Interval, or 0.
  unix_ms interval = 0;

  std::string label{};
  /// Those that gateways may change, in order. Nothing when it has no such attribute.
  std::optional<std::vector<std::string>> sets{};
  std::vector<named_address> addresses{};
  named_rates rates{};

  [[nodiscard]] bool is_of_restart() const noexcept { return status == status::on || status == status::off; }

  static constexpr fields::key json_keys[]{{"possible_parents", fields::shown::if_set},
                                           {"blur", fields::shown::if_set},
                                           {"interval", fields::shown::if_set}};
};

/// Nothing for a request that changes no session: a Status-Server, the accounting of a service that says it is one, or
/// an Acct-Status-Type that is not read here.
[[nodiscard]] std::optional<report> report_of(const request& asked, const accounting_rules& rules,
                                              gateway_clocks& clocks, unix_ms now);

} // namespace glocal::actors::radius
