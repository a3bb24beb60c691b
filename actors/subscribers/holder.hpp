#pragma once
// Who holds an address, and the rule by which one holder follows another. The outcome does not depend on the order in
// which gateways' reports come.
//
// Times are milliseconds since 1970, by the cluster's clock. Threading: plain values and pure functions.

#include "actors/members/name_rule.hpp"
#include "actors/members/rate_plan.hpp"
#include "actors/sets/declared_row.hpp"
#include "base/cluster_clock.hpp"
#include "base/net.hpp"

#include <chrono>
#include <optional>
#include <set>
#include <string>

namespace glocal::actors {

using unix_ms = std::int64_t;

[[nodiscard]] inline unix_ms unix_now() {
  return std::chrono::floor<std::chrono::milliseconds>(cluster_clock::now()).time_since_epoch().count();
}

/// For the question whether something has expired.
[[nodiscard]] inline unix_ms unix_passed() {
  return std::chrono::floor<std::chrono::milliseconds>(cluster_clock::passed()).time_since_epoch().count();
}

/// Whether a stored time can only be by a clock that has been set back since. @param now 0: it is not known.
[[nodiscard]] constexpr bool is_ahead(unix_ms stored, unix_ms now) noexcept {
  return now != 0 && std::chrono::milliseconds{stored - now} > clock_tolerance;
}

/// One subscriber's time with one address.
struct tenure {
  /// Names the gateway's session if it is odd, and else a DHCP client; 0: it is not known. `serial` tells apart those
  /// that have had the same name.
  std::uint64_t source = 0;
  unix_ms serial = 0;
  std::string label{};
  /// `until` is 0 while it lasts.
  unix_ms since = 0, until = 0;

  [[nodiscard]] bool is_open() const noexcept { return until == 0; }
  [[nodiscard]] bool is_lease() const noexcept { return source != 0 && source % 2 == 0; }
  [[nodiscard]] bool covers(unix_ms when) const noexcept { return since <= when && (is_open() || when < until); }
  bool operator==(const tenure&) const = default;
};

/// All that one session knows of one of its addresses.
struct claim {
  ip_prefix address;
  tenure held{};
  /// When the session last named the address.
  unix_ms confirmed = 0;
  std::set<std::string> sets{};
  /// The session has not said what its sets are, so those are only a default.
  bool guesses_sets = false;
  /// It has not claimed the address before; `held` is not what it has said last.
  bool is_first = true, is_news = true;
  /// How much later than its times say the session's last request came.
  unix_ms clock_offset = 0;
  members::rate_plan plan{};
  /// When it is given to the ledger; 0: that is not known.
  unix_ms taken = 0;
};

/// The latest tenure of an address, also when that has ended.
struct holder {
  tenure held{};
  unix_ms confirmed = 0;
  /// Those that the gateway has put it in; empty once it has ended. Each list is in order.
  std::vector<std::string> sets{};
  members::rate_plan plan{};

  /// The sets are yet to be made so. The other members say what else is left to do, and are empty afterwards.
  bool is_pending = false;
  std::vector<std::string> left_sets{}, former_labels{};
  /// It is a session that follows none of its name, so a label in the sets may name a former holder.
  bool is_first = false;
  /// By the node's clock: flows that began before are a former holder's.
  unix_ms arrived = 0;

  bool operator==(const holder&) const = default;
};

/// Whether the claim is of the latest tenure. A gateway's session goes before a lease, which may be its own.
[[nodiscard]] bool prevails(const claim& next, const holder& present, members::name_rule names);
/// The holder after a claim that prevails. It is `present` itself if nothing has changed.
[[nodiscard]] holder holder_after(const std::optional<holder>& present, const claim& next, members::name_rule names);

} // namespace glocal::actors
