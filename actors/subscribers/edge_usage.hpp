#pragma once
// Writes what an edge's meters count to the store, and keeps it in a file while the store is away. It outlives the
// actor that calls it (usage_writer.hpp), so that a restart of that loses no byte.
//
// Threading: thread-safe; calls take turns, and block.

#include "actors/subscribers/edge_meters.hpp"
#include "actors/subscribers/usage_ledger.hpp"

#include <filesystem>

namespace glocal::actors {

struct usage_state {
  static constexpr const char* kind = "usage writer";
  std::uint64_t subscribers = 0, writes = 0;
  /// Those that wait in the file, and why.
  std::uint64_t waiting_rows = 0;
  std::string problem{};
};

class edge_usage {
public:
  /// One moment by both clocks.
  struct moment {
    std::chrono::steady_clock::time_point steady;
    std::chrono::sys_seconds of_cluster;
  };
  using clock = std::function<moment()>;
  [[nodiscard]] static moment present();

  /// How often write() is to be called.
  static constexpr std::chrono::seconds period{2};

  /// Reads what the edge's former process has left. @param file as of meter_file.hpp.
  edge_usage(std::string edge, usage_calendar calendar, std::shared_ptr<edge_meters> meters, std::filesystem::path file,
             clock now = present);

  /// With many subscribers it skips some turns, but not the first of an hour.
  usage_state write(const set_rows& rows);
  /// Writes the file. Call it when the lcores have ended; write() does nothing afterwards.
  void close();

private:
  void collect();
  void write_to_store(const set_rows& rows);

  const usage_calendar calendar_;
  const std::shared_ptr<edge_meters> meters_;
  const std::filesystem::path file_;
  const clock now_;

  std::mutex mutex_;
  usage_ledger ledger_;
  /// By name, once all nodes can read that.
  usage_grouping grouping_ = usage_grouping::by_spelling;
  std::chrono::sys_seconds collected_at_;
  std::chrono::steady_clock::time_point days_due_, hours_due_;
  bool has_file_ = true, is_closed_ = false;
  usage_state state_;
};

} // namespace glocal::actors
