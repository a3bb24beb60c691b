#pragma once
// Where EIDs were, for an edge's next process: its flows go on before it has read the store, or while it can't
// (docs/formats.md, "EID file").
//
// The file is written aside and renamed, so it is whole, and by a thread of its own, so it may be a moment behind.

#include "dataplane/southbound/eid_table.hpp"

#include <condition_variable>
#include <filesystem>
#include <iosfwd>
#include <mutex>
#include <optional>
#include <thread>

namespace glocal::dataplane {

/// Those of `set_mappings` and `set_known_rlocs`.
struct eid_tables {
  std::shared_ptr<const eid_table> routes, rlocs;
  /// eid_coverage::prefixes.
  std::shared_ptr<const eid_table> covered{};
};

/// @param ports a fingerprint of those that routes name.
/// REQUIRES: neither `routes` nor `rlocs` is null. Cost: O(routes), 44 bytes each.
void write_eids(std::ostream& out, const eid_tables& tables, std::uint64_t ports = 0);
/// Nothing when it is not all that write_eids() wrote for these ports, or has a route that no table takes.
[[nodiscard]] std::optional<eid_tables> read_eids(std::istream& in, std::uint64_t ports = 0);

/// Threading: its functions on one thread at a time.
class eid_file {
public:
  explicit eid_file(std::filesystem::path path, std::uint64_t ports = 0);
  /// Writes what is not written yet.
  ~eid_file() = default;

  /// What a former process has left.
  [[nodiscard]] std::optional<eid_tables> read() const;
  /// Has the file say this, soon. Writing takes a fiftieth of a core at most. A file that can't be written is removed.
  /// REQUIRES: neither `routes` nor `rlocs` is null.
  void keep(eid_tables tables);

private:
  void write_as_needed(const std::stop_token& stop);
  void write(const eid_tables& tables);

  const std::filesystem::path path_;
  const std::uint64_t ports_;
  std::mutex guard_;
  std::condition_variable_any news_;
  std::optional<eid_tables> unwritten_;
  bool is_failing_ = false;
  /// Last: it ends before the rest.
  std::jthread writer_;
};

} // namespace glocal::dataplane
