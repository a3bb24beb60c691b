#pragma once
// Named network namespaces, kept the way ip-netns(8) keeps them: as bind mounts in /run/netns. `ip netns` and `nsenter`
// therefore work on them. Each belongs to a user namespace of its own, whose root may configure it and nothing else.
//
// Threading: any thread. No caller's thread ever changes its namespace: a short-lived thread does that instead.
// REQUIRES: CAP_SYS_ADMIN over the caller's mount namespace, to create, edit or delete one.

#include "base/expected.hpp"
#include "base/os/descriptor.hpp"
#include "node/drivers/network_editor.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace glocal::node {

/// A namespace as the kernel knows it: a file of the same name may be another one's.
struct namespace_identity {
  std::uint64_t device = 0, inode = 0;
  bool operator==(const namespace_identity&) const = default;
};

[[nodiscard]] std::string namespace_path(const std::string& name);
/// Nothing if there is no namespace of that name.
[[nodiscard]] std::optional<namespace_identity> identify_namespace(const std::string& name);

/// Who the root of a namespace is to the machine's files.
enum class namespace_root { other_user, caller };

/// The first id after a namespace's own.
inline constexpr std::uint32_t device_group = 0x1'0000;

/// Fails if the name is taken. On failure nothing is left. @error text for the operator, as of editing and deleting.
/// @param number picks 65,536 user and group ids that nobody else has. If the caller cannot give those, the namespace's
/// root is `nobody`, or else the caller itself. @param device may be opened there by a process that joins
/// `device_group`, if the namespace got its ids and the file's group is not root's.
[[nodiscard]] expected<namespace_root, std::string> create_namespace(const std::string& name, std::uint32_t number = 0,
                                                                     const std::string& device = {});
/// The user namespace that it belongs to, for setns(2); closed if there is none of that name.
[[nodiscard]] descriptor open_user_namespace(const std::string& name);
/// Calls `edit` with an editor of the namespace, on another thread, and waits for it.
[[nodiscard]] expected<void, std::string> edit_namespace(const std::string& name,
                                                         const std::function<void(network_editor&)>& edit);
/// Removes the name. The kernel frees the namespace when its last process has exited.
[[nodiscard]] expected<void, std::string> delete_namespace(const std::string& name);

/// @param kind a name in /proc/PID/ns. Nothing if there is no such process.
[[nodiscard]] std::optional<namespace_identity> namespace_of(int pid, const char* kind);
/// Never process 1. Cost: one stat() for each process in /proc.
[[nodiscard]] std::vector<int> processes_in(const namespace_identity& where, const char* kind);

} // namespace glocal::node
