#pragma once
// The rules of matches that name sets or have exceptions. They are those of service_rules.hpp, each with a question to
// its sets.
//
// Where a set cannot answer, no packet gets past the service. While it is unread, no flow that fits the rest of the
// match begins, in either direction. A packet for a member that only another edge has is a
// *possible_reply* here, and that edge asks its own set before it delivers.
//
// Threading: pure functions.

#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/service_rules.hpp"

namespace glocal::actors {

struct set_match {
  model::match_sets named;
  /// As add_rules_of_match() makes them.
  std::vector<dataplane::rule> rules;

  bool operator==(const set_match&) const = default;
};
/// Of the tenants that have any.
using set_rules_by_tenant = std::map<model::tenant_id, std::vector<set_match>>;

[[nodiscard]] set_rules_by_tenant compile_set_rules(const std::vector<service_binding>& services);
/// By matches and by branches.
[[nodiscard]] set_uses uses_of_sets(const std::vector<service_binding>& services);
[[nodiscard]] bool are_read(const set_rules_by_tenant& rules, const edge_sets& sets);

/// `compiled`, with these rules and the tables that `sets` has now. Cost: linear in the rules, whatever the sets' size.
[[nodiscard]] dataplane::set_classifier with_sets(dataplane::set_classifier compiled, const set_rules_by_tenant& rules,
                                                  const edge_sets& sets);

} // namespace glocal::actors
