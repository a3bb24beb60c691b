// The commands about carrier-grade NATs, each a function from its options to an exit code (node/api/nat_api.hpp).
#pragma once

#include "tools/glocal/sets/set_commands.hpp"

namespace glocal::cli {

struct forward_options {
  /// `to` is empty for a removal.
  std::string protocol, outer, to;
  std::uint32_t tenant = 0;
};

int nat_list(const set_options& options);
/// @param time nothing: now.
int nat_who(const set_options& options, const std::string& outer, const std::optional<std::string>& time);
/// Of the class `options.name`, or of all.
int nat_export(const set_options& options);
int nat_list_forwards(const set_options& options);
int nat_change_forward(const set_options& options, const forward_options& wanted);

/// The blocks of these addresses, with their use. @error an exit code.
[[nodiscard]] expected<nlohmann::json, int> blocks_of_subscriber(store_nodes& nodes,
                                                                 const std::vector<ip_prefix>& addresses);
[[nodiscard]] std::string blocks_table(const nlohmann::json& blocks);

} // namespace glocal::cli
