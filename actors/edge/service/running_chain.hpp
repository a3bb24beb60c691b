#pragma once
// The chain of a running flow that another service takes over (docs/subscribers.md, "Running flows").
//
// Threading: a pure function.

#include "actors/edge/service/chain_classes.hpp"
#include "actors/edge/shared/messages.hpp"

#include <optional>

namespace glocal::actors {

/// `chosen`, with the instances that the flow has of the same classes. Nothing if it can't go on there: a class with
/// state would be new to it, or its addresses would be rewritten otherwise, or at another place.
/// @param classes of the new service's chain, as `chosen`.
[[nodiscard]] std::optional<std::vector<std::string>> chain_for_running_flow(const flows_to_take::item& flow,
                                                                             const std::vector<class_traits>& classes,
                                                                             std::vector<std::string> chosen);

} // namespace glocal::actors
