#pragma once
// One session of one gateway: all that its requests have said, whichever came first and however often. Its JSON is its
// row (docs/formats.md).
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

struct session {
  /// More are not taken.
  static constexpr std::size_t most_addresses = 64;

  /// As tenure::serial; 0: no request has come.
  unix_ms serial = 0;
  /// `ended` is 0 while it lasts. `latest` is of its last event, and `heard` when its last request came.
  unix_ms began = 0, ended = 0, latest = 0, heard = 0;
  /// It has ended without a Stop, for its silence or with a restart of its gateway. So a later request revives it.
  bool has_expired = false;
  /// report::packet of its Start; 0: none has come.
  std::uint64_t start = 0;
  /// Between its last two events, and of its Interim-Updates if that is known.
  unix_ms last_gap = 0, interval = 0;
  std::string label{};
  std::vector<std::string> sets{};
  members::rate_plan plan{};
  /// When these were said; 0: never.
  unix_ms label_at = 0, sets_at = 0, plan_at = 0;
  std::map<std::string, address_span> addresses{};
  /// Of the last request that named rates, and when that was.
  std::string rate_problem{};
  unix_ms rate_problem_at = 0;
  /// As of report. The sender is not known once there have been two.
  origin from{};
  std::uint64_t user = 0, port = 0;
  /// When it began by the arrival of its last request, and without the gateway's clock; 0: that is not known.
  unix_ms began_by_arrival = 0;

  [[nodiscard]] bool has(const ip_prefix& address) const { return addresses.contains(to_string(address)); }
  /// False if the request, which has this session's id, is of another subscriber or another gateway.
  [[nodiscard]] bool is_meant_by(const report& said, const members::name_rule& names) const;
  /// Mends the times of a request that is of this session, and seems not to be because a clock has jumped.
  void align(report& said) const noexcept;
  /// The request is of a later session that has the same id, as after a gateway's restart.
  [[nodiscard]] bool is_followed_by(const report& said) const noexcept;
  /// REQUIRES: not is_followed_by(said).
  void take(const report& said, const members::name_rule& names);
  /// None of its times stays later than this. For those by a clock of ours that was ahead.
  void set_back(unix_ms to) noexcept;
  void end_at(unix_ms when) noexcept;
  /// One for each address. @param source as of tenure.
  [[nodiscard]] std::vector<claim> claims(std::uint64_t source, const accounting_rules& rules) const;

  bool operator==(const session&) const = default;
};

} // namespace glocal::actors::radius
