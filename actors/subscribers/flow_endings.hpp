#pragma once
// Writes and erases the orders to end flows (actors/model/flow_ending.hpp).
//
// Each function blocks, and throws set_error. Threading: thread-safe.

#include "actors/model/flow_ending.hpp"
#include "actors/sets/set_rows.hpp"

namespace glocal::actors {

/// In as many rows as it takes, and none for an order of nothing. `issued` is set here.
void order_ending(const set_rows& rows, model::flow_ending order);
void erase_old_endings(const set_rows& rows);

} // namespace glocal::actors
