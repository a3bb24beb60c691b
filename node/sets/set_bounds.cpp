#include "node/sets/set_bounds.hpp"

#include "actors/model/keys.hpp"
#include "dataplane/classify/member_table.hpp"
#include "store/api/types.hpp"

#include <spdlog/fmt/fmt.h>

#include <charconv>

namespace glocal::node {

namespace {

std::uint64_t mebibytes(std::uint64_t bytes) noexcept {
  return (bytes + (1 << 20) - 1) >> 20;
}

/// Of the edges that have published it.
std::vector<std::pair<const node_config*, std::uint64_t>> rooms_of_edges(const actors::set_rows& rows,
                                                                         const cluster_config& config) {
  const auto edges = config.nodes_with(role::edge);
  std::vector<std::pair<const node_config*, std::uint64_t>> out;
  for (std::size_t first = 0; first < edges.size(); first += store::limits::batch_operations) {
    store::batch reads;
    for (auto i = first; i < std::min(edges.size(), first + store::limits::batch_operations); ++i)
      reads.push_back(store::get_op{store::table::sets, model::keys::set_room(edges[i]->name)});
    for (auto i = first; const auto& result : rows.execute(std::move(reads))) {
      const auto* edge = edges[i++];
      const auto text = result.found ? result.found->value : std::string{};
      if (std::uint64_t room = 0; std::from_chars(text.data(), text.data() + text.size(), room).ec == std::errc{})
        out.emplace_back(edge, room);
    }
  }
  return out;
}

} // namespace

std::uint64_t memory_for(const members::member_list& members) noexcept {
  // The rule as it is read, its place in the order, its outcome, and its slot in a tree. A match may stand in both
  // families, has a second rule, and is copied within the trees.
  constexpr std::uint64_t of_v4 = 120, of_v6 = 220, of_match = 800;
  const auto v4 = members.v4_addresses();
  return v4 * of_v4 + (members.size() - v4 - members.matches() - members.names()) * of_v6 +
         members.matches() * of_match + members.bytes() * 3 / 2;
}

namespace {

void require_room(const actors::set_rows& rows, const cluster_config& config, const members::member_list& more,
                  const std::function<bool()>& needs_all) {
  for (const auto& [edge, room] : rooms_of_edges(rows, config)) {
    auto needed = memory_for(more);
    if (needed <= room)
      continue;
    if (const set_scope scope{config, *edge}; !scope.elsewhere().empty() && !needs_all()) {
      std::uint64_t taken = 0;
      more.each([&, wanted = scope.choice().member](members::record one) { taken += wanted(one.key) ? 1 : 0; });
      needed = needed / more.size() * taken;
    }
    if (needed > room)
      throw actors::set_error{
          actors::set_error::kind::too_large,
          fmt::format("edge {} would need {} MiB for these members, and has {} MiB left for sets; nothing was changed",
                      edge->name, mebibytes(needed), room >> 20)};
  }
}

void require_classifiable(const cluster_config& config, const members::member_list& all) {
  if (all.matches() == 0)
    return;
  if (config.flow.key == dataplane::flow_projection::three_tuple)
    matches_in(all)([](const dataplane::rule_match& match, bool) {
      if (match.is_finer_than_three_tuple())
        throw actors::set_error{
            actors::set_error::kind::invalid,
            "members can't match ports or ICMP types where flows are 3-tuples; nothing was changed"};
    });
  if (const auto built = dataplane::member_table::make(matches_in(all)); !built)
    throw actors::set_error{actors::set_error::kind::too_large,
                            "an edge's classifier can't hold the set: " + std::string{to_string(built.error().what)} +
                                "; nothing was changed"};
}

} // namespace

actors::set_editor::checks checks_of_edges(actors::set_rows rows, const cluster_config& config,
                                           std::function<bool(const std::string&)> needs_all) {
  return {
      [rows = std::move(rows), &config, needs_all = std::move(needs_all)](const std::string& name, const auto& more) {
        require_room(rows, config, more, [&] { return needs_all(name); });
      },
      [&config](const auto& all) { require_classifiable(config, all); }};
}

std::function<void(const std::function<void(const dataplane::rule_match&, bool)>&)>
matches_in(const members::member_list& members) {
  return [&members](const auto& take) {
    members.each([&](members::record one) {
      if (const auto match = members::match_of(one.key))
        take(*match, !one.label.empty());
    });
  };
}

} // namespace glocal::node
