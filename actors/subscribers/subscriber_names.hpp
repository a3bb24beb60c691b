#pragma once
// What an edge's sets say of one tenant's names, and which addresses those claim.
//
// Threading: any thread; the sets may change meanwhile. New flows wait for a set's lock, so none is held for long.

#include "actors/edge/shared/edge_sets.hpp"

#include <unordered_set>

namespace glocal::actors {

/// What holds for each address of a name.
struct name_terms {
  /// As its record spells it; empty without one.
  std::string spelling{};
  /// The lowest that its record and the sets give the name itself.
  members::rate_plan plan{};
  /// Those that have the name, and those of its record; in their order, each once.
  std::vector<std::string> sets{};
};

/// Cost: about 1 us for the records, and for each set with names.
[[nodiscard]] name_terms terms_of_name(const subscriber_sets& sets, members::name_rule names, std::string_view name);

/// Walks the set's addresses that lie within `outer` and are not `outer` itself, in their order.
/// @param is_wanted runs under the set's lock. @param take runs without it; false ends the walk, and is then returned.
bool walk_addresses(const shared_members& set, const ip_prefix& outer,
                    const std::function<bool(members::record)>& is_wanted,
                    const std::function<bool(const ip_prefix&, const std::string& label)>& take);

/// All prefixes within `outer` that have one of the wanted labels, each before those that it contains.
/// @param is_wanted runs under a set's lock. Cost: linear in the labelled sets.
[[nodiscard]] std::vector<ip_prefix> claims_within(const subscriber_sets& sets, const ip_prefix& outer,
                                                   const std::function<bool(std::string_view label)>& is_wanted);

/// Tells in some 30 ns whether a label may be one of some names, in any case of letters.
class name_filter {
public:
  void add(std::string_view name) { hashes_.insert(hash_of(name)); }
  [[nodiscard]] bool operator()(std::string_view label) const { return hashes_.contains(hash_of(label)); }

private:
  [[nodiscard]] static std::uint64_t hash_of(std::string_view name);

  std::unordered_set<std::uint64_t> hashes_;
};

/// `0.0.0.0/0` and `::/0`.
inline constexpr std::array<ip_prefix, 2> all_addresses{{{{{}, ip_family::v4}, 0}, {{{}, ip_family::v6}, 0}}};

} // namespace glocal::actors
