#pragma once
// The command of `glocal exec`. Only a new process can be in the sandbox's PID namespace, so its parent stays, and
// stands for it: it passes signals on, and ends as the command does.
//
// Threading: the process must have no other threads (setns(2)).

#include "node/launcher/sandbox.hpp"

namespace glocal::cli {

/// @return the command's exit code, or `host_unfit` and the reason printed. The signal that ends it ends this process.
[[nodiscard]] int run_inside(const node::sandbox& place, const std::vector<std::string>& command,
                             std::string_view network_namespace, const std::filesystem::path& working_directory);

} // namespace glocal::cli
