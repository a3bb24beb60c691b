#pragma once
// Ends flows, and waits until their rows have gone.

#include "tools/glocal/flows/flows.hpp"
#include "tools/glocal/store/store.hpp"

namespace glocal::cli {

/// @param orders bodies of `POST flows/end`. @param find lists the flows that they are about.
/// @return an exit code; the outcome is printed.
[[nodiscard]] int end_flows_and_wait(store_nodes& nodes, const std::vector<nlohmann::json>& orders,
                                     const std::function<listing()>& find, output format);

/// `glocal flow end`.
[[nodiscard]] int flow_end(const store_options& options, const std::string& text);

} // namespace glocal::cli
