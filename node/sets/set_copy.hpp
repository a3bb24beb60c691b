#pragma once
// An edge's own copy of its members of one set, from which it starts without reading the base again. It also
// stands in for a set that the store has lost. One of another scope is ignored, and a damaged one is set aside.
//
// The file has blocks, each with its length (4 bytes) and its hash (8 bytes, seeded with the hash before). The first
// has the format, the scope's fingerprint and the position; the others have records; the last is empty.

#include "actors/members/member_list.hpp"
#include "actors/sets/set_head.hpp"

#include <filesystem>

namespace glocal::node {

struct set_copy {
  actors::set_position at;
  members::member_list members;
};

/// Replaces the file in one step. False when it can't be written.
[[nodiscard]] bool write_set_copy(const std::filesystem::path& file, std::uint64_t scope,
                                  const actors::set_position& at, const members::member_list& members);
/// Of whatever scope. Reads only the first block.
[[nodiscard]] std::optional<actors::set_position> position_of_copy(const std::filesystem::path& file);
[[nodiscard]] std::optional<set_copy> read_set_copy(const std::filesystem::path& file, std::uint64_t scope);

} // namespace glocal::node
