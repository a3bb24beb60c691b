#pragma once
// The sessions of all gateways. What they say of addresses goes to the holder_ledger.
//
// A session's row is written last, by compare-and-set. So a request that was interrupted is carried out whole when it
// comes again, to carry one out twice does no harm, and several nodes may take the requests of one session.
// Each call blocks, and throws set_error. Threading: one thread at a time, and another in sweep().

#include "actors/radius/rate_problems.hpp"
#include "actors/radius/session_rows.hpp"
#include "actors/subscribers/holder_ledger.hpp"

#include <span>

namespace glocal::actors::radius {

class session_book {
public:
  /// An ended session keeps its row for so long, by which its late requests are known.
  static constexpr std::chrono::minutes ended_kept{10};

  /// In which a session's silence is its own: this node has taken requests all the time.
  struct period {
    unix_ms since = 0, now = 0;
  };

  session_book(std::shared_ptr<holder_ledger> holders, accounting_rules rules)
      : holders_{std::move(holders)}, rules_{std::move(rules)} {}

  /// Carries them out in their order.
  void record(std::span<const report> reports, unix_ms now);
  /// Erases the sessions that have ended. Cost: a scan of all. @return the keys of those that have missed three
  /// Interim-Updates.
  [[nodiscard]] std::vector<std::string> sweep(period listened);
  /// Ends those of them that are still silent.
  void expire(const std::vector<std::string>& keys, period listened);

  [[nodiscard]] const set_rows& rows() const noexcept { return holders_->rows(); }
  /// Thread-safe.
  [[nodiscard]] const rate_problems& problems() const noexcept { return problems_; }

private:
  void take(std::span<const report> reports, unix_ms now);
  /// @param regained gets the claims of linked sessions that hold an address again. @return the key of its session.
  std::string take(report said, session_rows& rows, std::vector<claim>& regained, unix_ms now) const;
  void restart(const report& said, unix_ms now);
  /// Until no other node has come between.
  void change(std::set<std::string> keys, unix_ms now, const std::function<void(session_rows::row&)>& edit);
  /// Tells the ledger, and then writes the rows. @return as session_rows::write().
  [[nodiscard]] std::set<std::string> commit(const session_rows& changed, std::vector<claim> regained, unix_ms now);
  [[nodiscard]] unix_ms interval_of(const session& its) const noexcept;
  [[nodiscard]] bool is_silent(const session& its, period listened) const noexcept;

  const std::shared_ptr<holder_ledger> holders_;
  const accounting_rules rules_;
  rate_problems problems_;
  bool is_migrated_ = false;
};

} // namespace glocal::actors::radius
