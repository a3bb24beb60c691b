#pragma once
// For test programs that make namespaces, as root or as an ordinary user.

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include <unistd.h>

namespace glocal {

/// Executes the program again in new user, mount, network and PID namespaces, unless it is there already. It then has
/// an empty /run, where `ip netns` keeps its names, and no cgroups. Call it from a constructor function, as Catch2's
/// main is shared; glibc hands constructors the arguments. @param keeps_root root gets no user namespace, and so has
/// other ids to give.
inline void enter_own_namespaces(int argc, char** argv, bool keeps_root = false) {
  constexpr const char* inside = "GLOCAL_TEST_INSIDE_NAMESPACE";
  if (std::getenv(inside) != nullptr)
    return;
  ::setenv(inside, "1", 1);
  const std::string self = std::filesystem::canonical("/proc/self/exe");
  // The shell stays as process 1, to reap orphans.
  const char* line = R"(mount -t tmpfs run /run && mount -t sysfs sysfs /sys && "$0" "$@"; exit)";
  std::vector<const char*> command{"unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc"};
  if (!keeps_root || ::geteuid() != 0)
    command.push_back("--map-root-user");
  command.insert(command.end(), {"sh", "-c", line, self.c_str()});
  command.insert(command.end(), argv + 1, argv + argc);
  command.push_back(nullptr);
  ::execvp(command[0], const_cast<char**>(command.data()));
  std::perror(command[0]);
  std::_Exit(127);
}

} // namespace glocal
