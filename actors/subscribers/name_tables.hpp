#pragma once
// For each set that has names or that records name, a table of the addresses that those names hold in one tenant.
//
// A name's prefix stands in a table without the parts that others hold. So the prefixes of a table never overlap, and a
// session within a suspended subscriber's prefix is not suspended.
// Threading: one thread; the sets may change meanwhile, and lcores look up in the tables.

#include "actors/subscribers/subscriber_names.hpp"

namespace glocal::actors {

class name_tables {
public:
  explicit name_tables(members::name_rule names) : names_{names} {}

  /// Cost: linear in the labelled addresses, if any set has names.
  void review_all(const subscriber_sets& sets);
  /// After changes of the claims to these prefixes, and of what is said of these folded names.
  /// Cost: the claims within the prefixes; with names, also a walk of all labelled addresses.
  /// @return the prefixes that those names claim.
  std::vector<ip_prefix> review(const subscriber_sets& sets, const std::set<ip_prefix>& addresses,
                                const std::set<std::string>& names);

  struct joined_set {
    /// Null if none could be built.
    std::shared_ptr<dataplane::member_table> table{};
    /// The table has got or lost addresses in place, in the last review.
    bool has_changed = false;
    /// Why the table is not up to date; empty if it is.
    std::string problem{};
    members::member_list addresses{};
    std::size_t built_with = 0;
  };
  [[nodiscard]] const std::map<std::string, joined_set>& by_set() const noexcept { return joined_; }

private:
  /// By set, the keys of prefixes.
  using wanted_prefixes = std::map<std::string, members::member_list>;
  /// By set and key, whether the prefix is added or removed.
  using pending_changes = std::map<std::string, std::map<std::string, bool>>;

  /// Adds what lies in `region`. @param claims all within it, in their order. @param outer the sets of its holder.
  void cover(const subscriber_sets& sets, const ip_prefix& region, std::span<const ip_prefix> claims,
             const std::vector<std::string>& outer, wanted_prefixes& to) const;
  void cover(const subscriber_sets& sets, const ip_prefix& region, wanted_prefixes& to) const;
  void review_region(const subscriber_sets& sets, const ip_prefix& changed, pending_changes& changes);
  void apply(const pending_changes& changes);
  void build(joined_set& its) const;

  const members::name_rule names_;
  std::map<std::string, joined_set> joined_;
  /// The edge does not know who holds these.
  std::vector<ip_prefix> elsewhere_;
};

} // namespace glocal::actors
