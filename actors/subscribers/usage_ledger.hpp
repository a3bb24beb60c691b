#pragma once
// Subscribers' bytes by day, as rows of table `sets` (docs/formats.md).
//
// A row has the totals of some subscribers, of one day and one process of one edge. Only that process changes it, and
// always writes it whole. So a write that is repeated counts nothing twice, and one that is lost is made good by the
// next. Readers add the rows up. Days are UTC.
// Threading: a ledger by one thread at a time. The functions are thread-safe; they block, and throw set_error.

#include "actors/sets/set_rows.hpp"
#include "actors/subscribers/meter_book.hpp"

namespace glocal::actors {

class usage_ledger {
public:
  /// By key.
  using row_values = std::map<std::string, std::string>;

  /// @param unwritten what the edge's former process has left.
  usage_ledger(std::string edge, row_values unwritten) : edge_{std::move(edge)}, unwritten_{std::move(unwritten)} {}

  void add(std::chrono::sys_days day, const subscriber_name& of, byte_counts more);
  /// The rows that the store may lack.
  [[nodiscard]] const row_values& unwritten();
  /// Blocks, and throws set_error.
  void write(const set_rows& rows);

private:
  struct page {
    std::string key;
    std::map<subscriber_name, byte_counts> totals{};
  };

  [[nodiscard]] std::size_t page_of(const subscriber_name& id);

  const std::string edge_;
  row_values unwritten_;
  /// The others are of this day.
  std::chrono::sys_days day_;
  std::uint64_t writer_ = 0;
  std::vector<page> pages_;
  std::set<std::size_t> changed_;
  /// Indices of `pages_`; by group, the one that takes further subscribers.
  std::map<subscriber_name, std::size_t> page_of_;
  std::map<unsigned, std::size_t> open_pages_;
};

/// A month, or one of its days.
struct usage_period {
  std::chrono::year_month month;
  std::optional<std::chrono::day> day{};
};

/// Calls `take` with parts of the totals, in no order. @param label nothing: of all.
/// Cost: the period's rows; a sixteenth of them for one label.
void read_usage(const set_rows& rows, const usage_period& period, const std::optional<std::string>& label,
                const std::function<void(std::chrono::day, const subscriber_name&, byte_counts)>& take);

/// Besides the present one. A month can be compared with the same of the year before.
inline constexpr std::chrono::months usage_kept{13};
void forget_usage(const set_rows& rows, std::chrono::sys_days today);

} // namespace glocal::actors
