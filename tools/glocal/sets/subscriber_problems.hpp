#pragma once
// What `subscriber show` puts first: all that may keep a subscriber from the service that it expects.

#include "node/answers/catalogue.hpp"
#include "tools/glocal/sets/nat_commands.hpp"
#include "tools/glocal/sets/recent_drops.hpp"

#include <set>

namespace glocal::cli {

/// A subscriber as services see it.
struct subscriber_membership {
  std::vector<ip_prefix> addresses;
  std::set<std::string> sets;

  /// Whether the service may take flows that the subscriber begins.
  [[nodiscard]] bool may_fit(const api::listed_service& service) const;
};

struct subscriber_findings {
  const subscriber_membership& membership;
  const api::catalogue_listing& catalogue;
  /// Other subscribers have records, and it has none.
  bool lacks_record = false;
  const std::vector<subscriber_block>& blocks;
  const std::vector<api::listed_forward>& forwards;
  const std::vector<drop_at_edge>& drops;
};

/// Whole sentences, the worst first.
[[nodiscard]] std::vector<std::string> problems_of(const subscriber_findings& found);

} // namespace glocal::cli
