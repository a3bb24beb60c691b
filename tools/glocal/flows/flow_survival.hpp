#pragma once
// Whether flows would outlive the instances that they cross (docs/sessions.md), as the nodes say.

#include "node/launcher/cluster_state.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace glocal::cli {

/// Each costs a request.
inline constexpr std::size_t most_flows_judged = 50;

/// Adds `survives`, and `why_not` if that is false, to each flow of which a node says so. Does nothing for more than
/// most_flows_judged. REQUIRES: they have their translations.
void add_survival(const node::cluster_state& state, nlohmann::json& flows);

/// For a table's cell.
[[nodiscard]] std::string survival_text(const nlohmann::json& flow);

} // namespace glocal::cli
