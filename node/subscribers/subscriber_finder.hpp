#pragma once
// Finds one tenant's subscribers at an edge in the sets, and writes them into the meter_book.
//
// An address belongs to the label of the longest prefix around it that has one. Without a label, the longest prefix
// with a plan is a subscriber of its own. Threading: one thread; the sets may change meanwhile.

#include "actors/edge/shared/edge_sets.hpp"
#include "node/subscribers/meter_book.hpp"
#include "node/subscribers/set_plans.hpp"

namespace glocal::node {

class subscriber_finder {
public:
  /// @param local what may be behind this edge's attachments. All outlive the finder.
  subscriber_finder(model::tenant_id tenant, const std::vector<ip_prefix>& local, const actors::subscriber_sets& sets,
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
  [[nodiscard]] bool add_members(const actors::shared_members& set, bool has_plan, const ip_prefix& outer);

  const model::tenant_id tenant_;
  const std::vector<ip_prefix>& local_;
  const actors::subscriber_sets& sets_;
  const set_plans& plans_;
  meter_book& book_;
};

} // namespace glocal::node
