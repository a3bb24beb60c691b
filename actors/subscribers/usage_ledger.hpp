#pragma once
// The rows of usage (usage_rows.hpp) that one process of an edge fills, and which of them the store may lack.
//
// Threading: one thread at a time. Cost: O(log subscribers) for each addition.

#include "actors/subscribers/meter_book.hpp"
#include "actors/subscribers/usage_rows.hpp"

namespace glocal::actors {

/// By key.
using usage_values = std::map<std::string, std::string>;

/// The rows of one day or hour. No others have their keys, so a clock that is set back overwrites nothing.
class usage_pages {
public:
  usage_pages(usage_series series, std::string edge);

  [[nodiscard]] const usage_series& series() const noexcept { return series_; }
  void add(const subscriber_name& of, byte_counts more);
  /// Puts in the rows that have changed since the last call.
  void take_changes(usage_values& into);

private:
  struct page {
    std::string key;
    usage_row lines{};
    bool has_changed = false;
  };
  struct place {
    std::size_t page = 0, line = 0;
  };

  [[nodiscard]] place new_line(const subscriber_name& of);

  usage_series series_;
  std::string edge_;
  std::uint64_t writer_;
  std::vector<page> pages_;
  std::map<subscriber_name, place> places_;
  /// By group, the page that takes further subscribers.
  std::map<unsigned, std::size_t> open_pages_;
};

class usage_ledger {
public:
  enum class extent : std::uint8_t { days, days_and_hours };

  /// @param unwritten what the edge's former process has left.
  usage_ledger(std::string edge, usage_calendar calendar, usage_values unwritten)
      : edge_{std::move(edge)}, calendar_{calendar}, unwritten_{std::move(unwritten)} {}

  /// What is added from here on is of that time's day and hour.
  void turn_to(std::chrono::sys_seconds when, usage_grouping of_days);
  /// REQUIRES: turn_to() was called.
  void add(const subscriber_name& of, byte_counts more);
  /// The rows that the store may lack.
  [[nodiscard]] const usage_values& unwritten();
  /// Blocks, and throws set_error.
  void write(const set_rows& rows, extent what);

private:
  void turn(std::optional<usage_pages>& pages, usage_series to);
  void take_changes(extent what);

  const std::string edge_;
  const usage_calendar calendar_;
  usage_values unwritten_;
  std::optional<usage_pages> day_, hour_;
};

} // namespace glocal::actors
