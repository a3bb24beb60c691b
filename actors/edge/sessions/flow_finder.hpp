#pragma once
// Finds the flows that conntrack entries belong to. An entry names no tenant and no path, and behind a NAT not even the
// flow's tuple: then table `translations` leads back to that.
//
// Cost: one read for each entry and tenant; three behind a NAT, and for an entry of no flow.

#include "actors/model/session.hpp"
#include "dataplane/wire/flow_projection.hpp"
#include "store/api/store.hpp"
#include "store/protocol/codec.hpp"

#include <functional>
#include <optional>
#include <set>
#include <vector>

namespace glocal::actors {

struct found_flow {
  model::tenant_id tenant = 0;
  five_tuple tuple;
  store::revision version = 0;
  model::path_id path = 0;
  /// As in model::session.
  bool is_translation = false;
};
/// For each entry its flows, of which several tenants may have one each. Nothing when the store has not answered.
using found_flows = std::optional<std::vector<std::vector<found_flow>>>;

/// So many entries, times their tenants, fit the store's batches.
inline constexpr std::size_t most_flows_to_find = store::limits::batch_operations / 4;

/// @param from outlives the search. REQUIRES: there are entries and tenants.
void find_flows(store::store& from, dataplane::flow_projection projection, const std::set<model::tenant_id>& tenants,
                const std::vector<model::connection>& entries, std::function<void(found_flows)> done);

} // namespace glocal::actors
