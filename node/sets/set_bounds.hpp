#pragma once
// What the edges can hold of a set (docs/limits.md). The node that takes a change refuses it before the store has it.

#include "actors/sets/set_editor.hpp"
#include "node/sets/set_scope.hpp"

namespace glocal::node {

/// What an edge needs while it builds the table of these members. An estimate from above.
[[nodiscard]] std::uint64_t memory_for(const members::member_list& members) noexcept;

/// Refuses members for which an edge has said that it has no room, or that its classifier would refuse.
/// @param needs_all whether edges take the named set's members behind other edges, too. REQUIRES: `config` outlives it.
[[nodiscard]] actors::set_editor::checks checks_of_edges(actors::set_rows rows, const cluster_config& config,
                                                         std::function<bool(const std::string&)> needs_all);

/// For member_table::make(). Valid as long as `members`.
[[nodiscard]] std::function<void(const std::function<void(const dataplane::rule_match&, bool)>&)>
matches_in(const members::member_list& members);

} // namespace glocal::node
