#pragma once
// The requests that a node has answered and the store has yet to get, in their order, on the node's disk.
//
// They lie in numbered files of state (base/os/state_file.hpp), with a report's JSON on each line. The last file is
// replaced by a longer one while it is small, so that a trickle of requests does not take a block for each.
// Invariants: what add() has taken outlasts a loss of power. A file that has been read does not grow.
// Threading: thread-safe. Each call but size() waits for the disk.

#include "actors/radius/radius_report.hpp"

#include <deque>
#include <filesystem>
#include <mutex>
#include <span>

namespace glocal::actors::radius {

class backlog {
public:
  /// Takes over what an earlier process has left. The directory is made when it is needed.
  backlog(std::filesystem::path directory, std::uint64_t most_bytes);

  /// @error for the operator. None of them is kept then.
  [[nodiscard]] expected<void, std::string> add(std::span<const report> reports);

  struct part {
    std::vector<report> reports{};
    /// The number of its last file; 0: there is none.
    std::uint64_t last = 0;
  };
  /// The oldest that lie behind that file, about a thousand. A damaged file is set aside, which the health reports.
  /// @error a file can't be read for the moment.
  [[nodiscard]] expected<part, std::string> read(std::uint64_t behind = 0);
  /// All files up to this one.
  void erase(std::uint64_t last);

  struct extent {
    std::uint64_t files = 0, requests = 0;
    /// When the oldest came; 0 if there is none.
    unix_ms since = 0;
  };
  [[nodiscard]] extent size() const;

private:
  struct file {
    std::uint64_t number = 0, requests = 0, bytes = 0;
    unix_ms since = 0;
  };

  [[nodiscard]] std::filesystem::path path_of(std::uint64_t number) const;
  /// Counts a file in or out. REQUIRES: `disk_` is held, and `files_` is as it will be.
  void count(const file& one, bool is_added);

  const std::filesystem::path directory_;
  const std::uint64_t most_bytes_;
  std::mutex disk_;
  std::deque<file> files_;
  /// The content of the last file while that may grow; else empty.
  std::string tail_;
  std::uint64_t next_number_ = 1, bytes_ = 0;
  mutable std::mutex size_mutex_;
  extent size_;
};

} // namespace glocal::actors::radius
