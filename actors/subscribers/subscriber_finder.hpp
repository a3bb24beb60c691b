#pragma once
// Finds one tenant's subscribers at an edge in the sets, and writes them into the meter_book.
//
// An address belongs to its holder (holder_rule.hpp). Without one, the longest prefix with a plan is a subscriber of
// its own. Threading: one thread; the sets may change meanwhile.

#include "actors/sets/set_plans.hpp"
#include "actors/subscribers/meter_book.hpp"
#include "actors/subscribers/subscriber_names.hpp"

namespace glocal::actors {

class subscriber_finder {
public:
  /// @param local what may be behind this edge's attachments. All outlive the finder.
  subscriber_finder(model::tenant_id tenant, const std::vector<ip_prefix>& local, const subscriber_sets& sets,
                    const set_plans& plans, meter_book& book)
      : tenant_{tenant}, local_{local}, sets_{sets}, plans_{plans}, book_{book} {}

  /// Each returns false if a subscriber has got no meter. Cost: the local members times the sets.
  [[nodiscard]] bool review_all();
  /// After a change of this member. Cost: the subscribers in it times the sets.
  [[nodiscard]] bool review(const ip_prefix& member);

private:
  [[nodiscard]] std::optional<address_terms> terms_of(const ip_prefix& address) const;
  [[nodiscard]] bool assign(const ip_prefix& address) { return book_.assign(tenant_, address, terms_of(address)); }
  [[nodiscard]] bool review_known(const ip_prefix& outer);
  [[nodiscard]] bool add_members(const shared_members& set, bool has_plan, const ip_prefix& outer);

  const model::tenant_id tenant_;
  const std::vector<ip_prefix>& local_;
  const subscriber_sets& sets_;
  const set_plans& plans_;
  meter_book& book_;
};

} // namespace glocal::actors
