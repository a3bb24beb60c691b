#pragma once
// What an Accounting-Request says, in the terms of sessions.
//
// Threading: pure functions. Sources: RFC 2866 section 5, RFC 2869 sections 2.1 and 5.

#include "actors/radius/radius_rates.hpp"
#include "actors/subscribers/holder.hpp"
#include "node/config/config.hpp"

namespace glocal::actors::radius {

struct report {
  std::uint32_t status = 0;
  /// Hashes of the gateway's name, of Acct-Session-Id, and of the whole request.
  std::uint64_t gateway = 0, session = 0, packet = 0;
  /// It is of a service within another session; or it is if the gateway has one of these.
  bool is_of_service = false;
  std::vector<std::uint64_t> possible_parents{};

  /// When it happened, and how much later than that it may seem.
  unix_ms when = 0, blur = 0;
  /// When its session began, if it says so.
  std::optional<unix_ms> began{};
  /// By this node's clock: when it came, and how far that clock is ahead of `when`'s.
  unix_ms received = 0, clock_offset = 0;
  /// Acct-Interim-Interval, or 0.
  unix_ms interval = 0;

  std::string label{};
  /// Those that gateways may change. Nothing when it has no such attribute.
  std::optional<std::set<std::string>> sets{};
  std::vector<std::pair<std::uint8_t, ip_prefix>> addresses{};
  named_rates rates{};
};

[[nodiscard]] report report_of(const request& asked, const radius_config& config, unix_ms now);

} // namespace glocal::actors::radius
