#pragma once
// Writes what an edge's meters count to the store, and keeps it in a file while the store is away.
//
// Threading: thread-safe; calls take turns, and block.

#include "actors/subscribers/edge_meters.hpp"
#include "actors/subscribers/usage_ledger.hpp"

#include <filesystem>

namespace glocal::actors {

class edge_usage {
public:
  /// Reads what the edge's former process has left. @param file as of meter_file.hpp.
  edge_usage(std::string edge, std::shared_ptr<edge_meters> meters, std::filesystem::path file);

  /// Call it every two seconds. With many subscribers it skips some turns.
  void write(const set_rows& rows);
  /// Writes the file. Call it once, when the lcores have ended.
  void close();

private:
  /// @return the number of subscribers.
  std::size_t collect();

  const std::shared_ptr<edge_meters> meters_;
  const std::filesystem::path file_;
  std::mutex mutex_;
  usage_ledger ledger_;
  std::chrono::steady_clock::time_point due_;
  bool has_file_ = true;
};

} // namespace glocal::actors
