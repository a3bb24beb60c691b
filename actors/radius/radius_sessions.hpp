#pragma once
// The sessions of all gateways, as rows of table `sets` (docs/formats.md). What they say of addresses goes to the
// holder_ledger.
//
// A session's row is written last, by compare-and-set. So a request whose response was lost is carried out whole when
// it comes again, and several nodes may take the requests of one session.
// Each call blocks, and throws set_error. Threading: thread-safe.

#include "actors/radius/radius_session.hpp"
#include "actors/radius/rate_problems.hpp"
#include "actors/subscribers/holder_ledger.hpp"

#include <atomic>
#include <span>

namespace glocal::actors::radius {

class session_book {
public:
  /// An ended session keeps its row for so long, by which its late requests are known.
  static constexpr std::chrono::minutes ended_kept{10};

  /// All three outlive the book. @param now no session expires for the silence before it.
  session_book(holder_ledger& holders, const radius_config& config, rate_problems& problems, unix_ms now)
      : holders_{holders}, config_{config}, problems_{problems}, opened_{now} {}

  /// Carries the requests out in their order.
  void record(std::span<const request> requests, unix_ms now);
  /// Ends the sessions that have missed three Interim-Updates, and erases those that have ended. Cost: a scan of all.
  void expire(unix_ms now);

private:
  /// Changes a session, and appends the claims of one that it replaces. @return as claim::clock_offset.
  using edit = std::function<unix_ms(const std::string& key, session&, std::vector<claim>&)>;

  void take(std::span<const report> reports);
  /// Leaves out those of services.
  [[nodiscard]] std::map<std::string, std::vector<const report*>> by_session(std::span<const report> reports) const;
  /// By gateway, when it last said Accounting-On or Accounting-Off.
  [[nodiscard]] std::map<std::uint64_t, unix_ms> restarts_of(std::span<const report> reports) const;
  void restart(const report& said);
  /// @param keys in the order in which their claims are to be taken.
  void change(std::vector<std::string> keys, const edit& what);

  holder_ledger& holders_;
  const radius_config& config_;
  rate_problems& problems_;
  const unix_ms opened_;
  std::atomic<bool> is_migrated_ = false;
};

} // namespace glocal::actors::radius
