#pragma once
// Makes a backup hold each set as it was when the backup began.
//
// Slots are copied one after the other, so a head that changes meanwhile could name rows of a slot that was copied
// before they were written. The rows that an earlier head names were all there, and outlast it by a grace period.

#include "node/backup/backup_directory.hpp"
#include "node/launcher/cluster_state.hpp"

#include <map>

namespace glocal::cli {

class set_heads {
public:
  /// Call it before the first slot is copied. @return an exit code; the reason is printed.
  [[nodiscard]] int read(const node::cluster_state& state);

  /// Takes the text of one slot, and gives it to `write` with the heads that were read. A set that is newer is empty.
  /// Valid as long as this object and `write`.
  [[nodiscard]] node::backup_writer::text_sink pinned(const node::backup_writer::text_sink& write) const;

private:
  void append_pinned(std::string& to, std::string_view line) const;

  /// Values by keys, both in base64.
  std::map<std::string, std::string> heads_;
};

} // namespace glocal::cli
