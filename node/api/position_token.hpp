#pragma once
// Where a watch is, as the id of a server-sent event (docs/api.md, "Watches"): a revision when there is one slot,
// else all slots' revisions, packed; then a dot and, in hexadecimal, the store that they are of.

#include "store/api/types.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::node {

struct watch_position {
  std::vector<store::slot_revision> slots{};
  /// store::placement::store_id. None where it is not known, as of a row's version that a client begins with.
  std::optional<std::uint64_t> store{};

  bool operator==(const watch_position&) const = default;
};

/// Empty when it would be longer than the 6 KiB that servers take for granted.
[[nodiscard]] std::string position_token(const watch_position& at);
/// @param only the slot of a watch that has just one. @return nothing when it is no token of such a watch.
[[nodiscard]] std::optional<watch_position> parse_position_token(std::string_view token, store::slot_id slot_count,
                                                                 std::optional<store::slot_id> only);

} // namespace glocal::node
