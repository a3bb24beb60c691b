#pragma once
// One session of one gateway: all that its requests have said, whichever came first and however often.
//
// Of each value the latest word counts, by the time of the event. Threading: a plain value.

#include "actors/radius/radius_report.hpp"

#include <map>

namespace glocal::actors::radius {

/// When a request has named an address.
struct address_span {
  /// Of the attribute. A later request that has this type with other addresses only has given this one up.
  std::uint8_t type = 0;
  unix_ms first = 0, last = 0;

  bool operator==(const address_span&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(address_span, type, first, last)

struct session {
  /// More are not taken.
  static constexpr std::size_t most_addresses = 64;

  /// As tenure::serial; 0: no request has come.
  unix_ms serial = 0;
  /// `ended` is 0 while it lasts. `latest` is of its last event, and `heard` when that came, by this node's clock.
  unix_ms began = 0, ended = 0, latest = 0, heard = 0;
  /// It was ended for its silence, so a later request revives it.
  bool has_expired = false;
  /// report::packet of its Start; 0: none has come.
  std::uint64_t start = 0;
  /// Between its last two events, and of its Interim-Updates if that is known.
  unix_ms last_gap = 0, interval = 0;
  std::string label{};
  std::set<std::string> sets{};
  members::rate_plan plan{};
  /// When these were said; 0: never.
  unix_ms label_at = 0, sets_at = 0, plan_at = 0;
  std::map<std::string, address_span> addresses{};
  /// Of the last request that named rates, and when that was.
  std::string rate_problem{};
  unix_ms rate_problem_at = 0;

  /// The request is of a later session that has the same id, as after a gateway's restart.
  [[nodiscard]] bool is_followed_by(const report& said) const noexcept;
  /// REQUIRES: not is_followed_by(said).
  void take(const report& said);
  void end_at(unix_ms when) noexcept;
  /// One for each address. @param source as of tenure.
  [[nodiscard]] std::vector<claim> claims(std::uint64_t source, const radius_config& config) const;

  bool operator==(const session&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(session, serial, began, ended, latest, heard, has_expired, start,
                                                last_gap, interval, label, sets, plan, label_at, sets_at, plan_at,
                                                addresses, rate_problem, rate_problem_at)

} // namespace glocal::actors::radius
