#pragma once
// Where a store node keeps what has to outlast its machine's restart.

#include "base/expected.hpp"
#include "node/config.hpp"

#include <filesystem>
#include <string>

namespace glocal::node {

struct store_paths {
  store_paths(const std::filesystem::path& data_dir, const std::string& node);

  /// Directories.
  std::filesystem::path rows, log, embedded_register;
  /// A file that says so.
  std::filesystem::path register_in_etcd;
};

/// Nodes that restart one after the other with another kind of register would have two at a time: what the first start
/// chose, stays. @error for the operator.
[[nodiscard]] expected<void, std::string> check_register_stays(const store_paths& paths, store_register wanted);
/// The same, and records the choice.
[[nodiscard]] expected<void, std::string> settle_register(const store_paths& paths, store_register wanted);

/// Makes it, and warns when it is in memory.
/// @error for the operator: it can't be made, or the node's store is in `run_dir` and would be left behind.
[[nodiscard]] expected<void, std::string> prepare_data_directory(const std::filesystem::path& data_dir,
                                                                 const std::filesystem::path& run_dir,
                                                                 const std::string& node);

} // namespace glocal::node
