#pragma once
// Tells somebody who has named a port that no edge has which ones there are.

#include "node/launcher/cluster_state.hpp"

#include <string>
#include <vector>

namespace glocal::cli {

/// True, and the reason printed, if the edges among `nodes` say that none of them has `port`. An empty name means any.
[[nodiscard]] bool complain_of_unknown_port(const node::cluster_state& state, const std::vector<std::string>& nodes,
                                            const std::string& port);

} // namespace glocal::cli
